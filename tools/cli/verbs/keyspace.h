// What other verbs know of keyspaces.
#pragma once

#include <cstdint>

#include "api/client.h"
#include "tools/cli/line/command_line.h"

namespace parley::cli {

// The largest that nodes accept.
inline constexpr std::uint32_t kMaxReplicationFactor = 7;

// Warns of default levels that fail, and for new factors or homes also of missing copies.
void warn_of_placement(client::Client& client, const client::KeyspaceInfo& keyspace,
                       bool is_newly_placed);
// The warning that takes their place if the status fails.
std::string unknown_copies_text(const Error& why);

// Reads what was typed for --rf and --home.
UsageError check_placement(const std::vector<std::string>& factors,
                           const std::vector<std::string>& homes,
                           client::KeyspaceSettings& settings);

}  // namespace parley::cli
