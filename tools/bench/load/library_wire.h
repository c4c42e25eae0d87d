// Wires that pass their requests to the C++ client library, which then routes and retries them as
// it does for any program. Groups of writes and the change feed are offered only this way.
#pragma once

#include <functional>
#include <memory>
#include <vector>

#include "tools/bench/load/servers.h"

namespace parley::bench {

// All wires of one load share one client of these nodes.
std::function<std::unique_ptr<Wire>()> library_wires(const std::vector<Endpoint>& nodes,
                                                     const Work& work, bool memory_durability);

}  // namespace parley::bench
