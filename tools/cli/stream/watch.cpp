// `parley watch`.
#include <fmt/format.h>

#include <algorithm>

#include "base/option.h"
#include "tools/cli/line/shared_options.h"
#include "tools/cli/shell/shell_words.h"
#include "tools/cli/stream/event_forms.h"
#include "tools/cli/stream/position_file.h"
#include "tools/cli/stream/stream_pages.h"

namespace parley::cli {
namespace {

using StreamClock = std::chrono::steady_clock;

constexpr Duration kSaveInterval = 1s, kMinExecPause = 500ms, kMaxExecPause = 30s;
constexpr std::uint32_t kUsualAttempts = 5;

std::vector<std::string> event_names() { return {"put", "delete", "reset", "synced"}; }

struct WatchArgs {
  Bytes prefix;
  bool hex = false;
  std::string from = "now";
  std::optional<std::string> position_file, only, exec, exec_timeout, on_failure;
  std::optional<std::uint32_t> limit, attempts;
  std::vector<std::string> events;  // of --only; empty: all
  Program program;
  bool skips = false;  // an event whose attempts have all failed

  UsageError check(CommandLine& line) {
    if (limit == 0U) return "--limit must be 1 or more";
    if (hex) {
      const auto bytes = from_hex(prefix);
      if (!bytes) return "PREFIX is not hexadecimal: '" + prefix + "'";
      prefix = *bytes;
    }
    from = std::string(trimmed(from));
    if (from.empty()) return "--from wants now, start, or a position that a watch printed";
    if (const auto word = lower_case(from); word == "now" || word == "start") from = word;
    if (position_file == "" || position_file == "-")
      return "--position-file wants the name of a file";
    if (position_file && limit) {
      return "--limit may end between two positions, so it takes no --position-file";
    }
    events = split_list(lower_case(only.value_or("")));
    const auto is_event = [](const std::string& name) {
      return std::ranges::count(event_names(), name) > 0;
    };
    if (only && (events.empty() || !std::ranges::all_of(events, is_event))) {
      return "--only takes put, delete, reset and synced, not '" + *only + "'";
    }
    if (exec) {
      line.shell_refusal = "--exec runs a program, so it is not for this shell";
      return check_program(*exec);
    }
    if (!attempts && !exec_timeout && !on_failure) return std::nullopt;
    return "--attempts, --exec-timeout and --on-failure need --exec";
  }

  UsageError check_program(const std::string& command) {
    auto words = shell_words(command);
    if (!words) return "--exec: " + words.error().message;
    if (words->empty()) return "--exec wants a program";
    for (const std::string sign : {"|", "||", "&&", ";", "<", ">", ">>"}) {
      if (std::ranges::count(*words, sign) > 0 && command.find(" " + sign + " ") != command.npos) {
        return "--exec uses no shell, so " + sign + " has no effect: put the command into a script";
      }
    }
    auto path = find_program(words->front());
    if (!path) return "--exec: " + path.error().message;
    if (attempts == 0U) return "--attempts must be 1 or more";
    const auto timeout = exec_timeout ? parse_duration(*exec_timeout) : program.timeout;
    if (!timeout) return "--exec-timeout: " + timeout.error().message;
    if (*timeout < 1ms) return "--exec-timeout must be 1ms or more";
    program = {std::move(*words), std::move(*path), *timeout};
    const std::string choice = lower_case(trimmed(on_failure.value_or("stop")));
    skips = choice == "skip";
    if (skips || choice == "stop") return std::nullopt;
    return "--on-failure must be stop or skip, not '" + choice + "'";
  }
};

// The functions that return bool tell whether the watch goes on.
class WatchRun {
 public:
  WatchRun(client::Client& client, const CommandLine& line, const WatchArgs& args,
           PositionFile file, const WatchProgress& saved)
      : line_(line),
        args_(args),
        file_(std::move(file)),
        watch_(client,
               {args_.prefix, saved.position.empty() ? args_.from : saved.position, line.keyspace}),
        progress_(saved),
        saved_(saved) {}

  ExitCode run() {
    for (bool has_begun = false; take_page(has_begun); has_begun = true) {
    }
    save();
    ExitCode code = has_given_up_ ? kNegative : kOk;
    if (failure_) code = failed(line_, *failure_);
    if (progress_.position != saved_.position)
      print_note("go on with --from " + progress_.position);
    return end_.finish(line_, code);
  }

 private:
  bool is_unsaved() const {
    return !file_.name.empty() && !progress_.position.empty() && progress_ != saved_;
  }
  bool is_at_limit() const { return args_.limit && handled_ >= *args_.limit; }

  bool take_page(bool has_begun) {
    const auto page = next_page<client::FeedPage>(
        line_, watch_, end_, is_unsaved() ? kSaveInterval : kPageWait, has_begun, failure_);
    if (!page) return false;
    // A new position is on disk before anybody relies on it.
    if (!has_begun && page->events.empty()) progress_.position = page->position;
    if (!has_begun && !save()) return false;
    if (!has_begun) print_note("watching the keyspace " + line_.keyspace);
    if (!forget_outdated(*page)) return false;
    const std::uint64_t before = handled_;
    for (const client::FeedEvent& event : page->events) {
      if (!handle(event)) return false;
    }
    progress_.position = page->position;
    const bool has_news = !has_begun || handled_ > before, runs = args_.exec.has_value();
    // A program that runs again costs more than a line that is printed again.
    if (((has_news && runs) || StreamClock::now() >= next_save_) && !save()) return false;
    if (has_news && !runs && line_.output == OutputForm::Json) {
      const Json json = {{"event", "position"}, {"position", progress_.position}};
      if (!print_to_stream(end_, api::json_text(json) + "\n", failure_)) return false;
    } else if (has_news && line_.verbose) {
      print_note("position " + progress_.position);
    }
    return !is_at_limit();
  }

