// parleyd: one node. Opens the disk, brings the world, builds the Node, runs until told to stop.
// With --nodes it supervises several such processes instead (machine/supervisor.h).
#include <fcntl.h>
#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <exception>
#include <filesystem>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <system_error>
#include <utility>
#include <vector>

#include "base/print_stderr.h"
#include "base/server_output.h"
#include "migration/database/migrate_database.h"
#include "migration/layout/waiting_node.h"
#include "node/api_port_claim.h"
#include "node/node.h"
#include "node/node_store.h"
#include "runtime/asio/asio_loop.h"
#include "runtime/process_metrics.h"
#include "tools/daemon/advertised.h"
#include "tools/daemon/captured_errors.h"
#include "tools/daemon/console_token.h"
#include "tools/daemon/daemon_config.h"
#include "tools/daemon/ending.h"
#include "tools/daemon/exit_code.h"
#include "tools/daemon/key_files.h"
#include "tools/daemon/machine/lost_data.h"
#include "tools/daemon/machine/supervised.h"
#include "tools/daemon/machine/supervisor.h"
#include "tools/daemon/memory_defaults.h"
#include "tools/daemon/notify_socket.h"
#include "tools/daemon/probe_thread.h"
#include "tools/daemon/reload.h"
#include "tools/daemon/restored_copy.h"
#include "tools/daemon/service_report.h"
#include "tools/daemon/signal_watch.h"
#include "tools/daemon/uring_calls.h"

namespace parley::daemon {
namespace {

void say(const Error& error) {
  const Supervised* supervised = Supervised::of_process();
  say_last("parleyd: " + (supervised != nullptr ? supervised->explain(error) : error.message));
}

// Else a file of ours would get the number of a closed stream, and what is printed there.
void hold_closed_streams() {
  for (const int stream : {STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO}) {
    if (fcntl(stream, F_GETFD) == -1) (void)open("/dev/null", O_RDWR);
  }
}

[[noreturn]] void end_by_exception() {
  std::string what = "an unknown exception";
  try {
    if (std::current_exception()) std::rethrow_exception(std::current_exception());
  } catch (const std::exception& error) {
    what = error.what();
  } catch (...) {
  }
  say_last("parleyd: ended by " + what);
  std::abort();
}

// Clients and peers each take a descriptor; the usual soft limit of 1024 would be our limit.
// How many there may be now; 0: no limit.
std::size_t raise_descriptor_limit() {
  rlimit limit{};
  if (getrlimit(RLIMIT_NOFILE, &limit) != 0) return 0;
  const rlim_t before = std::exchange(limit.rlim_cur, limit.rlim_max);
  if (setrlimit(RLIMIT_NOFILE, &limit) != 0) limit.rlim_cur = before;
  return limit.rlim_cur == RLIM_INFINITY ? 0 : limit.rlim_cur;
}

std::string variable(const char* name) {
  const char* value = std::getenv(name);
  return value == nullptr ? "" : value;
}

// How often systemd wants to hear of this process, if it does.
std::optional<Duration> watched_every() {
  return keep_alive_interval(variable("WATCHDOG_USEC"), variable("WATCHDOG_PID"), getpid());
}

// For whoever started this process. It lasts as long as the threads that wait for signals.
ServiceReport& service() {
  static const auto& socket = *new NotifySocket(variable("NOTIFY_SOCKET"));
  static auto& report = *new ServiceReport(
      [](const std::string& lines) { return socket.send(lines); }, watched_every().has_value());
  return report;
}

// It serves all boots of the node, and the time between them.
ProbeThread& probes() {
  static ProbeThread thread;
  return thread;
}

void report_alive(const std::optional<std::string>& not_ready) {
  service().alive(not_ready);
  if (not_ready) probes().set_reason(*not_ready);
}

// Reports on the node again and again, as one turn of its loop: a loop that hangs is not alive.
class Pulse {
 public:
  Pulse(runtime::Loop& loop, const std::unique_ptr<node::Node>& node) : timer_(loop), node_(node) {}
  void beat() {
    if (!is_heard_ && !probes().is_running()) return;
    if (node_) report_alive(node_->not_ready());
    if (node_ && supervised_ != nullptr) supervised_->report(*node_);
    timer_.after(interval_, [this] { beat(); });
  }

