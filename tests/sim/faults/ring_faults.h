// RingFaults: nodes join, leave, are removed, or get other weights and racks, and some of these
// changes are aborted.
#pragma once

#include "tests/sim/faults/fault_family.h"
#include "tests/sim/faults/network_faults.h"

namespace parley::sim {

class RingFaults final : public FaultFamily {
 public:
  RingFaults(FaultContext& context, NodeSupervisor& supervisor, NetworkFaults& network)
      : FaultFamily(context, supervisor, {Fault::Leave, Fault::Shift, Fault::HandOver}),
        network_(network) {}

  void inject(Injection& injection, SimProcess& victim) override;
  void heal() override;
  void heal_node(SimProcess& node) override;

  // The nodes that are held back will join at random times, and machines will grow.
  void schedule_joins();

  // The following serve scripted changes (absences.h). The first two act on the whole machine.
  void take_away(SimProcess& node, Random& random);
  void bring_back(SimProcess& node, Random& random);
  // The node leaves. Before the other faults have begun, it is then held back.
  void leave_and_wait(SimProcess& node);
  // Lets up to `count` nodes join that are held back. Returns false if there is none.
  bool join_together(std::size_t count);

 private:
  void leave(Injection& injection, SimProcess& victim);
  void kill_and_remove(Injection& injection, SimProcess& victim);
  void shift(Injection& injection, SimProcess& victim);
  bool enable_racks(Injection& injection, SimProcess& asked);
  void abort_after(Duration delay, SimProcess& node);
  void abort_all_changes(Injection& injection);
  void grow(SimMachine& machine);

  NetworkFaults& network_;
};

}  // namespace parley::sim
