// In which data centres a restore places a keyspace. Pure.
#pragma once

#include <string>
#include <vector>

#include "api/client.h"

namespace parley::cli::backup {

// Orders factors and homes by name, since each cluster lists its centres in its own order.
client::KeyspaceSettings with_sorted_dcs(client::KeyspaceSettings settings);

struct TargetDcs {
  std::vector<std::string> usable = {};   // the centres with nodes; empty: the cluster has none
  client::KeyspaceSettings present = {};  // of the keyspace if it exists, or else of `default`
  bool exists = false;
};

// The saved settings with the factors and homes that suit the cluster (docs/operate/backup.md).
// `asked` has those of --rf and --home. InvalidArgument: these name a centre that cannot be used.
Result<client::KeyspaceSettings> place_keyspace(client::KeyspaceSettings saved,
                                                const client::KeyspaceSettings& asked,
                                                const TargetDcs& target);

// Adds a factor of 0 for each centre that only `present` has, as `keyspace alter` demands.
std::vector<client::DcFactor> with_dropped_dcs(std::vector<client::DcFactor> factors,
                                               const std::vector<client::DcFactor>& present);

// The highest level that is a number and holds in every centre.
std::uint32_t min_factor(const client::KeyspaceSettings& settings);
// Lowers the default levels that are numbers above `factor`.
void cap_levels(client::KeyspaceSettings& settings, std::uint32_t factor);

}  // namespace parley::cli::backup
