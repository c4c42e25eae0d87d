// `parley cluster up`.
#include <fmt/format.h>

#include <algorithm>
#include <csignal>
#include <cstdio>
#include <filesystem>

#include "base/option.h"
#include "base/print_stderr.h"
#include "tools/cli/local/local_output.h"
#include "tools/cli/local/stop_nodes.h"
#include "tools/local/node_command.h"

namespace parley::cli {
namespace {

using local::ClusterDirectory;
using local::ClusterPlan;
using local::DetachedCluster;
using local::WallDuration;
using Nodes = DetachedCluster::Nodes;
using State = DetachedCluster::State;

constexpr WallDuration kEndPatience = std::chrono::seconds(20);

// The nodes run in a folder of their own, whoever starts them again, and from where. What cannot be
// made absolute is left for parleyd to refuse.
std::string absolute(const std::string& file) {
  std::error_code failed;
  const auto path = std::filesystem::absolute(file, failed);
  return failed ? file : path.string();
}
void make_absolute(std::vector<std::string>& flags) {
  for (const std::string name : {"--config", "--secret-file", "--tls-cert", "--tls-key"}) {
    for (std::size_t i = 0; i < flags.size(); ++i) {
      if (flags[i].starts_with(name + "=")) {
        flags[i] = name + "=" + absolute(flags[i].substr(name.size() + 1));
      } else if (flags[i] == name && i + 1 < flags.size()) {
        flags[i + 1] = absolute(flags[i + 1]);
      }
    }
  }
}

struct UpArgs : LocalArgs {
  std::optional<int> nodes, racks, nodes_per_machine;
  bool allow_faults = false, redis_compat = false;
  std::vector<std::string> flags;  // for every parleyd
  std::optional<std::string> dcs_text, wan_text;
  local::Dcs dcs;
  std::optional<Duration> wan;

  UsageError check_dcs() {
    if (dcs_text) {
      if (nodes) return "--dcs gives the number of nodes: leave out --nodes";
      auto parsed = local::parse_dcs(*dcs_text);
      if (!parsed) return "--dcs: " + parsed.error().message;
      dcs = std::move(*parsed);
    }
    if (!wan_text) return std::nullopt;
    const auto delay = parse_duration(*wan_text);
    if (!delay) return "--wan: " + delay.error().message;
    if (*delay > 1s || *delay % 1ms != 0ns) return "--wan must be whole milliseconds, up to 1s";
    wan = *delay;
    return std::nullopt;
  }

