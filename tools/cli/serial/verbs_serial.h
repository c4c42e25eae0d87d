// The verbs that run commands on a key.
#pragma once

#include "api/client.h"
#include "tools/cli/line/command_line.h"
#include "tools/cli/print/exit_code.h"

namespace parley::cli {

// put or del with a condition.
ExitCode write_if(client::Client& client, const CommandLine& line);
ExitCode increment(client::Client& client, const CommandLine& line);
ExitCode print_ids(client::Client& client, const CommandLine& line);
// Also for counter and crdt-set.
ExitCode apply_commands(client::Client& client, const CommandLine& line);
// Whether the line is one of these four, and may write.
bool is_serial_write(const CommandLine& line);

// `parley lock`. It forks, so the process must not have started a thread.
int run_locked(const CommandLine& line);

}  // namespace parley::cli
