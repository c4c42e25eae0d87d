// Events and messages as lines of output, and events as the input of a program. Pure.
#pragma once

#include <string>
#include <vector>

#include "tools/cli/stream/program_run.h"

namespace parley::cli {

// "put", "delete", "reset" or "synced".
std::string name_of_event(const client::FeedEvent& event);
// Both with their line ends.
std::string event_line(OutputForm form, const client::FeedEvent& event);
std::string message_line(OutputForm form, const client::ChannelMessage& message);
// One for each run of the program.
std::vector<ProgramInput> event_inputs(const CommandLine& line, const client::FeedEvent& event);
// The context does not fit into a variable, so PARLEY_CONTEXT is empty.
bool is_context_too_long(const client::FeedEvent& event);

}  // namespace parley::cli