 private:
  runtime::Timer timer_;
  const std::unique_ptr<node::Node>& node_;
  Supervised* const supervised_ = Supervised::of_process();
  const bool is_heard_ = supervised_ != nullptr || !variable("NOTIFY_SOCKET").empty();
  const Duration interval_ = std::min<Duration>(1s, watched_every().value_or(1s));
};

bool asks_to_stop(int signal) { return signal == SIGTERM || signal == SIGINT; }

// While there is no node yet: opening its data takes as long as it takes, and may be cut short
// anywhere, as by a power cut. Other signals wait for the node.
bool end_at_once(int signal) {
  if (!asks_to_stop(signal)) return false;
  Logger(stderr_log(LogLevel::Info), "daemon")
      .info("daemon.stopping", {{"signal", signal}, {"during", "start"}});
  service().stops();
  finish_output();
  _exit(0);
}

// Exit code to end with, or -1: as read_command_line says, which prints why itself.
using ReadConfig = std::function<int(DaemonConfig&)>;

int read_config(const ReadConfig& read, DaemonConfig& config, std::string& errors) {
  int ended = 0;
  errors = captured_errors([&] { ended = read(config); });
  return ended;
}

int take_terms(const Supervised& supervised, DaemonConfig& config) {
  const Status taken = supervised.configure(config);
  if (!taken) print_stderr("parleyd: %s\n", taken.error().message.c_str());
  return taken ? -1 : kMisconfigured;
}

// A pipe, as `--config <(...)` makes it, is read once: its second reading would be empty, or last
// for ever.
bool configured_by_pipe(int argc, char** argv) {
  const char* variable = std::getenv("PARLEYD_CONFIG");
  std::string_view file = variable == nullptr ? "" : variable;
  for (int i = 1; i < argc; ++i) {
    const std::string_view word = argv[i];
    if (word == "--config" && i + 1 < argc) file = argv[i + 1];
    if (word.starts_with("--config=")) file = word.substr(9);
  }
  std::error_code none;
  return !file.empty() && std::filesystem::exists(file, none) &&
         !std::filesystem::is_regular_file(file, none);
}

// All that was said at the start, read once more at each SIGHUP; nothing changes when any of it is
// wrong.
class ConfigAnew {
 public:
  // Any thread but the loop's, as a disk may take its time. False: there is nothing new.
  bool read(const ReadConfig& reader, const Logger& log) {
    auto config = std::make_shared<DaemonConfig>();
    std::string errors;
    if (read_config(reader, *config, errors) >= 0) {
      log.error("daemon.not_reloaded", {{"reason", errors}, {"now", "all stays as it was"}});
      return false;
    }
    const std::lock_guard lock(mutex_);
    newest_ = std::move(config);
    return true;
  }
  std::shared_ptr<const DaemonConfig> newest() const {
    const std::lock_guard lock(mutex_);
    return newest_;
  }

