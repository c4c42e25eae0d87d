// AddressFaults: machines come back with their disks at other addresses.
#pragma once

#include <string>
#include <vector>

#include "tests/sim/faults/fault_family.h"

namespace parley::sim {

class AddressFaults final : public FaultFamily {
 public:
  AddressFaults(FaultContext& context, NodeSupervisor& supervisor)
      : FaultFamily(context, supervisor, {Fault::Move}) {}

  void inject(Injection& injection, SimProcess& victim) override;

  // Gives the machine of this wiped node addresses that nobody has had.
  void replace_machine(Injection& injection, SimProcess& victim);
  // After moves, the seeds of these members may not lead to each other any more. This gives them
  // other seeds where that is so, as their operator would have to.
  void connect_seeds(const std::vector<SimProcess*>& members);

 private:
  struct Relocation {
    std::vector<SimProcess*> nodes;
    bool swaps = false;  // Two nodes exchange their addresses.
    Random random;
  };

  void relocate(Relocation& relocation);
  std::string new_address();
  std::string draw_free_address(const SimProcess& node, Random& random);
  std::vector<Endpoint> draw_seeds(const SimProcess& node, Random& random) const;
  void set_seed(SimProcess& node, const SimProcess& seed);

  bool is_moving_ = false;
  std::vector<std::string> vacated_;  // Nodes have had these addresses, and none has them now.
  unsigned addresses_made_ = 0;
};

}  // namespace parley::sim
