// Requests at the default levels, which show what a fault really costs.
#pragma once

#include "tests/sim/doctor/situation.h"

namespace parley::sim {

class Scene;

// Reads and writes through every node that serves, in every keyspace, and adds the outcome to
// `truth.services`. Of the keys whose owners the fault has struck alike, one stands for all.
void try_default_requests(Scene& scene, Situation& truth);

}  // namespace parley::sim
