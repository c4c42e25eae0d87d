// When a value expires, as a client says it. docs/use/expiry.md tells what is promised.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/result.h"
#include "base/units.h"

namespace parley {

// A longer TTL is most likely a point in time, or has the wrong unit.
inline constexpr std::chrono::days kMaxTtl{3650};
// The end of the year 9999, which is the last time that RFC 3339 can write.
inline constexpr WallTime kMaxExpiryTime{253'402'300'799'999};

struct Expiry {
  enum class Kind : std::uint8_t { Never = 0, After = 1, At = 2 };

  static constexpr Expiry never() { return {}; }
  // By the cluster's clock, counted from when a replica takes the write.
  static constexpr Expiry after(std::chrono::milliseconds ttl) {
    return {Kind::After, ttl.count()};
  }
  // A time in the past is allowed: the value is gone at once.
  static constexpr Expiry at(WallTime time) { return {Kind::At, time.millis}; }
  // For writing back a value that was read, where the time 0 means never.
  static constexpr Expiry as_read(WallTime time) { return time.millis == 0 ? never() : at(time); }

  bool is_never() const { return kind == Kind::Never; }
  bool operator==(const Expiry&) const = default;

  Kind kind = Kind::Never;
  std::int64_t millis = 0;
};

// All errors are InvalidArgument, with one line that says what is wrong.
Status check_expiry(const Expiry& expiry);
// A duration such as "30m", or "never".
Result<Expiry> parse_ttl(std::string_view text);
// RFC 3339, such as "2030-01-31T12:00:00Z". Bare numbers are refused, since a wrong guess of their
// unit would make the value vanish.
Result<Expiry> parse_expiry_time(std::string_view text);
// "2030-01-31T12:00:00.000Z"
std::string rfc3339_text(WallTime time);

}  // namespace parley
