// The copies that keys really have, which is at most one on each machine, and the levels that fail
// for lack of them. Pure.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "api/schema/admin_rows.h"

namespace parley::cli {

// The factors, homes and default levels after the change under way.
client::KeyspaceSettings final_placement(const client::KeyspaceInfo& keyspace);

// By centre. A cluster without centres has one without a name.
std::vector<client::DcFactor> real_copies(const client::ClusterStatus& status,
                                          const client::KeyspaceSettings& keyspace);

// These tell where keys have fewer copies than their factor, or too few to outlast a failure.
std::vector<std::string> copy_warnings(const client::ClusterStatus& status,
                                       const client::KeyspaceSettings& keyspace);
// These tell where a default level that is local or a number fails, or needs all replicas.
std::vector<std::string> default_level_warnings(const client::ClusterStatus& status,
                                                const client::KeyspaceSettings& keyspace);
// Both kinds, each once, as in "in 'carts', 'default': ...".
std::vector<std::string> placement_warnings(
    const client::ClusterStatus& status,
    const std::map<std::string, client::KeyspaceSettings>& keyspaces);

// The copies of each keyspace in each of its centres after a change of the ring. Empty without
// centres.
using CopiesByDc = std::map<std::string, std::vector<client::DcFactor>>;
CopiesByDc copies_after(const client::RingPlan& plan, client::ClusterStatus status,
                        const std::vector<client::KeyspaceInfo>& keyspaces);

}  // namespace parley::cli
