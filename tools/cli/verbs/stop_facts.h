// What `parley can-stop` finds out by itself if the node asked has no report of some members. They
// may be down, or cut off from that node.
#pragma once

#include "api/doctor/can_stop.h"
#include "tools/cli/line/command_line.h"

namespace parley::cli {

// `reports` are those that the node has. The other members are asked at their client ports.
Result<api::doctor::StopFacts> gather_stop_facts(client::Client& client, const CommandLine& line,
                                                 std::vector<client::LinkReport> reports);

}  // namespace parley::cli
