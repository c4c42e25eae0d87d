// ClockFaults: clocks jump, drift or stand still.
#pragma once

#include "tests/sim/faults/fault_family.h"
#include "tests/sim/faults/network_faults.h"

namespace parley::sim {

class ClockFaults final : public FaultFamily {
 public:
  ClockFaults(FaultContext& context, NodeSupervisor& supervisor, NetworkFaults& network)
      : FaultFamily(context, supervisor,
                    {Fault::Skew, Fault::Drift, Fault::Freeze, Fault::ClockFix, Fault::ClockBack}),
        network_(network) {}

  void inject(Injection& injection, SimProcess& victim) override;
  void heal_node(SimProcess& node) override;

 private:
  void skew_or_drift(Injection& injection, SimProcess& victim);
  SimProcess& draw_node_with_bad_clock(Injection& injection) const;
  void freeze_machine(Injection& injection);
  void fix_clocks_behind_cut(Injection& injection);
  void set_all_ahead(Injection& injection);
  void set_all_back(Instant deadline);

  NetworkFaults& network_;
  bool were_all_ahead_ = false;
};

}  // namespace parley::sim
