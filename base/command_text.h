// Commands that a message offers, written so that they can be pasted into a shell.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace parley {

// The text as one word of a shell, in quotes if it needs them. The result has no backtick and no
// control character.
std::string shell_quoted(std::string_view text);

// "`parley VERB ARGUMENTS OPTIONS`", with the backticks. An option and its value are two entries.
// If an argument begins with '-', as a keyspace named --yes does, the arguments go last, after
// "--".
std::string command_text(std::string_view verb, const std::vector<std::string>& arguments,
                         const std::vector<std::string>& options = {});

}  // namespace parley
