// `parley watch`, `subscribe` and `publish`.
#include <fmt/format.h>

#include <algorithm>

#include "base/option.h"
#include "base/text.h"
#include "tools/cli/print/output.h"
#include "tools/cli/stream/event_forms.h"
#include "tools/cli/stream/position_file.h"
#include "tools/cli/verbs/verbs.h"
#include "tools/cli/verbs/verbs_data.h"

namespace parley::cli {
namespace {

using StreamClock = std::chrono::steady_clock;

constexpr Duration kPageWait = 10s, kStreamPause = 200ms, kSaveInterval = 1s;
constexpr Duration kMinExecPause = 500ms, kMaxExecPause = 30s;

// Once a stream has begun, it outlasts any outage. nullopt: its end has come, or `failure` is set.
template <typename Page, typename Stream>
std::optional<Page> next_page(Stream& stream, const StreamEnd& end, Duration wait, bool has_begun,
                              std::optional<Error>& failure) {
  for (bool has_failed = false; !end.has_come(); has_failed = true) {
    Result<Page> page = stream.next(has_failed ? Duration{} : wait);
    if (page && has_failed) print_note("the cluster answers again");
    if (page) return std::move(*page);
    if (stream.is_stopped()) break;
    const Error& error = page.error();
    if (!has_begun || is_final(error.code) || error.code == ErrorCode::Unauthenticated) {
      failure = error;
      break;
    }
    if (!has_failed) print_note("waiting for the cluster: " + error.message);
    end.sleep(std::max<Duration>(kStreamPause, error.retry_after_ms * 1ms));
  }
  return std::nullopt;
}

// False: the stream is to end.
bool print_to_stream(const StreamEnd& end, std::string_view text, std::optional<Error>& failure) {
  const Result<bool> printed = end.print(text);
  if (!printed) failure = printed.error();
  return printed && *printed;
}

// The functions that return bool tell whether the watch goes on.
class WatchRun {
 public:
  WatchRun(client::Client& client, const CommandLine& line, const WatchProgress& saved)
      : line_(line),
        words_(line.stream),
        watch_(client, {words_.prefix, saved.position.empty() ? words_.from : saved.position,
                        line.keyspace}),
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
    return !words_.position_file.empty() && !progress_.position.empty() && progress_ != saved_;
  }
  bool is_at_limit() const { return words_.limit != 0 && handled_ >= words_.limit; }

  bool take_page(bool has_begun) {
    const auto page = next_page<client::FeedPage>(
        watch_, end_, is_unsaved() ? kSaveInterval : kPageWait, has_begun, failure_);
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
    const bool has_news = !has_begun || handled_ > before, runs = !words_.program.empty();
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
    if (!words_.only.empty() && std::ranges::count(words_.only, name_of_event(event)) == 0) {
      return true;
    }
    if (is_at_limit() || end_.has_come()) return false;
    ++handled_;
    if (words_.program.empty()) {
      return print_to_stream(end_, event_line(line_.output, event), failure_);
    }
    const std::string subject =
        name_of_event(event) + (event.key.empty() ? "" : " " + key_text(event.key));
    const std::uint64_t skipped = skipped_;
    for (ProgramInput& input : event_inputs(line_, event)) {
      if (skipped_ > skipped) input.variables["PARLEY_CONTEXT"] = "";  // so that sibling stays
      if (!deliver(subject, input)) return false;
    }
    if (!words_.position_file.empty()) progress_.puts.add(event);
    return StreamClock::now() < next_save_ || save();
  }

  bool deliver(const std::string& subject, ProgramInput& input) {
    Duration pause = kMinExecPause;
    for (std::uint32_t attempt = 1; !end_.has_come(); ++attempt) {
      input.variables["PARLEY_ATTEMPT"] = std::to_string(attempt);
      const auto how = run_program(words_, input, end_);
      if (!how) failure_ = how.error();
      if (!how || how->empty()) return how.ok();
      if (end_.has_come()) break;  // which may be why it failed, so nothing is skipped
      const std::string text = fmt::format("parley: {}: the command {} (attempt {} of {}); ",
                                           subject, *how, attempt, words_.attempts);
      if (attempt == words_.attempts) return give_up(text);
      print_note(text + "trying again in " + duration_text(pause));
      end_.sleep(pause);
      pause = std::min(pause * 2, kMaxExecPause);
    }
    return false;
  }

  bool give_up(const std::string& text) {
    print_note(text + (words_.skips ? "skipped"
                                    : "stopped before this event, which --on-failure skip skips"));
    ++skipped_;
    has_given_up_ = !words_.skips;
    return words_.skips;
  }

  bool save() {
    if (!is_unsaved()) return true;
    const Status status = save_position(line_, progress_);
    if (status) saved_ = progress_;
    if (!status && !failure_) failure_ = status.error();
    next_save_ = StreamClock::now() + kSaveInterval;
    return status.ok();
  }

  const CommandLine& line_;
  const StreamWords& words_;
  client::Watch watch_;
  StreamEnd end_{[this] { watch_.stop(); }};
  WatchProgress progress_, saved_;
  StreamClock::time_point next_save_;
  std::uint64_t handled_ = 0, skipped_ = 0;
  bool has_given_up_ = false;
  std::optional<Error> failure_;
};

std::optional<Error> print_messages(client::Subscription& subscription, const CommandLine& line,
                                    const StreamEnd& end) {
  std::optional<Error> failure;
  std::uint64_t count = 0;
  for (bool has_begun = false;; has_begun = true) {
    const auto page =
        next_page<client::MessagePage>(subscription, end, kPageWait, has_begun, failure);
    if (!page) return failure;
    if (!has_begun) print_note("subscribed");
    if (page->has_gap) {
      print_note("parley: warning: messages may have been lost");
      if (line.output == OutputForm::Json &&
          !print_to_stream(end, "{\"event\":\"gap\"}\n", failure))
        return failure;
    }
    for (const client::ChannelMessage& message : page->messages) {
      if (!print_to_stream(end, message_line(line.output, message), failure) ||
          ++count == line.stream.limit || end.has_come())
        return failure;
    }
  }
}

}  // namespace

ExitCode watch_keys(client::Client& client, const CommandLine& line) {
  const auto saved = line.stream.position_file.empty() ? WatchProgress{} : load_position(line);
  if (!saved) return fail(line, saved.error());
  return WatchRun(client, line, *saved).run();
}

ExitCode subscribe(client::Client& client, const CommandLine& line) {
  client::SubscribeOptions options{.keyspace = line.keyspace};
  (line.stream.has_patterns ? options.patterns : options.channels) = line.stream.channels;
  client::Subscription subscription(client, std::move(options));
  const StreamEnd end([&subscription] { subscription.stop(); });
  const auto failure = print_messages(subscription, line, end);
  return end.finish(line, failure ? failed(line, *failure) : kOk);
}

ExitCode publish(client::Client& client, const CommandLine& line) {
  const client::NumberResult result = client.publish(line.key, line.value, write_options(line));
  if (result.error) {
    const bool is_unknown = result.outcome == client::Outcome::Unknown;
    Error error = *result.error;
    error.message.insert(0, is_unknown ? "perhaps published: " : "not published: ");
    const ExitCode code = fail_read(line, error, result.connected,
                                    {{"outcome", is_unknown ? "unknown" : "not_written"}});
    return is_unknown ? kUnknown : code;
  }
  if (line.output == OutputForm::Json) {
    print_json({{"outcome", "ok"}, {"receivers", result.number}});
  } else {
    print_line("ok");
  }
  return kOk;
}

}  // namespace parley::cli
