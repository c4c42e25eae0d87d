// Keys that clients have chosen, as they are shown in reports for operators.
#pragma once

#include <string>
#include <string_view>

namespace parley {

// The key itself, or hexadecimal behind 0x if it could control a terminal, turn the direction of
// the text around it, or pass for a command between backticks.
std::string printable_key(std::string_view key);

}  // namespace parley
