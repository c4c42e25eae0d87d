// `parley cluster`, the verbs that change something: up, down, kill, restart, pause, resume.
#include <fmt/format.h>

#include <csignal>
#include <cstdio>
#include <filesystem>
#include <functional>

#include "tools/cli/local/local_output.h"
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
// What the kernel takes for SIGKILL, SIGSTOP and SIGCONT.
constexpr WallDuration kSignalPatience = std::chrono::seconds(10);

WallDuration limit_of(const CommandLine& line) {
  return std::chrono::duration_cast<WallDuration>(line.timeout);
}

Result<DetachedCluster> hold_local_cluster(const LocalArgs& args) {
  return open_local_cluster(args, ClusterDirectory::Use::Alone);
}

// --- up ---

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

struct UpArgs : LocalArgs {
  std::optional<int> nodes, racks;
  bool allow_faults = false, redis_compat = false;
  std::vector<std::string> flags;  // for every parleyd

  UsageError check(CommandLine& line) {
    const auto counts = {std::pair{"--nodes", nodes}, std::pair{"--racks", racks}};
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
    std::fprintf(stderr, "parley: interrupted: %s\n", what_stays.c_str());
    return kInterrupted;
  }
  error.message += "; " + what_stays;
  return fail(line, error);
}

// What is there already, or what is wanted now.
Result<ClusterPlan> plan_of(const UpArgs& args, const ClusterDirectory& directory) {
  ClusterPlan plan = directory.plan();
  const auto nodes = static_cast<std::size_t>(args.nodes.value_or(static_cast<int>(plan.nodes)));
  const auto racks = static_cast<std::size_t>(args.racks.value_or(static_cast<int>(plan.racks)));
  if (!directory.is_new() && (nodes != plan.nodes || racks != plan.racks)) {
    return Error{ErrorCode::InvalidArgument,
                 fmt::format("{} holds a cluster of {} nodes and {} racks already: leave out "
                             "--nodes and --racks, or choose another --dir",
                             directory.path(), plan.nodes, plan.racks)};
  }
  if (!directory.is_new() && args.redis_compat && !plan.redis_compat) {
    return invalid(directory.path() +
                   " holds a cluster that was made without --redis-compat: choose another --dir, "
                   "or use parley redis-compat on");
  }
  plan.redis_compat = plan.redis_compat || args.redis_compat;
  plan.nodes = nodes;
  plan.racks = racks;
  plan.allow_faults = plan.allow_faults || args.allow_faults;
  if (!args.flags.empty()) plan.flags = args.flags;
  if (directory.is_new()) {
    auto prefix = local::fresh_prefix(nodes);
    if (!prefix.ok()) return prefix.error();
    plan.prefix = std::move(*prefix);
  }
  return plan;
}

// The cluster as it is to be, with nothing started yet.
Result<DetachedCluster> prepare(const UpArgs& args, const std::string& parleyd) {
  ClusterPlan asked;
  asked.prefix = "127.0.0.";
  asked.flags = args.flags;
  const Status sound = local::check_flags(parleyd, asked);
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
  if (plan->flags == old.flags && plan->allow_faults == old.allow_faults) return cluster;
  if (cluster.in_state(State::Dead).size() < old.nodes) {
    return Error{ErrorCode::InvalidArgument,
                 "nodes are running with other flags: parley cluster down stops them"};
  }
  const Status saved = cluster.directory().save(*plan);
  if (!saved.ok()) return saved.error();
  return cluster;
}

// False: one of them still runs after `limit`.
bool stop_nodes(DetachedCluster& cluster, const Nodes& nodes, WallDuration limit) {
  const auto begun = std::chrono::steady_clock::now();
  for (const std::size_t i : nodes) cluster.ask_to_end(i);
  return local::eventually(limit, [&] {
    for (const std::size_t i : nodes) {
      if (cluster.state(i) == State::Dead) continue;
      cluster.tell_wait(begun, i, "it is stopping");
      return false;
    }
    return true;
  });
}

// Those that had to be killed.
Nodes end_nodes(DetachedCluster& cluster, const Nodes& nodes, WallDuration limit) {
  stop_nodes(cluster, nodes, limit);
  Nodes killed;
  for (const std::size_t i : nodes) {
    if (cluster.state(i) == State::Dead) continue;
    cluster.signal(i, SIGKILL);
    cluster.wait_dead(i, kSignalPatience);
    killed.push_back(i);
  }
  return killed;
}

