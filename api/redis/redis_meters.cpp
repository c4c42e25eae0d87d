#include "api/redis/redis_meters.h"

#include <algorithm>

#include "api/auth/audit_log.h"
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
  const std::vector<std::string> own = {std::string(line)};
  const bool by_answer =
      command == kUnknownCommand && (pauses_.size() < kMaxOwnPauses || pauses_.contains(own));
  const auto& key = by_answer ? own : labels;
  if (const auto times = pauses_.try_emplace(key, kLogPause).first->second.count(now)) {
    log_.warn("redis.command_error", {{"command", command},
                                      {"answer", auth::redacted(line)},
                                      {"from", from},
                                      {"times", *times}});
  }
}

}  // namespace parley::api
