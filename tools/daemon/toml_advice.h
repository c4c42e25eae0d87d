// Says in plain words what is wrong with a line that the TOML parser has refused. Pure.
#pragma once

#include <string>
#include <string_view>

namespace parley::daemon {

// Empty: nothing is known beyond the parser's words. It repeats no value, which may be a secret.
std::string toml_advice(std::string_view line, std::string_view parser_says);

}  // namespace parley::daemon