 private:
  mutable std::mutex mutex_;
  std::shared_ptr<const DaemonConfig> newest_;
};

// A token that was made serves all boots of this process.
void prepare_console(DaemonConfig& config, const Logger& log) {
  node::NodeConfig& node = config.node;
  if (config.console_token_made) return;
  if (!needs_console_token(node)) {
    const Status dropped = drop_console_token(node.data_dir);
    if (!dropped) log.warn("console.old_token", {{"reason", dropped.error().message}});
    return;
  }
  node.console_token = issue_console_token(node.data_dir, log);
  config.console_token_made = !node.console_token.empty();
}

// At once and without destructors: nothing that is in memory may still be acknowledged.
[[noreturn]] void end_with_failed_store(const Logger& log, const Error& error) {
  log.error("storage.failed", {{"reason", error.message}});
  say(error);
  _exit(kFailStop);
}

int refuse(Error error) {
  if (error.code == ErrorCode::Damaged) {
    error.message += "; with an empty --data-dir the node gets its data from the other replicas";
  }
  say(error);
  return kRefused;
}

void count_lost_lines(MetricRegistry& metrics) {
  metrics.enlist(
      MetricRegistry::Kind::Counter, "log_lines_lost_total",
      "Log lines that nobody will read: their reader stood still, or their disk is full.",
      {{}, &lost_log_lines(), nullptr, nullptr});
}

std::unique_ptr<runtime::SocketCalls> socket_calls(const node::NodeConfig& node,
                                                   const Logger& log) {
  if (!node.serve.io_uring()) return nullptr;
  auto calls = make_uring_calls(log);
  if (calls) return std::move(*calls);
  log.info("daemon.no_io_uring", {{"reason", calls.error().message}});
  return nullptr;
}

// Bad pages that the node met while it ran.
struct Damage {
  std::optional<Error> unsalvaged;
  std::map<std::optional<storage::RangeNumber>, std::size_t> times;
};

node::StoreStart store_start(Damage& damage, const node::NodeEvents& events, const Logger& log) {
  node::StoreStart start;
  start.settings.copies_named = true;
  start.settings.watch_interval = 1s;
  if (const Supervised* one = Supervised::of_process())
    start.settings.disk_sharers = one->sharers();
  start.damage = damage.unsalvaged;
  start.fatal = [&damage, &events, log](const Error& error) {
    if (error.code != ErrorCode::Damaged ||
        ++damage.times[storage::damaged_range(error)] > node::kMaxSalvages) {
      end_with_failed_store(log, error);
    }
    damage.unsalvaged = error;
    events.restart(error);
  };
  start.progress = [](const char* work) {
    report_alive(work);
    if (const Supervised* supervised = Supervised::of_process()) supervised->report(work);
    probes().hurry();
  };
  start.salvaged = [&damage](const storage::FileReport&) { damage.unsalvaged.reset(); };
  return start;
}

Result<std::unique_ptr<storage::Store>> open_store(const node::NodeConfig& config,
                                                   const node::StoreStart& start,
                                                   runtime::Loop& loop, const Logger& log,
                                                   MetricRegistry& metrics) {
  const Status migrated = migration::migrate_database(
      node::closed_directory(config, start, "it migrates its database"),
      std::bind_front(node::salvage_store, std::cref(config), std::cref(start), log), log);
  if (!migrated) return migrated.error();
  return node::open_node_store(config, start, loop, log, metrics);
}

std::jthread follow_keys(node::NodeConfig& config, const std::unique_ptr<node::Node>& node,
                         runtime::Loop& loop, const Logger& log) {
  return watch_keys(config, log, [&config, &node, &loop](node::NodeKeys keys) {
    loop.post([&config, &node, keys = std::move(keys)] {
      const bool are_new =
          keys.secrets != config.keys.secrets || keys.certificate != config.keys.certificate;
      config.keys = keys;
      if (node && are_new) node->keys_changed();
    });
  });
}

// Closing the store takes its time; a signal that comes meanwhile is heard after it.
void close_for_restart(const node::NodeConfig& config, std::unique_ptr<node::Node>& node,
                       runtime::AsioWorld& world) {
  probes().start(config, "it closes its database to restart");
  probes().hurry();
  if (const Supervised* one = Supervised::of_process()) one->report("it closes its database");
  node.reset();
  SignalWatch::of_process().listen({});
  world.loop().start_timer(world.loop().now() + 1ms, [&world] { world.stop(); });
}

void handle_events(node::NodeEvents& events, const DaemonConfig& config,
                   std::unique_ptr<node::Node>& node, runtime::AsioWorld& world, Ending& ending,
                   Pulse& pulse, const Logger& log) {
  events.ready = [&](const std::string& line) {
    if (config.node.seat.number == kFirstNode) print_line(line);
    clear_replaced(config.node);
    world.loop().post([&] {
      if (!node || !adopt_further_nodes(config, node->view())) return pulse.beat();
      if (ending.restart()) node->stop([&] { world.stop(); });
    });
  };
  events.gathers = [&](std::uint64_t machine) {
    if (Supervised* supervised = Supervised::of_process()) supervised->gather(machine);
    world.loop().post([&] { pulse.beat(); });
  };
  events.replaces_machine = [&](std::uint64_t machine, const std::vector<NodeNumber>& seats) {
    mark_replaced(config.node, machine, seats, log);
  };
  events.failed = [&](const Error& error) {
    say(error);
    if (Supervised* supervised = Supervised::of_process()) supervised->report_failure(error);
    ending.failed();
    world.stop();
  };
  events.restart = [&](const Error& error) {
    if (!ending.restart()) return;
    log.warn("daemon.begins_again", {{"reason", error.message}});
    world.loop().post([&] { close_for_restart(config.node, node, world); });
  };
}

// Runs one boot of the node in a world of its own. It gives nullopt if the node restarts.
std::optional<int> live(DaemonConfig& config, const ConfigAnew& anew, Damage& damage) {
  SignalWatch& signals = SignalWatch::of_process();
  signals.listen(end_at_once);
  Logger log(stderr_log(config.log_level), "daemon");
  MetricRegistry metrics;
  const runtime::ProcessMetrics process(metrics);
  count_lost_lines(metrics);
  const auto world =
      runtime::make_asio_world(log.on_floor("runtime"), metrics, socket_calls(config.node, log));
  const auto shared = Supervised::network(*world, config.node);
  runtime::KjPort kj(world->loop());
  const auto resolver = runtime::make_resolver(world->loop());
  probes().start(config.node, "it opens its database");
  node::NodeEvents events;
  events.opens_ports = [] { probes().stop(); };
  auto store = open_store(config.node, store_start(damage, events, log), world->loop(),
                          log.on_floor("storage"), metrics);
  if (!store.ok() && damage.unsalvaged) end_with_failed_store(log, store.error());
  if (!store.ok()) return refuse(store.error());
  prepare_console(config, log);
  node::claim_api_port(config.node);
  read_machine_start(config.node);
  Ending ending;
  std::unique_ptr<node::Node> node;
  Pulse pulse(world->loop(), node);
  handle_events(events, config, node, *world, ending, pulse, log);
  const auto stop = [&] {
    ending.told_to_stop();
    service().stops();
    if (!node) return world->stop();
    node->stop([&] { world->stop(); });
    pulse.beat();  // so that a supervisor sends no further clients
  };
  events.left = [&] {
    if (Supervised* supervised = Supervised::of_process()) supervised->report_left();
    world->loop().post(stop);
  };
  events.stall = [&world](Duration span) { world->stall(span); };
  events.socket_wait = [&world] { return world->socket_wait(); };
  runtime::Network& network = shared ? *shared : world->network();
  Random random(runtime::os_entropy32());
  node = migration::has_old_state(**store)
             ? migration::make_waiting_node(config.node, config.upgrade_without, std::move(*store),
                                            world->loop(), network, std::move(random), log, metrics,
                                            events, resolver.get())
             : node::make_node(config.node, std::move(*store), world->loop(), network, kj,
                               std::move(random), log, metrics, events, resolver.get());
  const auto hear = [&](int signal) {
    if (signal == SIGHUP) {
      take_changes(config, *anew.newest(), log);
      return service().reload_ends();
    }
    if (!asks_to_stop(signal)) return log.info("daemon.signal_ignored", {{"signal", signal}});
    log.info("daemon.stopping", {{"signal", signal}});
    stop();
  };
  // From now on signals are turns of the node's loop.
  signals.listen([&](int signal) {
    world->loop().post([&hear, signal] { hear(signal); });
    return true;
  });
  const auto key_watch = follow_keys(config.node, node, world->loop(), log);
  pulse.beat();
  world->run();
  signals.listen({});
  return ending.exit_code();
}

}  // namespace
}  // namespace parley::daemon

