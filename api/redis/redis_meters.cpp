#include "api/redis/redis_meters.h"

#include <algorithm>

#include "api/redis/redis_words.h"
#include "base/text.h"

namespace parley::api {
namespace {

// The first word of the error. A script can choose any, so those that are not ours share one label.
std::string reason_of(std::string_view command, ByteView line) {
  constexpr std::string_view kOurs[] = {
      "CLOCKSKEW", "CONFLICT",    "CROSSSLOT", "DISKFULL",    "ERR",          "INVALIDARGUMENT",
      "NOAUTH",    "NOPERM",      "NOSCRIPT",  "NOTREADY",    "NOTSUPPORTED", "OVERLOADED",
      "TOOLARGE",  "UNAVAILABLE", "UNKNOWN",   "UNSUPPORTED", "WRONGTYPE"};
  const std::string_view word = line.substr(0, line.find_first_of(" :"));
  const bool is_ours = !command.starts_with("EVAL") || std::ranges::count(kOurs, word) > 0;
  return std::string(is_ours ? word : "other");
}

// An unknown command is named only if it looks like one of a module, such as JSON.GET. A client
// that has lost its place in the protocol sends keys and values there.
bool names_a_command(std::string_view line) {
  constexpr std::string_view kLead = "ERR unknown command '";
  constexpr std::size_t kMaxNameBytes = 20;
  return line.starts_with(kLead) && line.size() <= kLead.size() + kMaxNameBytes + 1 &&
         line.find_first_not_of("ABCDEFGHIJKLMNOPQRSTUVWXYZ.", kLead.size()) == line.size() - 1;
}

// An error may quote arguments and stored values, and a script can imitate any error. So the log
// gets only the reason, unless the whole line is known to be the node's own.
bool may_log_whole(const std::string& command, std::string_view reason, std::string_view line) {
  constexpr std::string_view kQuoteNothing[] = {
      "CLOCKSKEW", "CONFLICT",   "CROSSSLOT", "DISKFULL",    "NOAUTH",    "NOPERM",
      "NOTREADY",  "OVERLOADED", "TOOLARGE",  "UNAVAILABLE", "WRONGPASS", "WRONGTYPE"};
  if (command.starts_with("EVAL")) return false;
  return std::ranges::count(kQuoteNothing, reason) > 0 || line == not_served(command).why ||
         line == wrong_arguments(command) || (command == kUnknownCommand && names_a_command(line));
}

}  // namespace

RedisMeters::RedisMeters(MetricRegistry& metrics, const Logger& log)
    : log_(log),
      commands_(metrics, "redis_commands_total", "Commands begun on the Redis port."),
      errors_(metrics, "redis_errors_total", "Commands on the Redis port answered by an error."),
      command_errors_(metrics, "redis_command_errors_total",
                      "Errors on the Redis port, by command and the first word of the error.",
                      {"command", "reason"}) {}

void RedisMeters::note_error(std::string_view command, ByteView answer, const std::string& from,
                             Instant now) {
  constexpr Duration kLogPause = 10min;
  constexpr std::size_t kMaxLoggedBytes = 200, kMaxOwnPauses = 256;
  const ByteView line = trimmed(answer.substr(1, kMaxLoggedBytes));
  const std::vector<std::string> labels = {std::string(command), reason_of(command, line)};
  errors_.add();
  command_errors_.with(labels).add();
  // Unknown commands share their labels, but one must not hide the others from the log.
  const std::vector<std::string> own = {
      may_log_whole(labels[0], labels[1], line) ? std::string(line) : labels[1]};
  const bool by_answer =
      command == kUnknownCommand && (pauses_.size() < kMaxOwnPauses || pauses_.contains(own));
  const auto& key = by_answer ? own : labels;
  if (const auto times = pauses_.try_emplace(key, kLogPause).first->second.count(now)) {
    log_.warn("redis.command_error",
              {{"command", command}, {"answer", own.front()}, {"from", from}, {"times", *times}});
  }
}

}  // namespace parley::api
