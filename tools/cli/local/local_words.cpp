#include "tools/cli/local/local_words.h"

#include <CLI/CLI.hpp>

#include <cstdlib>
#include <filesystem>

#include "tools/local/node_command.h"

namespace parley::cli {
namespace {

constexpr int kLinesMost = 1'000'000;

void declare_up(CLI::App& cluster, LocalWords& words) {
  CLI::App* up = cluster.add_subcommand(
      "up", "Start the nodes that are not running, and wait until all see each other");
  up->add_option("--nodes", words.nodes, "Give a new cluster this many nodes [5]")->type_name("N");
  up->add_option("--racks", words.racks,
                 "Spread a new cluster over this many racks, named r1, r2 and so on [3]")
      ->type_name("N");
  up->add_flag("--allow-faults", words.allow_faults, "Let `parley fault` break the nodes");
  up->add_flag("--redis-compat", words.redis_compat,
               "Give a new cluster 16 separate Redis databases, on port 7403");
  up->add_option("FLAGS", words.flags, "The flags for every parleyd, which follow --")
      ->type_name("");
}

// The nodes run in a folder of their own, whoever starts them again, and from where. What cannot be
// made absolute is left for parleyd to refuse.
std::string absolute(const std::string& file) {
  std::error_code failed;
  const auto path = std::filesystem::absolute(file, failed);
  return failed ? file : path.string();
}
void make_absolute(std::vector<std::string>& flags) {
  static const std::string kJoined = "--config=";
  for (std::size_t i = 0; i < flags.size(); ++i) {
    if (flags[i].starts_with(kJoined)) {
      flags[i] = kJoined + absolute(flags[i].substr(kJoined.size()));
    } else if (flags[i] == "--config" && i + 1 < flags.size()) {
      flags[i + 1] = absolute(flags[i + 1]);
    }
  }
}

}  // namespace

void declare_local_verbs(CLI::App& app, LocalWords& words) {
  CLI::App* cluster = app.add_subcommand("cluster", "Run a test cluster on this machine");
  declare_up(*cluster, words);
  CLI::App* down = cluster->add_subcommand("down", "Stop all nodes, and keep their data");
  down->add_flag("--wipe", words.wipe, "Remove the data too; this needs --yes");
  CLI::App* status = cluster->add_subcommand("status", "Show whether each node runs and is ready");
  CLI::App* env =
      cluster->add_subcommand("env", "Print the shell command that points parley to this cluster");
  CLI::App* kill = cluster->add_subcommand("kill", "Kill nodes with SIGKILL, as in a crash");
  CLI::App* restart =
      cluster->add_subcommand("restart", "Restart nodes cleanly, and wait until they are ready");
  CLI::App* pause =
      cluster->add_subcommand("pause", "Freeze nodes with SIGSTOP until they are resumed");
  CLI::App* resume = cluster->add_subcommand("resume", "Resume paused nodes with SIGCONT");
  CLI::App* logs = cluster->add_subcommand("logs", "Print the end of a node's log");
  logs->add_flag("-f,--follow", words.follow, "Keep printing new lines as they are logged");
  logs->add_option("--lines", words.lines, "Begin with the last N lines [50]")->type_name("N");
  for (CLI::App* verb : {kill, restart, pause, resume, logs}) {
    verb->add_option("NODE", words.names, "One or more nodes, by name (n1), number (1) or address")
        ->required()
        ->type_name("");
  }
  for (CLI::App* verb : {cluster, cluster->get_subcommand("up"), down, status, env, kill, restart,
                         pause, resume, logs}) {
    verb->add_option("--dir", words.said_directory,
                     "Keep the cluster's data and logs in this directory [PARLEY_CLUSTER_DIR, or "
                     "parley-cluster]")
        ->take_last()
        ->type_name("DIRECTORY");
    verb->fallthrough();
  }
  cluster->footer(
      "The nodes are real parleyd processes that keep running after the command ends.\n"
      "The default timeout is 60s for up and restart, and 20s for down.");
}

bool is_local_verb(const std::string& verb) {
  return verb == "cluster" || verb.starts_with("cluster ");
}

std::string usual_local_timeout(const std::string& verb) {
  if (verb == "cluster up" || verb == "cluster restart") return "60s";
  return verb == "cluster down" ? "20s" : "";
}

std::optional<std::string> understand_local(const std::string& verb, bool yes, LocalWords& words) {
  if (verb == "cluster") {
    return "cluster wants one of up, down, status, env, kill, restart, pause, resume, logs";
  }
  const auto counts = {std::pair{"--nodes", words.nodes}, std::pair{"--racks", words.racks}};
  for (const auto& [option, count] : counts) {
    if (!count || (*count >= 1 && *count <= static_cast<int>(local::kNodesMost))) continue;
    return std::string(option) + " must be in 1.." + std::to_string(local::kNodesMost);
  }
  if (words.lines < 0 || words.lines > kLinesMost) {
    return "--lines must be in 0.." + std::to_string(kLinesMost);
  }
  if (words.wipe && !yes) return "down --wipe removes the data: repeat it with --yes";
  if (!words.flags.empty() && !words.flags.front().starts_with("-")) {
    return "'" + words.flags.front() + "' is no flag of parleyd: cluster up takes those after --";
  }
  make_absolute(words.flags);
  const char* from_environment = std::getenv("PARLEY_CLUSTER_DIR");
  const std::string usual = from_environment != nullptr ? from_environment : "";
  words.directory = words.said_directory.value_or(usual.empty() ? "parley-cluster" : usual);
  if (words.directory.empty()) return "--dir must not be empty";
  return std::nullopt;
}

}  // namespace parley::cli
