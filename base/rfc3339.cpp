#include "base/rfc3339.h"

#include <cstdint>
#include <ctime>

namespace parley {
namespace {

// Takes a fraction of a second, such as ".25", off the front.
std::int64_t take_fraction_in_millis(const char*& text) {
  if (*text != '.') return 0;
  std::int64_t millis = 0, unit = 100;
  for (++text; *text >= '0' && *text <= '9'; ++text, unit /= 10) millis += (*text - '0') * unit;
  return millis;
}

}  // namespace

std::optional<WallTime> parse_rfc3339(std::string text) {
  constexpr std::size_t kDateLength = 10;
  if (text.size() <= kDateLength || text[4] != '-') return std::nullopt;
  if (text[kDateLength] == 'T' || text[kDateLength] == 't') text[kDateLength] = ' ';
  if (text.back() == 'z') text.back() = 'Z';
  std::tm time{}, zone{};
  const char* rest = strptime(text.c_str(), "%Y-%m-%d %H:%M:%S", &time);
  if (rest == nullptr) return std::nullopt;
  const std::int64_t millis = take_fraction_in_millis(rest);
  if (strptime(rest, "%z", &zone) != text.c_str() + text.size()) return std::nullopt;
  const int day = time.tm_mday;
  const std::int64_t seconds = timegm(&time) - zone.tm_gmtoff;
  if (time.tm_mday != day) return std::nullopt;  // such as February 30
  return WallTime{seconds * 1000 + millis};
}

}  // namespace parley
