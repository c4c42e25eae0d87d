// The options of a run's nodes: each seed turns some of them, within their declared bounds. An
// option is turned for all nodes alike, or for each of them by itself, as no cluster is changed at
// one stroke.
#pragma once

#include <functional>
#include <string>

#include "base/random.h"
#include "node/node_config.h"
#include "tests/sim/run/run.h"

namespace parley::sim {

// A generator for one concern of the run; the same one gives the same draws again.
using Draw = std::function<Random(const std::string& concern)>;

// `address`: of the node.
void draw_options(node::NodeConfig& config, const std::string& address, Mode mode,
                  const Draw& draw);

// Mostly so small that a few records make several blocks, segments and steps.
storage::RunSizes draw_run_sizes(Random random);

// The limits of keys, values and messages are the defaults again.
void restore_size_limits(node::NodeConfig& config);

// On: tombstones and expired values go as soon as they may. Off: no purge is ever due.
void turn_purges(node::NodeConfig& config, bool on);

}  // namespace parley::sim
