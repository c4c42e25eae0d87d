// `parley lock`: takes the lock, renews it while the watchdog runs the command, and releases it.
#include <fmt/format.h>
#include <poll.h>
#include <sys/signalfd.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <climits>
#include <csignal>
#include <future>

#include "api/json/value_json.h"
#include "base/option.h"
#include "base/random.h"
#include "tools/cli/line/shared_options.h"
#include "tools/cli/print/output.h"
#include "tools/cli/serial/watchdog.h"
#include "tools/cli/verbs/absent_members.h"
#include "tools/cli/verbs/one_node.h"

namespace parley::cli {
namespace {

constexpr Duration kMinLockPause = 50ms, kMaxLockPause = 1s, kLockRequestTimeout = 2s;
constexpr Duration kMinLease = 1s, kMaxLease = std::chrono::hours(24);
constexpr int kMaxLockAttempts = 3;  // without --wait, of those that end unknown or too late

struct LockArgs {
  std::string name;
  std::vector<std::string> program;  // with its arguments
  std::optional<std::string> ttl;
  std::chrono::milliseconds lease = 30s;
  bool wait = false;

  UsageError check(CommandLine& line) {
    if (name.empty()) return "NAME must not be empty";
    // Otherwise options that are meant for the program would be taken for ours.
    if (line.typed.literal_texts != program.size()) {
      return "-- must stand between the name and the command: `parley lock NAME -- COMMAND`";
    }
    if (!ttl) return std::nullopt;
    const auto span = parse_duration(*ttl);
    if (!span) return "--ttl: " + span.error().message;
    if (*span < kMinLease || *span > kMaxLease) return "--ttl must be between 1s and 24h";
    lease = std::chrono::floor<std::chrono::milliseconds>(*span);
    return std::nullopt;
  }
};

// Takes the signals that are meant for the command. It must be made before any thread.
class ForwardedSignals {
 public:
  ForwardedSignals() {
    sigset_t signals;
    sigemptyset(&signals);
    for (const int number : {SIGHUP, SIGINT, SIGQUIT, SIGTERM, SIGUSR1, SIGUSR2}) {
      struct sigaction action {};
      sigaction(number, nullptr, &action);
      if (action.sa_handler != SIG_IGN) sigaddset(&signals, number);
    }
    descriptor_ = signalfd(-1, &signals, SFD_CLOEXEC | SFD_NONBLOCK);
    if (descriptor_ >= 0) sigprocmask(SIG_BLOCK, &signals, nullptr);
  }
  ~ForwardedSignals() { close(descriptor_); }
  ForwardedSignals(const ForwardedSignals&) = delete;
  ForwardedSignals& operator=(const ForwardedSignals&) = delete;

  // The number of a signal that comes within this time, or 0.
  int wait_for(Duration time) const {
    pollfd event{descriptor_, POLLIN, 0};
    poll(&event, 1, static_cast<int>(std::max<Duration>(time, 0ms) / 1ms));
    signalfd_siginfo info{};
    return read(descriptor_, &info, sizeof info) > 0 ? static_cast<int>(info.ssi_signo) : 0;
  }

  void forward_until_end(const Watchdog& watchdog) const {
    std::array<pollfd, 2> events = {{{watchdog.descriptor(), POLLIN, 0}, {descriptor_, POLLIN, 0}}};
    while (events[0].revents == 0) {
      poll(events.data(), events.size(), -1);
      for (signalfd_siginfo info{}; read(descriptor_, &info, sizeof info) > 0;) {
        // The terminal has sent Ctrl-C to the command too.
        const bool was_typed = info.ssi_code == SI_KERNEL && info.ssi_signo != SIGHUP;
        if (!was_typed) watchdog.forward(static_cast<int>(info.ssi_signo));
      }
    }
  }

 private:
  int descriptor_ = -1;
};

client::LockOptions lock_options(const CommandLine& line, const LockArgs& args) {
  std::array<char, HOST_NAME_MAX + 1> host{};
  gethostname(host.data(), host.size() - 1);
  return {.ttl = args.lease,
          .holder = fmt::format("{}:{}", host.data(), getpid()),
          .keyspace = line.keyspace,
          .auto_renew = false};
}

// With --wait, --timeout is for the whole wait. A silent node must not use up the lease.
Duration lock_request_timeout(const CommandLine& line, const LockArgs& args) {
  if (args.wait) return kLockRequestTimeout;
  return std::min(line.timeout, std::max<Duration>(args.lease / 6, kLockRequestTimeout));
}

class LockedRun {
 public:
  LockedRun(const CommandLine& line, const LockArgs& args, client::Client& client,
            Watchdog& watchdog, const ForwardedSignals& signals)
      : line_(line),
        lease_(args.lease),
        waits_(args.wait),
        watchdog_(watchdog),
        signals_(signals),
        lock_(client, args.name, lock_options(line, args)) {}

  int run() {
    if (const int code = acquire(); code != kOk) return code;
    if (line_.verbose) print_note(fmt::format("holding the lock with token {}", lock_.token()));
    watchdog_.extend(asked_);
    watchdog_.start(lock_.token());
    std::promise<void> ended;
    auto renewals =
        std::async(std::launch::async, &LockedRun::renew_until, this, ended.get_future());
    signals_.forward_until_end(watchdog_);
    const CommandEnd end = watchdog_.wait();
    ended.set_value();
    return finish(end, renewals.get());
  }

