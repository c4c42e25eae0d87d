// MachineSeat: which node of which machine a process is meant to be (layout/machines.h).
#pragma once

#include <cstdint>
#include <vector>

#include "base/address.h"

namespace parley::membership {

inline constexpr std::uint32_t kMaxSeats = 64;

struct MachineSeat {
  std::uint64_t machine = 0;  // ring::RingRecord::machine_id(); 0: it begins a machine
  std::uint32_t number = 1;
  bool operator==(const MachineSeat&) const = default;
};

// What whoever starts a node knows about the other nodes of its machine.
struct MachineStart {
  std::uint32_t nodes = 1;   // the first node waits for so many, so that they join in one change
  bool is_replaced = false;  // the first node has just replaced it, so --replace means all nodes
  std::vector<Endpoint> further_peers = {};  // seeds for a first node that has lost its data
};

}  // namespace parley::membership
