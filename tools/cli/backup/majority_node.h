// Finds the nodes from which a backup or restore takes the list of keyspaces. A node that is or was
// cut off lists outdated ones, while the scans succeed through other nodes.
#pragma once

#include <string>

#include "tools/cli/transfer/patience.h"

namespace parley::cli::backup {

// Of the node that gave the status.
bool reaches_majority(const client::ClusterStatus& status);

// Asks a majority of the machines, and returns the endpoint of the one with the newest layout among
// those that reach a majority. Empty: none is better than the node that gave `status`. With `dc`,
// it asks only the members of that centre.
std::string better_endpoint(const client::ClusterStatus& status, const CommandLine& line,
                            const Patience& patience, const std::string& dc);

// A client that sends even the calls for operators only to nodes of this centre.
Result<std::unique_ptr<client::Client>> client_of_dc(const client::ClusterStatus& status,
                                                     const CommandLine& line,
                                                     const std::string& dc);

// A client for short questions that turns to the other members if the named nodes fail.
Result<std::unique_ptr<client::Client>> client_of_any(client::Client& client,
                                                      const CommandLine& line);

}  // namespace parley::cli::backup
