// DcFaults: a whole data centre is cut off, loses its power, gets wrong clocks, or is added or
// removed.
#pragma once

#include "tests/sim/faults/fault_family.h"

namespace parley::sim {

class DcFaults final : public FaultFamily {
 public:
  DcFaults(FaultContext& context, NodeSupervisor& supervisor)
      : FaultFamily(context, supervisor,
                    {Fault::DcCut, Fault::DcDown, Fault::DcSkew, Fault::DcChanges}) {}

  void inject(Injection& injection, SimProcess& victim) override;

 private:
  void cut_off(Injection& injection, std::size_t dc);
  void cut_power(Injection& injection, std::size_t dc);
  void skew_clocks(Injection& injection, std::size_t dc);
};

}  // namespace parley::sim
