// Whom a command waits for, where an error tells only how many replicas are missing.
#pragma once

#include <string>

#include "tools/cli/line/command_line.h"

namespace parley::cli {

// A line's end, such as "; 10.0.0.3 is down". It is empty if all members serve, or if no node tells
// within a second, as to a user who may not see the status.
std::string absent_members_text(const CommandLine& line);
// The message of the error, with that end if members may be its cause.
std::string cause_of_wait(const CommandLine& line, const Error& error);

}  // namespace parley::cli
