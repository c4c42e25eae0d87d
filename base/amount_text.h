// Sizes and spans of time, rounded for people.
#pragma once

#include <cstdint>
#include <string>

namespace parley {

std::string bytes_text(std::uint64_t bytes);  // "61.2 MiB"
std::string span_text(std::int64_t millis);   // "a moment", "12 s", "1.5 h"

}  // namespace parley
