// The metrics of a machine's nodes as one page for Prometheus. Pure.
#pragma once

#include <map>
#include <string>

#include "tools/daemon/machine/node_report.h"

namespace parley::daemon {

// Each sample gets the label `process` with its node's number, and each family stays in one piece.
std::string merge_metrics(const std::map<NodeNumber, std::string>& pages);

}  // namespace parley::daemon
