// What other verbs know of keyspaces.
#pragma once

#include <cstdint>

#include "api/client.h"
#include "tools/cli/line/command_line.h"

namespace parley::cli {

// The largest that nodes accept.
inline constexpr std::uint32_t kMaxReplicationFactor = 7;

// Warns if the factors or homes that were `asked` for survive little.
void warn_of_replicas(client::Client& client, const client::KeyspaceSettings& asked,
                      const client::KeyspaceInfo& keyspace);
// Warns if a default level is a number that needs more nodes than there are, or all replicas.
void warn_of_default_levels(client::Client& client, const client::KeyspaceInfo& keyspace);

// Reads what was typed for --rf and --home.
UsageError check_placement(const std::vector<std::string>& factors,
                           const std::vector<std::string>& homes,
                           client::KeyspaceSettings& settings);

}  // namespace parley::cli
