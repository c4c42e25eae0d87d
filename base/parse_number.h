#pragma once

#include <charconv>
#include <optional>
#include <string_view>

namespace parley {

// The whole text as std::from_chars reads it, so without blanks or '+'. An integer may be given a
// base. nullopt: it is no number, or does not fit the type.
template <typename Number>
std::optional<Number> parse_number(std::string_view text, auto... base) {
  Number number{};
  const char* const end = text.data() + text.size();
  const auto parsed = std::from_chars(text.data(), end, number, base...);
  if (parsed.ec != std::errc{} || parsed.ptr != end) return std::nullopt;
  return number;
}

}  // namespace parley
