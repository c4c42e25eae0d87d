// How many nodes a machine runs, and what each of them makes of the one configuration.
#pragma once

#include <cstdint>
#include <string>

#include "tools/daemon/daemon_config.h"
#include "tools/daemon/machine/node_report.h"

namespace parley::daemon {

// The lower of the cores that this process may run on, and the limit of its cgroup (v1 or v2) and
// those above it. `root` is the folder that has /proc and /sys.
double usable_cores(const std::string& root = "");
// The meaning of `--nodes auto`.
NodeNumber fitting_nodes(double cores, std::uint64_t memory);

// InvalidArgument: the ports or the name do not do for the nodes up to this number.
Status check_nodes(const DaemonConfig& config, NodeNumber last);
// Turns the machine's configuration into that of one node.
Status take_seat(DaemonConfig& config, const membership::MachineSeat& seat);
// The message of an error that ends one node. It names the node, and limits advice to empty a
// damaged data directory to that node's part, since the other nodes have their data there too.
std::string explain_at_seat(const Error& error, const std::string& data_dir, NodeNumber number);

}  // namespace parley::daemon
