#include "membership/layout/machines.h"

#include <algorithm>
#include <set>

#include "base/codec.h"
#include "base/items.h"
#include "membership/layout/distribution.h"
#include "membership/node_address.h"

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

bool is_further_node_of(const NodeId& first, const NodeRecord& record) {
  const MachineSeat seat = seat_of(record);
  return seat.machine == ring::machine_begun_by(first) && seat.number > 1 &&
         seat.number <= kMaxSeats;
}

bool on_own_machine(const View& view, const NodeId& node) {
  const auto machine_of = [&view](const NodeId& one) {
    const Member* member = view.find(one);
    const std::uint64_t machine = member != nullptr ? member->record.ring.machine : 0;
    return machine != 0 ? machine : ring::machine_begun_by(one);
  };
  return machine_of(node) == machine_of(view.self);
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

std::vector<std::uint32_t> further_seats(const Layout& layout, const NodeId& first) {
  std::vector<std::uint32_t> seats;
  for (const LayoutMember& member : layout.members) {
    const NodeRecord& record = member.record;
    if (is_further_node_of(first, record) && !record.ring.has_left() && !record.ring.is_removed())
      seats.push_back(seat_of(record).number);
  }
  return seats;
}

std::string command_arguments(const View& view, const std::vector<NodeId>& nodes) {
  std::set<std::uint64_t> machines;
  for (const NodeId& node : nodes) machines.insert(ring::machine_begun_by(node));
  std::string text;
  for (const NodeId& node : nodes) {
    const Member* member = view.find(node);
    if (member != nullptr && machines.contains(member->record.ring.machine)) continue;
    text += " " + (member != nullptr ? node_address(member->record) : to_text(node));
  }
  return text;
}

// A machine enters another rack node after node, and no ring on the way has it in two racks.
std::vector<ring::Stand> plan_stands(std::vector<ring::RingRecord> records,
                                     const std::vector<NodeId>& nodes,
                                     const ring::ShiftWish& wish) {
  const auto record_of = [&records](const NodeId& node) -> ring::RingRecord& {
    return *std::ranges::find(records, node, &ring::RingRecord::node);
  };
  if (nodes.size() > 1 && !wish.rack.empty() && wish.rack != record_of(nodes.front()).rack) {
    for (const NodeId& node : nodes) record_of(node).status = ring::RingStatus::Left;
  }
  std::vector<ring::Stand> stands;
  for (const NodeId& node : nodes) {
    ring::RingRecord& record = record_of(node);
    stands.push_back(ring::plan_shift(records, record, wish));
    record.status = ring::RingStatus::Normal;
    record.rack = stands.back().rack;
    record.slots = stands.back().slots;
  }
  return stands;
}

Status check_own_rack(const NodeRecord& record, const std::string& rack) {
  if (record.ring.machine == 0 || rack.empty() || rack == record.ring.rack) return Done{};
  return rack_of_further_node(record);
}

Error rack_of_further_node(const NodeRecord& record) {
  return {ErrorCode::Refused,
          "all nodes of a machine are in one rack: name the machine, " + record.address};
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
