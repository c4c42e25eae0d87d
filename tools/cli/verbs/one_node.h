#pragma once

#include <memory>
#include <string>

#include "api/client.h"
#include "tools/cli/line/command_line.h"

namespace parley::cli {

// The endpoints, the timeout and the login of the line. Only these nodes are asked.
client::ClientOptions client_options(const CommandLine& line);
// The same for a caller that adds endpoints out of `status`. From here these may lead to another
// cluster, and then count as unreachable.
client::ClientOptions client_options(const CommandLine& line, const client::ClusterStatus& status);

// A client that asks this node alone, and waits a second for it at most: of many nodes that do not
// answer, none gets the whole time.
Result<std::unique_ptr<client::Client>> client_of_one(const CommandLine& line,
                                                      const std::string& endpoint);
// The same for a member that a status lists. It fails unless that very node answers.
Result<std::unique_ptr<client::Client>> client_of_member(const CommandLine& line,
                                                         const std::string& endpoint,
                                                         const std::string& node);
// The same for all endpoints of the line, for a question beside the work of a verb.
Result<std::unique_ptr<client::Client>> quick_client(const CommandLine& line);

}  // namespace parley::cli
