// The verbs under `keyspace`, and `redis-compat`.
#pragma once

#include "tools/cli/verbs/verbs.h"

namespace parley::cli {

ExitCode keyspace_list(client::Client& client, const CommandLine& line);
ExitCode keyspace_create(client::Client& client, const CommandLine& line);
ExitCode keyspace_alter(client::Client& client, const CommandLine& line);
ExitCode keyspace_truncate(client::Client& client, const CommandLine& line);
ExitCode keyspace_drop(client::Client& client, const CommandLine& line);
ExitCode keyspace_undrop(client::Client& client, const CommandLine& line);
ExitCode keyspace_erase(client::Client& client, const CommandLine& line);
ExitCode redis_compat(client::Client& client, const CommandLine& line);

}  // namespace parley::cli
