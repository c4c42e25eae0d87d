// Says in plain words what is wrong with a line that the TOML parser has refused. Pure.
#pragma once

#include <string>
#include <string_view>

namespace parley::daemon {

// Empty: nothing is known beyond the parser's words. It repeats no value, which may be a secret.
std::string toml_advice(std::string_view line, std::string_view parser_says, bool in_list);

// Whether these lines leave a list open, so that the next line is `in_list`.
bool ends_in_list(std::string_view text);

}  // namespace parley::daemon
