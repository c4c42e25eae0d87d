// The facts for a diagnosis, as far as the command line can gather them itself.
#pragma once

#include "api/client.h"
#include "api/doctor/facts.h"
#include "tools/cli/line/command_line.h"

namespace parley::cli {

api::doctor::Facts facts_of_status(client::ClusterStatus status);
// The node's account of itself, the status, the change, the hints and the keyspaces.
Result<api::doctor::Facts> facts_by_single_calls(client::Client& client);
// The ring stays null if it has changed since the status.
Status add_ring(client::Client& client, api::doctor::Facts& facts);
// For a node that is older than Admin.doctor. It is asked by the calls that it has.
Result<api::doctor::Facts> facts_of_older_node(client::Client& client, const CommandLine& line);

}  // namespace parley::cli
