// Times as people and programs write them.
#pragma once

#include <optional>
#include <string>

#include "base/units.h"

namespace parley {

// A date, a time and a zone, as in "2030-01-31T12:00:00Z" or "2030-01-31 13:00:00.5+0100". Digits
// behind the milliseconds are dropped.
std::optional<WallTime> parse_rfc3339(std::string text);

}  // namespace parley
