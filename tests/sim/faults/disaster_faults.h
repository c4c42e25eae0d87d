// DisasterFaults: a data centre, or at least half of the machines, are destroyed with their disks.
// The others are told to go on without them, and then the machines join anew.
#pragma once

#include <string>
#include <vector>

#include "tests/sim/faults/fault_family.h"

namespace parley::sim {

class DisasterFaults final : public FaultFamily {
 public:
  DisasterFaults(FaultContext& context, NodeSupervisor& supervisor)
      : FaultFamily(context, supervisor, {Fault::Recover, Fault::DcLoss}) {}

  void inject(Injection& injection, SimProcess& victim) override;

  // Does the operator's next step after a disaster, if there was one. Call it now and then.
  void recover();

 private:
  void destroy_majority(Injection& injection);
  void destroy_dc(Injection& injection, std::size_t dc);
  std::vector<std::string> destroyed_members_known_to(const SimProcess& node) const;

  Instant next_attempt_{};
  std::uint64_t attempts_ = 0;
};

}  // namespace parley::sim
