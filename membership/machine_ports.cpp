#include "membership/machine_ports.h"

#include "membership/layout/machines.h"

namespace parley::membership {

std::map<std::uint64_t, std::uint16_t> machine_client_ports(const View& view) {
  std::map<std::uint64_t, std::uint16_t> ports;
  for (const Member& member : view.members) {
    const NodeRecord& record = member.record;
    if (record.ring.machine == 0) continue;
    const LayoutMember* seated = view.layout->find(record.node);
    if (seated == nullptr) continue;
    const std::uint32_t above = own_client_port(0, seat_of(seated->record).number);
    if (record.client_port > above)
      ports.emplace(record.ring.machine, static_cast<std::uint16_t>(record.client_port - above));
  }
  return ports;
}

}  // namespace parley::membership
