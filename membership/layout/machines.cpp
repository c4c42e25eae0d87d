#include "membership/layout/machines.h"

#include <algorithm>
#include <set>

#include "base/codec.h"
#include "base/items.h"
#include "membership/layout/distribution.h"

namespace parley::membership {
namespace {

constexpr std::uint8_t kSeatItem = 5;

}  // namespace

MachineSeat seat_of(const NodeRecord& record) {
  ByteReader in(find_item(record.items, kSeatItem));
  const MachineSeat seat{in.number<std::uint64_t>(), in.number<std::uint32_t>()};
  return in.ok() ? seat : MachineSeat{};
}

// The version falls for the same reason as in with_name().
NodeRecord with_seat(NodeRecord record, const MachineSeat& seat) {
  if (seat.machine == 0 || seat.machine == ring::machine_begun_by(record.node)) return record;
  ByteWriter item;
  item.number(seat.machine);
  item.number(seat.number);
  record.items = with_item(record.items, kSeatItem, item.bytes());
  record.version = record.version >> NodeRecord::kFeaturesAt << NodeRecord::kFeaturesAt;
  return record;
}

const LayoutMember* find_seated(const Layout& layout, const MachineSeat& seat) {
  if (seat.machine == 0) return nullptr;
  for (const LayoutMember& member : layout.members) {
    const ring::RingRecord& ring = member.record.ring;
    if (!ring.has_left() && ring.machine_id() == seat.machine &&
        seat_of(member.record).number == seat.number)
      return &member;
  }
  return nullptr;
}

const LayoutMember* first_beside(const Layout& layout, const NodeRecord& record) {
  return find_seated(layout, {seat_of(record).machine});
}

std::vector<NodeId> with_further_nodes(const Layout& layout, std::vector<NodeId> nodes) {
  std::set<std::uint64_t> machines;
  for (const NodeId& node : nodes) machines.insert(ring::machine_begun_by(node));
  for (const LayoutMember& member : layout.members) {
    const ring::RingRecord& ring = member.record.ring;
    if (machines.contains(ring.machine) && !ring.has_left() &&
        std::ranges::count(nodes, ring.node) == 0)
      nodes.push_back(ring.node);
  }
  return nodes;
}

Result<ring::DcId> dc_of_applicant(const Layout& layout, const NodeRecord& record) {
  const MachineSeat seat = seat_of(record);
  if (seat.machine == 0) return dc_of_joiner(layout, record.dc);
  const LayoutMember* first = first_beside(layout, record);
  if (first == nullptr || first->record.ring.goes()) {
    return Error{ErrorCode::Refused,
                 "the machine of this data directory is no member, or is leaving: to join again, "
                 "start with an empty --data-dir"};
  }
  if (find_seated(layout, seat) == nullptr) return first->record.ring.dc;
  return Error{ErrorCode::Refused,
               "its machine has a node " + std::to_string(seat.number) + " already"};
}

}  // namespace parley::membership
