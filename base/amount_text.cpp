#include "base/amount_text.h"

#include <fmt/format.h>

#include <array>

namespace parley {

std::string bytes_text(std::uint64_t bytes) {
  static constexpr std::array<const char*, 5> kByteUnits = {"B", "KiB", "MiB", "GiB", "TiB"};
  auto size = static_cast<double>(bytes);
  std::size_t unit = 0;
  while (size >= 1024 && unit + 1 < kByteUnits.size()) {
    size /= 1024;
    ++unit;
  }
  return unit == 0 ? fmt::format("{} B", bytes) : fmt::format("{:.1f} {}", size, kByteUnits[unit]);
}

std::string span_text(std::int64_t millis) {
  const std::int64_t seconds = millis / 1000;
  if (seconds < 2) return "a moment";
  if (seconds < 120) return fmt::format("{} s", seconds);
  if (seconds < 7200) return fmt::format("{} min", seconds / 60);
  return fmt::format("{:.1f} h", static_cast<double>(seconds) / 3600);
}

}  // namespace parley