void print_up(const CommandLine& line, const DetachedCluster& cluster, const Nodes& started) {
  const ClusterPlan& plan = cluster.plan();
  const Nodes paused = cluster.in_state(State::Paused);
  const std::string is_up = fmt::format("{} of {} nodes up and ready",
                                        cluster.in_state(State::Running).size(), plan.nodes);
  if (started.empty())
    std::fprintf(stderr, "already up, nothing was started: %s\n", is_up.c_str());
  else
    std::fprintf(stderr, "started %s: %s\n", names_of(plan, started).c_str(), is_up.c_str());
  if (!paused.empty()) {
    std::fprintf(stderr, "paused: %s; parley cluster resume lets them go on\n",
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
  print_table(rows);
  print_line("\nexport PARLEY_ENDPOINTS=" + endpoints_of(plan));
}

ExitCode cluster_up(const CommandLine& line, const UpArgs& args) {
  hear_interrupts();
  const auto parleyd = local::find_parleyd();
  if (!parleyd.ok()) return fail(line, parleyd.error());
  auto cluster = prepare(args, *parleyd);
  if (!cluster.ok() && !was_interrupted()) return fail(line, cluster.error());
  if (!cluster.ok()) return undone(line, cluster.error(), "nothing was started");
  const Nodes dead = cluster->in_state(State::Dead);
  Nodes wanted = cluster->in_state(State::Running);
  wanted.insert(wanted.end(), dead.begin(), dead.end());
  const auto start = [&](const Nodes& nodes) {
    Status started = cluster->start(*parleyd, nodes);
    if (!started.ok()) return started;
    return cluster->wait_ready(wanted, true, limit_of(line), was_interrupted);
  };
  Status up = start(dead);
  while (!up.ok()) {
    const Nodes left = cluster->clear_left(dead);
    if (left.empty()) break;
    std::fprintf(stderr, "new, as the earlier one had left the cluster: %s\n",
                 names_of(cluster->plan(), left).c_str());
    up = start(left);
  }
  if (up.ok()) {
    print_up(line, *cluster, dead);
    return kOk;
  }
  end_nodes(*cluster, dead, kEndPatience);
  return undone(line, up.error(),
                dead.empty() ? "nothing was started" : "what was started is stopped again");
}

// --- down ---

struct DownArgs : LocalArgs {
  bool wipe = false;

  UsageError check(CommandLine& line) {
    if (wipe && !line.yes) return "down --wipe removes the data: repeat it with --yes";
    return LocalArgs::check(line);
  }
};

ExitCode cluster_down(const CommandLine& line, const DownArgs& args) {
  auto cluster = hold_local_cluster(args);
  if (!cluster.ok()) return fail(line, cluster.error());
  const ClusterPlan plan = cluster->plan();
  Nodes alive;
  for (std::size_t i = 0; i < plan.nodes; ++i) {
    if (cluster->state(i) != State::Dead) alive.push_back(i);
  }
  const Nodes killed = end_nodes(*cluster, alive, limit_of(line));
  for (const std::size_t i : killed) {
    std::fprintf(stderr, "%s did not stop in time and was killed (SIGKILL)\n",
                 plan.name(i).c_str());
  }
  if (cluster->in_state(State::Dead).size() < plan.nodes) {
    return fail(line, {ErrorCode::Internal, "some nodes could not even be killed"});
  }
  bool whole = false;
  if (args.wipe) {
    const auto wiped = cluster->directory().wipe();
    if (!wiped.ok()) return fail(line, wiped.error());
    whole = *wiped;
    if (!whole) {
      std::fprintf(stderr, "%s stays: files are in it that parley cluster did not make\n",
                   cluster->directory().path().c_str());
    }
  }
  if (line.output == OutputForm::Json) {
    Json stopped = Json::array(), names = Json::array();
    for (const std::size_t i : alive) stopped.push_back(plan.name(i));
    for (const std::size_t i : killed) names.push_back(plan.name(i));
    print_json({{"stopped", stopped}, {"killed", names}, {"wiped", args.wipe}});
    return kOk;
  }
  print_line(alive.empty() ? "nothing was running" : "stopped " + names_of(plan, alive));
  if (args.wipe) print_line("data removed");
  return kOk;
}

// --- kill, pause, resume ---

// What became of one node. Not `as_asked`: it could not be done, and `text` says why.
struct Struck {
  bool as_asked = true;
  std::string text;
};

ExitCode strike(const CommandLine& line, const LocalArgs& args,
                const std::function<Struck(DetachedCluster&, std::size_t)>& stroke) {
  auto cluster = hold_local_cluster(args);
  if (!cluster.ok()) return fail(line, cluster.error());
  const auto nodes = nodes_named(cluster->plan(), args.names);
  if (!nodes.ok()) return fail(line, nodes.error());
  Json rows = Json::array();
  ExitCode code = kOk;
  for (const std::size_t i : *nodes) {
    const Struck struck = stroke(*cluster, i);
    const std::string text = cluster->plan().name(i) + " " + struck.text;
    Json row = node_json(*cluster, i);
    row["as_asked"] = struck.as_asked;
    rows.push_back(std::move(row));
    if (!struck.as_asked) {
      std::fprintf(stderr, "parley: %s\n", text.c_str());
      code = kNegative;
    } else if (line.output != OutputForm::Json) {
      print_line(text);
    }
  }
  if (line.output == OutputForm::Json) print_json({{"nodes", rows}});
  return code;
}

bool wait_state(const DetachedCluster& cluster, std::size_t i, State state) {
  return local::eventually(kSignalPatience, [&] { return cluster.state(i) == state; });
}

ExitCode cluster_kill(const CommandLine& line, const LocalArgs& args) {
  return strike(line, args, [](DetachedCluster& cluster, std::size_t i) -> Struck {
    const pid_t pid = cluster.pid(i);
    if (pid == 0) return {true, "was dead already"};
    cluster.signal(i, SIGKILL);
    if (!cluster.wait_dead(i, kSignalPatience)) return {false, "does not end"};
    return {true, fmt::format("killed (pid {})", pid)};
  });
}

ExitCode cluster_pause(const CommandLine& line, const LocalArgs& args) {
  return strike(line, args, [](DetachedCluster& cluster, std::size_t i) -> Struck {
    if (cluster.state(i) == State::Dead) return {false, "is dead: it cannot be paused"};
    if (cluster.state(i) == State::Paused) return {true, "was paused already"};
    cluster.signal(i, SIGSTOP);
    if (!wait_state(cluster, i, State::Paused)) return {false, "does not stop"};
    return {true, "paused"};
  });
}

ExitCode cluster_resume(const CommandLine& line, const LocalArgs& args) {
  return strike(line, args, [](DetachedCluster& cluster, std::size_t i) -> Struck {
    if (cluster.state(i) == State::Dead)
      return {false, "is dead: parley cluster restart starts it"};
    if (cluster.state(i) == State::Running) return {true, "was not paused"};
    cluster.signal(i, SIGCONT);
    if (!wait_state(cluster, i, State::Running)) return {false, "does not go on"};
    return {true, "resumed"};
  });
}

// --- restart ---

// One after the other, so that no more than one is away because of us.
Status restart_one(DetachedCluster& cluster, const std::string& parleyd, std::size_t i,
                   WallDuration limit) {
  if (!stop_nodes(cluster, {i}, limit) || !cluster.wait_dead(i, limit)) {
    return Error{ErrorCode::Unknown, cluster.plan().name(i) + " was told to stop and still runs"};
  }
  const Status started = cluster.start(parleyd, {i});
  return started.ok() ? cluster.wait_ready({i}, false, limit) : started;
}

ExitCode cluster_restart(const CommandLine& line, const LocalArgs& args) {
  const auto parleyd = local::find_parleyd();
  if (!parleyd.ok()) return fail(line, parleyd.error());
  auto cluster = hold_local_cluster(args);
  if (!cluster.ok()) return fail(line, cluster.error());
  const auto nodes = nodes_named(cluster->plan(), args.names);
  if (!nodes.ok()) return fail(line, nodes.error());
  Json rows = Json::array();
  for (const std::size_t i : *nodes) {
    const Status restarted = restart_one(*cluster, *parleyd, i, limit_of(line));
    if (!restarted.ok()) return fail(line, restarted.error(), true, {{"nodes", rows}});
    rows.push_back(node_json(*cluster, i));
    if (line.output == OutputForm::Json) continue;
    print_line(fmt::format("{} is ready (pid {})", cluster->plan().name(i), cluster->pid(i)));
  }
  if (line.output == OutputForm::Json) print_json({{"nodes", rows}});
  return kOk;
}

}  // namespace

void declare_cluster(Verb& verb) {
  verb.summary = "Run a test cluster on this machine";
  add_cluster_directory(verb, {});
  verb.check = [](CommandLine&) {
    return "cluster wants one of up, down, status, env, kill, restart, pause, resume, logs";
  };
  verb.footer =
      "The nodes are real parleyd processes that keep running after the command ends.\n"
      "The default timeout is 60s for up and restart, and 20s for down.";
}

void declare_cluster_up(Verb& verb) {
  auto& args = verb.define(
      "Start the nodes that are not running, and wait until all see each other", cluster_up);
  verb.optional_argument("FLAGS", args.flags, "The flags for every parleyd, which follow --");
  verb.option("--nodes", "N", args.nodes, "Give a new cluster this many nodes [5]");
  verb.option("--racks", "N", args.racks,
              "Spread a new cluster over this many racks, named r1, r2 and so on [3]");
  verb.flag("--allow-faults", args.allow_faults, "Let `parley fault` break the nodes");
  verb.flag("--redis-compat", args.redis_compat,
            "Give a new cluster 16 separate Redis databases, on port 7403");
  args.declare_directory(verb);
}

void declare_cluster_down(Verb& verb) {
  auto& args = verb.define("Stop all nodes, and keep their data", cluster_down);
  verb.flag("--wipe", args.wipe, "Remove the data too; this needs --yes");
  args.declare_directory(verb);
}

void declare_cluster_kill(Verb& verb) {
  auto& args = verb.define("Kill nodes with SIGKILL, as in a crash", cluster_kill);
  args.declare_nodes_and_directory(verb);
}

void declare_cluster_restart(Verb& verb) {
  auto& args = verb.define("Restart nodes cleanly, and wait until they are ready", cluster_restart);
  args.declare_nodes_and_directory(verb);
}

void declare_cluster_pause(Verb& verb) {
  auto& args = verb.define("Freeze nodes with SIGSTOP until they are resumed", cluster_pause);
  args.declare_nodes_and_directory(verb);
}

void declare_cluster_resume(Verb& verb) {
  auto& args = verb.define("Resume paused nodes with SIGCONT", cluster_resume);
  args.declare_nodes_and_directory(verb);
}

}  // namespace parley::cli
