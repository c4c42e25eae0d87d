// Upgrades: under Fault::Upgrade, each machine begins as with --compatible-with, and is restarted
// with the newest release at a time of its own. Some machines try that release earlier, and go
// back. These times follow from the seed alone, so upgrades have no numbers as other faults do.
#pragma once

#include "tests/sim/faults/fault_context.h"
#include "tests/sim/faults/node_supervisor.h"

namespace parley::sim {

class Upgrades {
 public:
  Upgrades(FaultContext& context, NodeSupervisor& supervisor)
      : context_(context), supervisor_(supervisor) {}

  void schedule();
  // The cluster is being healed, so the node gets the newest release now if it lacks that.
  void finish(SimProcess& node);

 private:
  void install(SimProcess& node, membership::Release release);

  FaultContext& context_;
  NodeSupervisor& supervisor_;
};

}  // namespace parley::sim