int main(int argc, char** argv) {
  using namespace parley::daemon;
  hold_closed_streams();
  parley::begin_output();
  std::set_terminate(end_by_exception);
  SignalWatch::of_process().listen(end_at_once);
  std::vector<std::string> variables;
  for (char** one = environ; *one != nullptr; ++one) variables.emplace_back(*one);
  const Supervised* const supervised = Supervised::of_process();
  const ReadConfig read = [&, again = false,
                           memory = usable_memory()](DaemonConfig& config) mutable {
    if (std::exchange(again, true) && configured_by_pipe(argc, argv)) {
      parley::print_stderr("parleyd: --config names a pipe, which can be read only once\n");
      return kMisconfigured;
    }
    const int exit_code = read_command_line(argc, argv, variables, config);
    fit_defaults(config, memory);
    return exit_code >= 0 || supervised == nullptr ? exit_code : take_terms(*supervised, config);
  };
  DaemonConfig config;
  std::string errors;
  const int ended = read_config(read, config, errors);
  if (!errors.empty()) parley::say_last(errors);
  if (ended >= 0) return ended;
  parley::set_log_level(config.log_level);
  const parley::Logger log(parley::stderr_log(config.log_level), "daemon");
  const SupervisorWorld machine{config,          argv, configured_by_pipe(argc, argv), service(),
                                watched_every(), log};
  parley::Status usable = check_machine(machine);
  if (usable) usable = load_keys(config, config.check_only ? parley::Logger() : log);
  if (!usable) {
    say(usable.error());
    return kMisconfigured;
  }
  if (config.check_only) {
    if (const std::string& error = config.node.keys.certificate_error; !error.empty())
      parley::print_stderr("parleyd: warning: %s\n", error.c_str());
    std::printf("configuration ok\n");
    return 0;
  }
  const auto settled = settle_advertised(config.node, log);
  if (!settled) return refuse(settled.error());
  if (supervised == nullptr) usable = admit_restored_copy(config.node.data_dir, log);
  if (!usable) return refuse(usable.error());
  config.node.files_most = raise_descriptor_limit();
  ConfigAnew anew;
  SignalWatch::of_process().prepare_hangups([&] {
    service().reload_begins();
    const bool changes = anew.read(read, log);
    if (!changes) service().reload_ends();
    return changes;
  });
  std::optional<int> exit_code;
  Damage damage;
  while (!exit_code && !needs_supervisor(config)) exit_code = live(config, anew, damage);
  probes().stop();
  if (!exit_code) exit_code = supervise(machine);
  parley::finish_output();
  // Who still reads needs what a return takes apart.
  if (!SignalWatch::of_process().end_hangups()) _exit(*exit_code);
  return *exit_code;
}
