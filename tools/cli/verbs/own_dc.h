// The data centre in which a verb works, for verbs that choose nodes themselves.
#pragma once

#include <string>
#include <vector>

#include "api/client.h"
#include "tools/cli/line/command_line.h"

namespace parley::cli {

// InvalidArgument, which names the centres, unless the cluster has this one.
Status check_dc_exists(const client::ClusterStatus& status, const std::string& dc);

// That of --dc, or else that of the node which answers. Empty in a cluster without centres.
Result<std::string> own_dc(client::Client& client, const CommandLine& line,
                           const client::ClusterStatus& status);

// The client ports of the centre's machines, with those that are up first.
std::vector<std::string> endpoints_in_dc(const client::ClusterStatus& status,
                                         const std::string& dc);

// The warning for whoever reads a whole keyspace while a centre with replicas of it is cut off or
// down. Empty if there is no such centre.
std::string unreachable_dcs_note(const client::ClusterStatus& status,
                                 const client::KeyspaceInfo& keyspace);

}  // namespace parley::cli
