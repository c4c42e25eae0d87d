#include "tools/daemon/machine/supervisor.h"

#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <cstring>
#include <filesystem>
#include <mutex>
#include <utility>

#include "base/server_output.h"
#include "storage/disk/data_directory.h"
#include "tools/daemon/captured_errors.h"
#include "tools/daemon/console_token.h"
#include "tools/daemon/exit_code.h"
#include "tools/daemon/machine/node_folders.h"
#include "tools/daemon/machine/node_settings.h"
#include "tools/daemon/machine/shared_ports.h"
#include "tools/daemon/machine/supervised.h"
#include "tools/daemon/machine/supervision.h"
#include "tools/daemon/memory_defaults.h"
#include "tools/daemon/signal_watch.h"

namespace parley::daemon {
namespace {

constexpr Duration kSupervisorTurn = 100ms;
constexpr int kSignalled = 128;

NodeNumber wanted_nodes(const DaemonConfig& config) {
  return config.nodes ? *config.nodes : fitting_nodes(usable_cores(), usable_memory());
}

int end_machine(const Error& error, int code) {
  say_last("parleyd: " + error.message);
  return code;
}

// The child runs this very program, also after an upgrade has replaced its file.
Result<pid_t> spawn_node(char** argv, std::string terms) {
  std::vector<char*> variables = {terms.data()};
  for (char** one = environ; *one != nullptr; ++one) {
    if (!std::string_view(*one).starts_with("NOTIFY_SOCKET=")) variables.push_back(*one);
  }
  variables.push_back(nullptr);
  const auto real_stderr = hold_stderr();
  const pid_t parent = getpid(), child = fork();
  if (child < 0) return Error{ErrorCode::Internal, std::strerror(errno)};
  if (child > 0) return child;
  if (end_with_parent(parent)) execve("/proc/self/exe", argv, variables.data());
  _exit(kRefused);
}

class Supervisor {
 public:
  Supervisor(const SupervisorWorld& world, Board board, const SharedFiles& files,
             const Supervision::Start& start)
      : world_(world),
        folders_(world.config.node.data_dir),
        board_(board),
        files_(files),
        ports_(files.port_requests.receiver.get(), world.log),
        supervision_(start) {}

  int run();

 private:
  void on_signal(int signal);
  void read_report(NodeNumber number);
  void reap();
  void carry_out(const Supervision::Step& step);
  void start_node(NodeNumber number);
  void record_join();
  void record_exclusion();
  void set_aside(NodeNumber number);
  void report();

