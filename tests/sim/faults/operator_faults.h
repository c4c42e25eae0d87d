// OperatorFaults: an operator runs `parley fault`, changes keyspaces, or points another cluster at
// this one. The nodes carry these out with the code of production.
#pragma once

#include "tests/sim/faults/fault_family.h"

namespace parley::sim {

class OperatorFaults final : public FaultFamily {
 public:
  OperatorFaults(FaultContext& context, NodeSupervisor& supervisor)
      : FaultFamily(context, supervisor,
                    {Fault::Operator, Fault::Factor, Fault::Keyspaces, Fault::Stranger}) {}

  void inject(Injection& injection, SimProcess& victim) override;
  void heal_node(SimProcess& node) override;

 private:
  void run_fault_command(Injection& injection, SimProcess& node);
};

}  // namespace parley::sim
