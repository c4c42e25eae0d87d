// What a node's metrics say.
#pragma once

#include <string>
#include <vector>

#include "base/metric.h"
#include "node/node_config.h"
#include "storage/store.h"

namespace parley::sim {

// One line for each queue, table or memory of the node that is past its configured bound.
std::vector<std::string> past_bounds(const MetricRegistry& registry, const node::NodeConfig& config,
                                     std::size_t nodes);

// One line for each that should be empty when nobody asks anything and all is repaired.
// `rot`: hints may have rotted, and are left in place (docs/internals/repair.md).
// `excused`: further hints that may stay.
std::vector<std::string> not_at_rest(const MetricRegistry& registry, bool rot = false,
                                     const storage::HintTotals& excused = {});

}  // namespace parley::sim