  const SupervisorWorld& world_;
  const NodeFolders folders_;
  const Board board_;
  const SharedFiles& files_;
  SharedPorts ports_;
  std::mutex mutex_;  // signals come on other threads
  Supervision supervision_;
  bool recorded_exclusion_ = supervision_.is_excluded();
  std::map<NodeNumber, pid_t> children_;
  std::uint64_t recorded_machine_ = 0;
};

int Supervisor::run() {
  std::signal(SIGCHLD, SIG_DFL);  // if it were ignored, exit codes would be lost
  SignalWatch::of_process().listen([this](int signal) {
    on_signal(signal);
    return true;
  });
  std::optional<int> code;
  for (Instant last = Board::now(); !code; ports_.serve(kSupervisorTurn)) {
    const std::lock_guard lock(mutex_);
    for (const auto& [number, pid] : children_) read_report(number);
    reap();
    record_join();
    record_exclusion();
    const Instant now = Board::now();
    if (now - std::exchange(last, now) > Supervision::kMaxSilence) supervision_.on_resume(now);
    for (const auto& step : supervision_.take_steps(now)) carry_out(step);
    report();
    code = supervision_.exit_code();
  }
  SignalWatch::of_process().listen({});
  if (!supervision_.is_mismatched()) return *code;
  return end_machine(invalid("the nodes in " + folders_.root() +
                             " have joined with another first node than the one in " +
                             world_.config.node.data_dir +
                             ". If that one has lost its data, move all but the folder nodes and "
                             "any secret away, and start with the --seed of another machine"),
                     *code);
}

void Supervisor::on_signal(int signal) {
  const std::lock_guard lock(mutex_);
  if (signal == SIGTERM || signal == SIGINT) {
    world_.log.info("daemon.stopping", {{"signal", signal}});
    return supervision_.stop(kStopped);
  }
  for (const auto& [number, pid] : children_) kill(pid, signal);
  if (signal == SIGHUP) world_.service.reload_ends();
}

void Supervisor::read_report(NodeNumber number) {
  const auto last = decode_report(board_.read(number, Board::Topic::Report));
  if (!last) return;
  supervision_.on_report(number, *last);
  ports_.on_report(number, *last);
}

// Process 1 of a container also inherits the children of others.
void Supervisor::reap() {
  int status = 0;
  for (pid_t pid = 0; (pid = waitpid(-1, &status, WNOHANG)) > 0;) {
    const auto child =
        std::ranges::find(children_, pid, [](const auto& one) { return one.second; });
    if (child == children_.end()) continue;
    const NodeNumber number = child->first;
    const int code = WIFEXITED(status) ? WEXITSTATUS(status) : kSignalled + WTERMSIG(status);
    children_.erase(child);
    read_report(number);
    board_.write(number, Board::Topic::Metrics, {});
    ports_.on_exit(number);
    if (code != kStopped)
      world_.log.warn("machine.node_ended", {{"process", number}, {"code", code}});
    supervision_.on_exit(number, code, Board::now());
  }
}

void Supervisor::carry_out(const Supervision::Step& step) {
  using enum Supervision::Step::Kind;
  if (step.kind == Start) return start_node(step.node);
  if (step.kind == SetAside) return set_aside(step.node);
  if (step.kind == Kill) world_.log.error("machine.node_hangs", {{"process", step.node}});
  kill(children_.at(step.node), step.kind == Kill ? SIGKILL : SIGTERM);
}

void Supervisor::start_node(NodeNumber number) {
  const std::uint64_t joined = supervision_.joined_machine();
  const Supervised::Terms terms{{number == kFirstNode ? joined : supervision_.machine(), number},
                                supervision_.sharers(),
                                board_.descriptor(),
                                world_.config.node.data_dir,
                                files_.inherited(),
                                getpid()};
  const Status recorded = number == kFirstNode ? Status(Done{}) : folders_.add(number, joined);
  const auto pid =
      recorded ? spawn_node(world_.argv, terms.variable()) : Result<pid_t>(recorded.error());
  if (!pid) {
    world_.log.error("machine.node_not_started",
                     {{"process", number}, {"reason", pid.error().message}});
    return supervision_.on_exit(number, kRefused, Board::now());
  }
  children_[number] = *pid;
  world_.log.info("machine.node_started", {{"process", number}, {"pid", *pid}});
}

void Supervisor::record_join() {
  const std::uint64_t joined = supervision_.joined_machine();
  if (std::exchange(recorded_machine_, joined) == joined) return;
  const auto numbers = folders_.list();
  supervision_.on_folders(numbers);
  const Status recorded = numbers.empty() ? Status(Done{}) : folders_.add(*numbers.begin(), joined);
  if (!recorded) world_.log.warn("machine.not_recorded", {{"reason", recorded.error().message}});
}

void Supervisor::record_exclusion() {
  const bool is_excluded = supervision_.is_excluded();
  if (std::exchange(recorded_exclusion_, is_excluded) == is_excluded) return;
  const Status recorded = folders_.set_excluded(is_excluded);
  if (!recorded) world_.log.warn("machine.not_recorded", {{"reason", recorded.error().message}});
}

void Supervisor::set_aside(NodeNumber number) {
  const auto aside = folders_.set_aside(number);
  world_.log.info("machine.node_left",
                  {{"process", number},
                   aside ? LogField("folder", *aside) : LogField("reason", aside.error().message)});
}

void Supervisor::report() {
  const auto not_ready = supervision_.not_ready(Board::now());
  board_.write(Board::kSupervisor, Board::Topic::Report,
               encode_report({.not_ready = not_ready.value_or(""),
                              .crashing = supervision_.crashing(Board::now())}));
  supervision_.is_stopping() ? world_.service.stops() : world_.service.alive(not_ready);
}

}  // namespace

bool needs_supervisor(const DaemonConfig& config) {
  return Supervised::of_process() == nullptr &&
         (wanted_nodes(config) > 1 || !NodeFolders(config.node.data_dir).list().empty());
}

Status check_machine(const SupervisorWorld& world) {
  if (!needs_supervisor(world.config)) return Done{};
  const node::NodeConfig& node = world.config.node;
  const auto is_pipe = [](const std::string& path) {
    std::error_code unknown;
    return std::filesystem::is_other(path, unknown);
  };
  if (world.is_configured_by_pipe || is_pipe(node.secret_file) || is_pipe(node.tls_cert) ||
      is_pipe(node.tls_key)) {
    return invalid(
        "each node of this machine reads --config, --secret-file, --tls-cert and --tls-key, so "
        "these have to be files and not pipes");
  }
  auto numbers = NodeFolders(node.data_dir).list();
  numbers.insert(wanted_nodes(world.config));
  return check_nodes(world.config, *numbers.rbegin());
}

bool adopt_further_nodes(const DaemonConfig& config, const membership::ViewPtr& view) {
  if (Supervised::of_process() != nullptr) return false;
  const NodeReport report = describe_machine(view);
  const NodeFolders folders(config.node.data_dir);
  const auto add = [&](NodeNumber number) { return folders.add(number, report.machine).ok(); };
  return std::ranges::count_if(report.members, add) > 0;
}

int supervise(const SupervisorWorld& world) {
  if (const Status fits = check_machine(world); !fits)
    return end_machine(fits.error(), kMisconfigured);
  const std::string& data_dir = world.config.node.data_dir;
  if (const Status made = storage::make_data_directory(data_dir); !made)
    return end_machine(made.error(), kRefused);
  const NodeFolders folders(data_dir);
  if (const Status made = folders.make_root(); !made) return end_machine(made.error(), kRefused);
  const auto lock = storage::lock_directory(folders.root());
  if (!lock) return end_machine(lock.error(), kRefused);
  const auto board = Board::create();
  if (!board) return end_machine(board.error(), kRefused);
  const auto files = SharedFiles::create();
  if (!files) return end_machine(files.error(), kRefused);
  if (needs_console_token(world.config.node)) issue_console_token(data_dir, world.log);
  Supervision::Start start{folders.list(), folders.machine(), wanted_nodes(world.config)};
  start.is_excluded = folders.is_excluded();
  if (world.keep_alive_interval) start.watchdog = 3 * *world.keep_alive_interval;
  world.log.info("machine.starting",
                 {{"wanted", start.wanted}, {"recorded", start.folders.size() + 1}});
  return Supervisor(world, *board, *files, start).run();
}

}  // namespace parley::daemon
