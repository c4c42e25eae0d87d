#include "membership/layout/lanes.h"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "membership/layout/machines.h"

namespace parley::membership {
namespace {

using ring::RingRecord;
using ring::RingStatus;

// One node before and after the edit.
struct EditedNode {
  const RingRecord* base = nullptr;  // null: it has just been admitted
  RingRecord* next = nullptr;

  static bool stays(const RingRecord* record) {
    return record != nullptr && !record->goes() && !record->has_left();
  }
  bool stays() const { return stays(next); }
  bool is_edited() const {
    return stays(base) != stays() || (stays() && later_slots(*base) != later_slots(*next));
  }
  // It moves for another reason than its lane.
  bool causes_change() const {
    if (!next->shifts()) return next->moves();
    const ring::Stand& later = next->way.front();
    return later.rack != next->rack || later.slots.size() != next->slots.size();
  }
};
using EditedMachine = std::vector<EditedNode>;  // in the order of the seats

std::map<std::uint64_t, EditedMachine> edited_machines(const Layout& base, Layout& next) {
  std::multimap<std::uint32_t, EditedNode> by_seat;
  for (LayoutMember& member : next.members) {
    const LayoutMember* old = base.find(member.record.node);
    if (old != nullptr && old->record.ring.has_left()) continue;
    by_seat.emplace(seat_of(member.record).number,
                    EditedNode{old != nullptr ? &old->record.ring : nullptr, &member.record.ring});
  }
  std::map<std::uint64_t, EditedMachine> machines;
  for (const auto& [seat, node] : by_seat) machines[node.next->machine_id()].push_back(node);
  std::erase_if(machines, [](const auto& one) {
    return one.second.size() < 2 || std::ranges::none_of(one.second, &EditedNode::is_edited);
  });
  return machines;
}

// The slots of nodes that go are among these, since their lanes would otherwise stay empty.
std::vector<Slot> pooled_slots(const EditedMachine& machine) {
  std::set<Slot> pool;
  const auto add = [&pool](const auto& slots) { pool.insert(slots.begin(), slots.end()); };
  for (const EditedNode& node : machine) {
    add(node.next->slots);
    add(later_slots(*node.next));
    if (node.base != nullptr) add(later_slots(*node.base));
  }
  return {pool.begin(), pool.end()};
}

void set_later_slots(RingRecord& record, std::vector<Slot> slots) {
  if (slots == later_slots(record)) return;
  ++record.version;
  if (record.comes()) {
    record.slots = std::move(slots);
    return;
  }
  record.way = {{record.shifts() ? record.way.front().rack : record.rack, std::move(slots)}};
  record.status = RingStatus::Shifting;
}

void cancel_shift(RingRecord& record) {
  if (!record.shifts()) return;
  ++record.version;
  record.way.clear();
  record.status = RingStatus::Normal;
}

// Adds slots that nobody in that centre claims, as far as there are any.
void add_free_slots(const Layout& layout, ring::DcId dc, std::size_t count,
                    std::vector<Slot>& pool) {
  std::set<Slot> claimed(pool.begin(), pool.end());
  for (const LayoutMember& member : layout.members) {
    const RingRecord& record = member.record.ring;
    if (record.dc != dc) continue;
    claimed.insert(record.slots.begin(), record.slots.end());
    claimed.insert(later_slots(record).begin(), later_slots(record).end());
  }
  const RingRecord all{NodeId{{1}}, 1, RingStatus::Normal, "", {claimed.begin(), claimed.end()}};
  const auto added = ring::allocate_slots(*ring::Ring::build({&all, 1}), NodeId{}, count);
  pool.insert(pool.end(), added.begin(), added.end());
  std::ranges::sort(pool);
}

// A pool that is too large is thinned evenly. It is too small if a removal has thinned out the new
// slots of a machine that grows, and is then aborted.
void deal_pool(const Layout& layout, const EditedMachine& machine) {
  std::vector<Slot> pool = pooled_slots(machine);
  std::size_t total = 0, dealt = 0;
  for (const EditedNode& node : machine) total += node.stays() ? later_slots(*node.next).size() : 0;
  if (total > pool.size())
    add_free_slots(layout, machine.front().next->dc, total - pool.size(), pool);
  if (total == 0 || total > pool.size()) return;  // all go, or the ring is full
  for (const EditedNode& node : machine) {
    if (!node.stays()) continue;
    std::vector<Slot> lane(later_slots(*node.next).size());
    for (Slot& slot : lane) slot = pool[(2 * dealt++ + 1) * pool.size() / (2 * total)];
    set_later_slots(*node.next, std::move(lane));
  }
}

}  // namespace

const std::vector<Slot>& later_slots(const RingRecord& record) {
  return record.status == RingStatus::Shifting ? record.way.front().slots : record.slots;
}

void deal_lanes(const Layout& base, Layout& next) {
  if (next.hands_over) return;  // an edit steps back before it changes the later owners
  for (const auto& [id, machine] : edited_machines(base, next)) {
    if (std::ranges::any_of(machine, &EditedNode::causes_change)) {
      deal_pool(next, machine);
    } else {
      for (const EditedNode& node : machine) cancel_shift(*node.next);
    }
  }
}

bool shifts_for_lane(const Layout& layout, const RingRecord& record) {
  return record.shifts() && std::ranges::any_of(layout.members, [&record](const LayoutMember& one) {
           const RingRecord& other = one.record.ring;
           return (other.comes() || other.goes()) && other.machine_id() == record.machine_id();
         });
}

std::vector<RingRecord> with_lanes(const LayoutPtr& layout, std::vector<RingRecord> later) {
  if (layout->hands_over) return later;
  Layout next = *layout;
  for (const RingRecord& record : later) {
    LayoutMember* member = next.find(record.node);
    if (member == nullptr) continue;
    RingRecord& edited = member->record.ring;
    if (record.has_left()) {
      edited.status = RingStatus::Leaving;
    } else if (record.stand() != edited.stand()) {
      edited.status = RingStatus::Shifting;
      edited.way = {record.stand()};
    }
  }
  deal_lanes(*layout, next);
  for (RingRecord& record : later) {
    const LayoutMember* member = next.find(record.node);
    if (member != nullptr && (!record.shifts() || shifts_for_lane(next, record)))
      record.slots = later_slots(member->record.ring);
  }
  return later;
}

}  // namespace parley::membership
