// The ports of a machine with several nodes. The configured client port belongs to the machine, and
// any of its nodes may answer there. The port in a node's record leads to that node alone. Pure.
#pragma once

#include <cstdint>
#include <map>

#include "membership/view.h"

namespace parley::membership {

inline constexpr std::uint32_t kPortStep = 10, kFirstClientPortStep = 5;

// Both may be above 65535.
constexpr std::uint32_t own_peer_port(std::uint16_t configured, std::uint32_t seat) {
  return configured + (seat - 1) * kPortStep;
}
constexpr std::uint32_t own_client_port(std::uint16_t configured, std::uint32_t seat) {
  return seat == 1 ? configured + kFirstClientPortStep : own_peer_port(configured, seat);
}

// The configured client ports, by ring::RingRecord::machine_id(). Machines of one node have none.
std::map<std::uint64_t, std::uint16_t> machine_client_ports(const View& view);

}  // namespace parley::membership