 private:
  // kOk if the lock is held, with enough of its lease left.
  int acquire() {
    const Duration begun = time_since_boot();
    const Duration deadline = line_.timeout_given ? begun + line_.timeout : Duration::max();
    Random random(static_cast<std::uint64_t>(begun.count() + getpid()));
    Duration pause = kMinLockPause;
    std::optional<ErrorCode> told;
    for (int attempt = 1;; ++attempt, pause = std::min(pause * 2, kMaxLockPause)) {
      asked_ = time_since_boot();
      const client::NumberResult result = lock_.acquire();
      if (const int number = signals_.wait_for(0ms)) return 128 + number;
      if (!result.error && time_since_boot() - asked_ < lease_ / 3) return kOk;
      const Error error = result.error.value_or(
          Error{ErrorCode::Unavailable, "the cluster answers too slowly for this --ttl"});
      const ExitCode code = exit_code_of(error.code);
      const bool goes_on =
          waits_ ? code != kUsage && code != kNotAuthorised && (result.connected || told)
                 : result.outcome != client::Outcome::NotWritten && attempt < kMaxLockAttempts;
      if (!goes_on || time_since_boot() >= deadline) return refuse(result, error);
      if (waits_ && told != error.code) print_note("waiting: " + cause_of_wait(line_, error));
      told = error.code;
      const auto jittered = std::chrono::duration_cast<Duration>(pause * (1 + random.unit()) / 2);
      const int number = signals_.wait_for(std::min(jittered, deadline - time_since_boot()));
      if (number != 0) return 128 + number;
    }
  }

  // Never kUnknown, which says that the command may have run.
  ExitCode refuse(const client::ApplyResult& result, Error error) const {
    error.message = "the command was not run: " + error.message;
    if (result.outcome == client::Outcome::Unknown) {
      error.message += "; the lock may be taken until its lease ends";
    }
    return fail_read(line_, error, result.connected, api::apply_json(result));
  }

  // Returns why the last renewal failed, if it did.
  std::optional<Error> renew_until(const std::future<void>& ended) {
    std::optional<Error> failure;
    Duration next = asked_ + lease_ / 6;
    while (ended.wait_for(next - time_since_boot()) == std::future_status::timeout) {
      const Duration asked = time_since_boot();
      if (!lock_.is_held()) break;
      failure = lock_.renew().error;
      if (failure && failure->code == ErrorCode::ConditionFailed) {
        watchdog_.stop();
        break;
      }
      if (!failure) watchdog_.extend(asked);
      next = asked + (failure ? std::min(lease_ / 30, kMaxLockPause) : lease_ / 6);
    }
    return failure;
  }

  int finish(const CommandEnd& end, const std::optional<Error>& failure) {
    if (end.has_survivors) {
      print_note("parley: processes of the command could not be killed, and may outlast the lease");
      _exit(kUnknown);  // the destructor would release the lock
    }
    if (end.cause == CommandEnd::Cause::NotStarted) {
      return refuse({}, {ErrorCode::Unavailable, "too little of the lease was left"});
    }
    if (end.cause != CommandEnd::Cause::Exited) {
      const std::string why =
          end.cause == CommandEnd::Cause::WatchdogKilled
              ? "its watchdog was killed"
              : "the lock was not renewed" + (failure ? ": " + failure->message : " in time");
      print_note("parley: the command was ended, perhaps half done, because " + why);
      return kUnknown;
    }
    const auto is_gone = [](const std::optional<Error>& error) {
      return error && error->code == ErrorCode::ConditionFailed;
    };
    const auto error = lock_.is_held() ? lock_.release().error : std::nullopt;
    if (is_gone(failure) || is_gone(error)) {
      print_note(fmt::format(
          "parley: the command exited with {}, but the lock was lost before its release",
          end.exit_code));
      return kUnknown;
    }
    if (error)
      print_note("parley: the lock may stay taken until its lease ends: " + error->message);
    return end.exit_code;
  }

  const CommandLine& line_;
  const Duration lease_;
  const bool waits_;
  Watchdog& watchdog_;
  const ForwardedSignals& signals_;
  client::Lock lock_;
  Duration asked_{};  // for the lock
};

// The watchdog is forked, so the process must not have started a thread, as a client does.
ExitCode run_locked(const CommandLine& line, const LockArgs& args) {
  const auto watchdog = Watchdog::make(args.program, args.lease);
  if (!watchdog) return fail(line, watchdog.error());
  const ForwardedSignals signals;
  client::ClientOptions options = client_options(line);
  options.timeout = lock_request_timeout(line, args);
  options.learn_ring = true;  // renewals must outlast the node that was named
  const auto client = client::Client::make(std::move(options));
  if (!client) return fail(line, client.error());
  return static_cast<ExitCode>(LockedRun(line, args, **client, **watchdog, signals).run());
}

}  // namespace

void declare_lock(Verb& verb) {
  auto& args = verb.define("Run a command while holding a lock", run_locked);
  verb.argument("NAME", args.name, "The name of the lock");
  verb.argument("COMMAND", args.program,
                "After --, the program and its arguments, which are run without a shell");
  verb.option("--ttl", "TIME", args.ttl, "Free the lock this long after its last renewal [30s]");
  verb.flag("--wait", args.wait, "Wait for the lock, for as long as --timeout [no limit]");
  add_keyspace(verb);
  verb.footer =
      "A holder can be paused until its lease is over, so the command should pass\n"
      "$PARLEY_LOCK_TOKEN to whatever it changes, as with put --fence.\n"
      "The exit code is that of the command, 6 if another holder has the lock, and 5\n"
      "if the lock was lost while the command ran.";
}

}  // namespace parley::cli