  // Changes of the expiry can bring an old state back, which must not be skipped after a crash.
  bool forget_outdated(const client::FeedPage& page) {
    bool has_forgotten = false;
    for (const client::FeedEvent& event : page.events) {
      if (!progress_.puts.contains(event)) has_forgotten |= progress_.puts.forget_for(event);
    }
    return !has_forgotten || save();
  }

  bool handle(const client::FeedEvent& event) {
    if (progress_.puts.contains(event)) return true;
    progress_.puts.forget_for(event);
    if (!args_.events.empty() && std::ranges::count(args_.events, name_of_event(event)) == 0) {
      return true;
    }
    if (is_at_limit() || end_.has_come()) return false;
    ++handled_;
    if (!args_.exec) {
      return print_to_stream(end_, event_line(line_.output, event), failure_);
    }
    const std::string subject =
        name_of_event(event) + (event.key.empty() ? "" : " " + key_text(event.key));
    if (is_context_too_long(event)) {
      print_note("parley: " + subject +
                 ": PARLEY_CONTEXT is empty, since a variable holds at most 128 KiB; with -o json "
                 "the command gets the context on standard input");
    }
    const std::uint64_t skipped = skipped_;
    for (ProgramInput& input : event_inputs(line_, event)) {
      if (skipped_ > skipped) input.variables["PARLEY_CONTEXT"] = "";  // so that sibling stays
      if (!deliver(subject, input)) return false;
    }
    if (!file_.name.empty()) progress_.puts.add(event);
    return StreamClock::now() < next_save_ || save();
  }

  bool deliver(const std::string& subject, ProgramInput& input) {
    const std::uint32_t attempts = args_.attempts.value_or(kUsualAttempts);
    Duration pause = kMinExecPause;
    for (std::uint32_t attempt = 1; !end_.has_come(); ++attempt) {
      input.variables["PARLEY_ATTEMPT"] = std::to_string(attempt);
      const auto how = run_program(args_.program, input, end_);
      if (!how) failure_ = how.error();
      if (!how || how->empty()) return how.ok();
      if (end_.has_come()) break;  // which may be why it failed, so nothing is skipped
      const std::string text = fmt::format("parley: {}: the command {} (attempt {} of {}); ",
                                           subject, *how, attempt, attempts);
      if (attempt == attempts) return give_up(text);
      print_note(text + "trying again in " + duration_text(pause));
      end_.sleep(pause);
      pause = std::min(pause * 2, kMaxExecPause);
    }
    return false;
  }

  bool give_up(const std::string& text) {
    print_note(text + (args_.skips ? "skipped"
                                   : "stopped before this event, which --on-failure skip skips"));
    ++skipped_;
    has_given_up_ = !args_.skips;
    return args_.skips;
  }

  bool save() {
    if (!is_unsaved()) return true;
    const Status status = save_position(file_, progress_);
    if (status) saved_ = progress_;
    if (!status && !failure_) failure_ = status.error();
    next_save_ = StreamClock::now() + kSaveInterval;
    return status.ok();
  }

  const CommandLine& line_;
  const WatchArgs& args_;
  const PositionFile file_;  // without a name: there is none
  client::Watch watch_;
  StreamEnd end_{[this] { watch_.stop(); }};
  WatchProgress progress_, saved_;
  StreamClock::time_point next_save_;
  std::uint64_t handled_ = 0, skipped_ = 0;
  bool has_given_up_ = false;
  std::optional<Error> failure_;
};

ExitCode watch_keys(client::Client& client, const CommandLine& line, const WatchArgs& args) {
  const PositionFile file{args.position_file.value_or(""), line.keyspace, args.prefix};
  const auto saved = file.name.empty() ? WatchProgress{} : load_position(file);
  if (!saved) return fail(line, saved.error());
  return WatchRun(client, line, args, file, *saved).run();
}

}  // namespace

void declare_watch(Verb& verb) {
  auto& args = verb.define("Print changes of keys, or run a command for each", watch_keys);
  verb.optional_argument("PREFIX", args.prefix, "The beginning of the keys to watch [all keys]");
  verb.flag("--hex", args.hex, "Read PREFIX as hexadecimal");
  verb.option("--from", "POSITION", args.from,
              "Begin at a position that a watch printed, or at start for all keys first [now]")
      .choices = {"now", "start"};
  verb.option("--position-file", "FILE", args.position_file,
              "Keep the position in this file, and resume there instead of at --from");
  verb.option("--only", "EVENTS", args.only,
              "Take only these of put, delete, reset and synced, separated by commas")
      .choices = event_names();
  verb.option("--exec", "PROGRAM", args.exec,
              "Run this program with its arguments for each event, without a shell");
  verb.option("--attempts", "N", args.attempts, "Try the program this often for an event [5]");
  verb.option("--exec-timeout", "TIME", args.exec_timeout, "End an attempt after this time [1m]");
  verb.option("--on-failure", "stop|skip", args.on_failure,
              "Exit with 1 after the last attempt, or go on with the next event [stop]");
  verb.option("--limit", "N", args.limit, "End after this many events");
  add_keyspace(verb);
  verb.footer =
      "The program gets the value on standard input, and the variables PARLEY_EVENT,\n"
      "PARLEY_KEY and PARLEY_CONTEXT. An event can come more than once. Example:\n"
      "  parley watch mail: --from start --position-file pos --only put --exec ./send";
}

}  // namespace parley::cli
