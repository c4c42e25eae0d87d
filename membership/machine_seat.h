// MachineSeat: which node of which machine a process is meant to be (layout/machines.h).
#pragma once

#include <cstdint>

namespace parley::membership {

struct MachineSeat {
  std::uint64_t machine = 0;  // ring::RingRecord::machine_id(); 0: it begins a machine
  std::uint32_t number = 1;
  bool operator==(const MachineSeat&) const = default;
};

}  // namespace parley::membership