  UsageError check(CommandLine& line) {
    if (line.typed.value_of("--dc", "--dc")) return "cluster up takes --dcs, as in east=3,west=3";
    if (auto wrong = check_dcs()) return wrong;
    const auto counts = {std::pair{"--nodes", nodes}, std::pair{"--racks", racks},
                         std::pair{"--nodes-per-machine", nodes_per_machine}};
    for (const auto& [option, count] : counts) {
      if (!count || (*count >= 1 && *count <= static_cast<int>(local::kNodesMost))) continue;
      return std::string(option) + " must be in 1.." + std::to_string(local::kNodesMost);
    }
    if (!flags.empty() && !flags.front().starts_with("-")) {
      return "'" + flags.front() + "' is no flag of parleyd: cluster up takes those after --";
    }
    make_absolute(flags);
    return LocalArgs::check(line);
  }
};

volatile std::sig_atomic_t interrupted = 0;

void hear_interrupts() {
  for (const int number : {SIGINT, SIGTERM, SIGHUP}) {
    // What we were started to ignore (nohup) is still ignored.
    const auto before = std::signal(number, [](int) { interrupted = 1; });
    if (before == SIG_IGN) std::signal(number, SIG_IGN);
  }
}
bool was_interrupted() { return interrupted != 0; }

// The end of an `up` that failed; an interrupt may be why.
ExitCode undone(const CommandLine& line, Error error, const std::string& what_stays) {
  if (was_interrupted()) {
    print_stderr("parley: interrupted: %s\n", what_stays.c_str());
    return kInterrupted;
  }
  error.message += "; " + what_stays;
  return fail(line, error);
}

Status plan_dcs(const UpArgs& args, const ClusterDirectory& directory, ClusterPlan& plan) {
  if (!args.dcs.empty() && args.dcs != plan.dcs) {
    if (!directory.is_new()) {
      return invalid(
          fmt::format("{} holds a cluster {} already: leave out --dcs, or choose another --dir",
                      directory.path(),
                      plan.dcs.empty() ? "without centres" : "of " + local::dcs_text(plan.dcs)));
    }
    plan.dcs = args.dcs;
    plan.nodes = local::node_count(plan.dcs);
    plan.allow_faults = plan.is_adding_dcs = true;
  }
  if (args.wan && plan.dcs.empty()) return invalid("--wan needs a cluster with --dcs");
  plan.wan = args.wan.value_or(plan.wan);
  const auto is_dc = [](const std::string& flag) {
    return flag == "--dc" || flag.starts_with("--dc=");
  };
  if (plan.dcs.empty() || std::ranges::none_of(args.flags, is_dc)) return Done{};
  return invalid("--dc is given by parley cluster itself");
}

void add_node_options(const UpArgs& args, ClusterPlan& plan) {
  plan.redis_compat = plan.redis_compat || args.redis_compat;
  if (args.nodes_per_machine)
    plan.nodes_per_machine = static_cast<std::size_t>(*args.nodes_per_machine);
  plan.allow_faults = plan.allow_faults || args.allow_faults;
  if (!args.flags.empty()) plan.flags = args.flags;
}

// What is there already, or what is wanted now.
Result<ClusterPlan> plan_of(const UpArgs& args, const ClusterDirectory& directory) {
  ClusterPlan plan = directory.plan();
  if (const Status planned = plan_dcs(args, directory, plan); !planned) return planned.error();
  const auto nodes = static_cast<std::size_t>(args.nodes.value_or(static_cast<int>(plan.nodes)));
  const auto racks = static_cast<std::size_t>(args.racks.value_or(static_cast<int>(plan.racks)));
  if (!directory.is_new() && (nodes != plan.nodes || racks != plan.racks)) {
    return Error{ErrorCode::InvalidArgument,
                 fmt::format("{} holds a cluster of {} {} and {} racks already: leave out "
                             "--nodes and --racks, or choose another --dir",
                             directory.path(), plan.nodes, plan.unit(), plan.racks)};
  }
  if (!directory.is_new() && args.redis_compat && !plan.redis_compat) {
    return invalid(directory.path() +
                   " holds a cluster that was made without --redis-compat: choose another --dir, "
                   "or use parley redis-compat on");
  }
  plan.nodes = nodes;
  plan.racks = racks;
  add_node_options(args, plan);
  if (directory.is_new()) {
    auto prefix = local::fresh_prefix(nodes);
    if (!prefix.ok()) return prefix.error();
    plan.prefix = std::move(*prefix);
  }
  return plan;
}

// The flags are checked before a directory is made, together with those that the options and an
// existing cluster add to them.
Status check_given_flags(const UpArgs& args, const std::string& parleyd) {
  const auto existing = ClusterDirectory::open(args.directory, ClusterDirectory::Use::Read);
  ClusterPlan asked = existing ? existing->plan() : ClusterPlan{.prefix = "127.0.0."};
  asked.flags.clear();
  asked.dcs.clear();  // plan_dcs has the better words for a second --dc
  add_node_options(args, asked);
  return local::check_flags(parleyd, asked);
}

// The cluster as it is to be, with nothing started yet.
Result<DetachedCluster> prepare(const UpArgs& args, const std::string& parleyd) {
  const Status sound = check_given_flags(args, parleyd);
  if (!sound.ok()) return sound.error();
  auto directory = ClusterDirectory::open_or_make(args.directory);
  if (!directory.ok()) return directory.error();
  const auto plan = plan_of(args, *directory);
  if (!plan.ok()) return plan.error();
  if (directory->is_new()) {
    const Status saved = directory->save(*plan);
    if (!saved.ok()) return saved.error();
    return DetachedCluster(std::move(*directory));
  }
  DetachedCluster cluster(std::move(*directory));
  const ClusterPlan& old = cluster.plan();
  if (plan->flags == old.flags && plan->allow_faults == old.allow_faults && plan->wan == old.wan &&
      plan->nodes_per_machine == old.nodes_per_machine)
    return cluster;
  if (cluster.in_state(State::Dead).size() < old.nodes) {
    return Error{ErrorCode::InvalidArgument,
                 "nodes are running with other flags: parley cluster down stops them"};
  }
  const Status saved = cluster.directory().save(*plan);
  if (!saved.ok()) return saved.error();
  return cluster;
}

void print_up(const CommandLine& line, const DetachedCluster& cluster, const Nodes& started) {
  const ClusterPlan& plan = cluster.plan();
  const Nodes paused = cluster.in_state(State::Paused);
  const std::string is_up = fmt::format(
      "{} of {} {} up and ready", cluster.in_state(State::Running).size(), plan.nodes, plan.unit());
  if (started.empty())
    print_stderr("already up, nothing was started: %s\n", is_up.c_str());
  else
    print_stderr("started %s: %s\n", names_of(plan, started).c_str(), is_up.c_str());
  if (!paused.empty()) {
    print_stderr("paused: %s; parley cluster resume lets them go on\n",
                 names_of(plan, paused).c_str());
  }
  Json nodes = Json::array(), names = Json::array();
  std::vector<std::vector<std::string>> rows = {
      {"NODE", "ADDRESS", "CLIENT", "HTTP", "RACK", "PID", "STATE"}};
  for (std::size_t i = 0; i < plan.nodes; ++i) {
    nodes.push_back(node_json(cluster, i));
    const std::string& address = plan.address(i);
    rows.push_back({plan.name(i), address, local::client_endpoint_of(address),
                    local::http_endpoint_of(address), plan.rack(i), pid_text(cluster, i),
                    to_text(cluster.state(i))});
  }
  for (const std::size_t i : started) names.push_back(plan.name(i));
  if (line.output == OutputForm::Json) {
    print_json({{"nodes", nodes}, {"started", names}, {"endpoints", endpoints_of(plan)}});
    return;
  }
  add_dc_column(plan, rows);
  print_table(rows);
  print_line("\nexport PARLEY_ENDPOINTS=" + endpoints_of(plan));
}

// Waits until these nodes and those that run already are ready, and see each other.
Status start_and_wait(DetachedCluster& cluster, const std::string& parleyd, const Nodes& nodes,
                      WallDuration limit) {
  Nodes wanted = cluster.in_state(State::Running);
  wanted.insert(wanted.end(), nodes.begin(), nodes.end());
  if (Status started = cluster.start(parleyd, nodes); !started) return started;
  return cluster.wait_ready(wanted, true, limit, was_interrupted);
}

// Starts the dead nodes, and new ones for those that have left, also with their centre.
Status start_or_replace(DetachedCluster& cluster, const std::string& parleyd, WallDuration limit) {
  const Nodes dead = cluster.in_state(State::Dead);
  Status up = start_and_wait(cluster, parleyd, dead, limit);
  while (!up.ok()) {
    const Nodes left = cluster.clear_left(dead);
    if (left.empty()) break;
    print_stderr(
        "new, as the earlier one had left the cluster: %s (its data stays in a folder "
        "that ends with .left)\n",
        names_of(cluster.plan(), left).c_str());
    if (Status added = cluster.add_dcs(limit, was_interrupted); !added) return added;
    up = start_and_wait(cluster, parleyd, cluster.in_state(State::Dead), limit);
  }
  return up;
}

// Takes the steps of an operator. After an interruption, the next `up` repeats them.
Status start_with_new_dcs(DetachedCluster& cluster, const std::string& parleyd,
                          WallDuration limit) {
  ClusterPlan plan = cluster.plan();
  Nodes first = cluster.in_state(State::Dead);
  std::erase_if(first, [&](std::size_t i) { return plan.dc(i) != plan.dc(0); });
  Status up = start_and_wait(cluster, parleyd, first, limit);
  if (up) up = cluster.add_dcs(limit, was_interrupted);
  if (up) up = start_and_wait(cluster, parleyd, cluster.in_state(State::Dead), limit);
  if (up) up = cluster.spread_default_keyspace(limit, was_interrupted);
  if (!up) return up;
  plan.is_adding_dcs = false;
  return cluster.directory().save(std::move(plan));
}

ExitCode cluster_up(const CommandLine& line, const UpArgs& args) {
  hear_interrupts();
  const auto parleyd = local::find_parleyd();
  if (!parleyd.ok()) return fail(line, parleyd.error());
  auto cluster = prepare(args, *parleyd);
  if (!cluster.ok() && !was_interrupted()) return fail(line, cluster.error());
  if (!cluster.ok()) return undone(line, cluster.error(), "nothing was started");
  const Nodes dead = cluster->in_state(State::Dead);
  const auto start = cluster->plan().is_adding_dcs ? start_with_new_dcs : start_or_replace;
  const Status up = start(*cluster, *parleyd, limit_of(line));
  if (up.ok()) {
    print_up(line, *cluster, dead);
    return kOk;
  }
  end_nodes(*cluster, dead, kEndPatience);
  return undone(line, up.error(),
                dead.empty() ? "nothing was started" : "what was started is stopped again");
}

}  // namespace

void declare_cluster_up(Verb& verb) {
  auto& args = verb.define(
      "Start the nodes that are not running, and wait until all see each other", cluster_up);
  verb.optional_argument("FLAGS", args.flags, "The flags for every parleyd, which follow --");
  verb.option("--nodes", "N", args.nodes, "Give a new cluster this many nodes [5]");
  verb.option("--nodes-per-machine", "N", args.nodes_per_machine,
              "Run each as a machine of at least this many nodes, as parleyd --nodes does");
  verb.option("--racks", "N", args.racks,
              "Spread a new cluster over this many racks, named r1, r2 and so on [3]");
  verb.option("--dcs", "NAME=N,...", args.dcs_text,
              "Give a new cluster data centres of so many nodes, such as east=3,west=3, and allow "
              "faults");
  verb.option("--wan", "TIME", args.wan_text,
              "Delay all traffic between centres by this long each way, such as 40ms [0ms]");
  verb.flag("--allow-faults", args.allow_faults, "Let `parley fault` break the nodes");
  verb.flag("--redis-compat", args.redis_compat,
            "Give a new cluster 16 separate Redis databases, on port 7403");
  args.declare_directory(verb);
}

}  // namespace parley::cli
