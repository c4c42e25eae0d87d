#include "api/redis/redis_times.h"

#include <algorithm>
#include <charconv>

#include "api/redis/redis_words.h"
#include "base/text.h"

namespace parley::api {
namespace {

enum class NotPositive : std::uint8_t { IsWrong, HasPassed };

// `unit` is an option or a command in capitals: P in front means milliseconds, and AT at the end
// means since 1970.
Result<Expiry> read_redis_time(const Bytes& command, std::string_view unit, const Bytes& text,
                               NotPositive not_positive, WallTime now) {
  std::int64_t number = 0;
  std::from_chars(text.data(), text.data() + text.size(), number);
  if (std::to_string(number) != text) return invalid("ERR value is not an integer or out of range");
  const bool is_relative = !unit.ends_with("AT");
  std::int64_t millis = 0, time = 0;
  if ((number <= 0 && not_positive == NotPositive::IsWrong) ||
      __builtin_mul_overflow(number, unit.starts_with('P') ? 1 : 1000, &millis) ||
      __builtin_add_overflow(millis, is_relative ? now.millis : 0, &time)) {
    return invalid("ERR invalid expire time in '" + lower_case(command) + "' command");
  }
  if (number <= 0) return Expiry::at({1});
  if (is_relative && millis <= to_millis(kMaxTtl))
    return Expiry::after(std::chrono::milliseconds(millis));
  return Expiry::at(std::min(WallTime{time}, kMaxExpiryTime));
}

}  // namespace

Result<Expiry> expiry_of_options(const std::vector<Bytes>& words, std::size_t first, WallTime now) {
  const bool is_set = capitals(words[0]) == "SET";
  std::string chosen;
  const Bytes* time = nullptr;
  for (std::size_t i = first; i < words.size(); ++i) {
    const std::string option = capitals(words[i].substr(0, 16));
    const bool has_time = option == "EX" || option == "PX" || option == "EXAT" || option == "PXAT";
    const bool is_whole = has_time ? i + 1 < words.size() : !is_set && option == "PERSIST";
    if (is_set && !has_time) {
      return invalid(
          "ERR syntax error written=no: SET takes a key, a value, and NX, XX, GET, EX, PX, EXAT, "
          "PXAT or KEEPTTL");
    }
    if (!is_whole || (!chosen.empty() && chosen != option)) return invalid("ERR syntax error");
    chosen = option;
    if (has_time) time = &words[++i];
  }
  if (time == nullptr) return Expiry::never();
  return read_redis_time(words[0], chosen, *time, NotPositive::IsWrong, now);
}

Result<Expiry> expiry_of_setex(const std::vector<Bytes>& words, WallTime now) {
  return read_redis_time(words[0], capitals(words[0]), words[2], NotPositive::IsWrong, now);
}

Result<Expiry> expiry_of_expire(const std::vector<Bytes>& words, WallTime now) {
  const std::string command = capitals(words[0]);
  return read_redis_time(command, command, words[2], NotPositive::HasPassed, now);
}

}  // namespace parley::api
