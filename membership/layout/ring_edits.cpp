#include "membership/layout/ring_edits.h"

#include <algorithm>
#include <array>

#include "membership/layout/distribution.h"
#include "membership/layout/lanes.h"
#include "membership/layout/machines.h"
#include "membership/node_address.h"
#include "membership/placement.h"
#include "membership/topology/removal.h"

namespace parley::membership {
namespace {

using ring::RingRecord;
using ring::RingStatus;

constexpr std::uint32_t kSeriesGap = 1024;

struct Statuses {
  RingStatus copying, hand_over, end;
};
constexpr std::array<Statuses, 4> kSteps = {{
    {RingStatus::Joining, RingStatus::Entering, RingStatus::Normal},
    {RingStatus::Leaving, RingStatus::Emptying, RingStatus::Left},
    {RingStatus::Removing, RingStatus::Dropped, RingStatus::Removed},
    {RingStatus::Shifting, RingStatus::Shifted, RingStatus::Normal},
}};

void set_status(LayoutMember& member, RingStatus status) {
  RingRecord& ring = member.record.ring;
  ring.status = status;
  ++ring.version;
  if (!ring.shifts()) ring.way.clear();
  member.has_joined = member.has_joined || status == RingStatus::Normal;
  member.is_lost = member.is_lost && ring.is_removed();
  if (!ring.has_left()) return;
  ring.slots.clear();
  ring.other_rack.reset();
  member.missed = {};
}

// Ends a member's change, which is not in its hand-over. A machine joins and goes as a whole, and
// no further node stays without the first.
void revert(Layout& layout, LayoutMember& member) {
  const LayoutMember* first = first_beside(layout, member.record);
  const RingRecord& leader =
      (first != nullptr && first->record.ring.goes() ? *first : member).record.ring;
  const RingStatus status = leader.status;
  for (const NodeId& node : with_further_nodes(layout, {leader.node})) {
    LayoutMember& one = *layout.find(node);
    if (&one == &member || one.record.ring.status == status)
      set_status(one, one.has_joined ? RingStatus::Normal : RingStatus::Left);
  }
}

// Ends the change of each other node of that member's machine that has this status.
void revert_beside(Layout& layout, const LayoutMember& member, RingStatus status) {
  for (LayoutMember& one : layout.members) {
    const RingRecord& ring = one.record.ring;
    if (&one != &member && ring.status == status &&
        ring.machine_id() == member.record.ring.machine_id())
      set_status(one, one.has_joined ? RingStatus::Normal : RingStatus::Left);
  }
}

void take_step(Layout& layout, RingStatus Statuses::*from, RingStatus Statuses::*to) {
  for (LayoutMember& member : layout.members) {
    member.record.ring.set_spreading(to != &Statuses::copying);
    if (to == &Statuses::end) member.record.ring.other_rack.reset();
    const auto* step = std::ranges::find(kSteps, member.record.ring.status, from);
    if (step == kSteps.end()) continue;
    set_status(member, step->*to);
    if (member.record.ring.shifts()) member.record.ring.swap_stand();
  }
  layout.hands_over = to == &Statuses::hand_over;
  for (KeyspaceRecord& keyspace : layout.keyspaces) {
    set_distribution(layout, keyspace,
                     to == &Statuses::copying ? keyspace.before() : keyspace.after());
  }
}

Status check_changes(const Layout& layout, bool joins_pass) {
  const auto busy = [](const std::string& what) {
    return Error{
        ErrorCode::NotReady,
        what + " at the moment, and one change is made at a time (see parley topology status)",
        1000};
  };
  if (!layout.leaving_dcs.empty())
    return busy("the centre " + dc_name(layout, *layout.leaving_dcs.begin()) + " is being removed");
  for (const LayoutMember& member : layout.members) {
    const RingRecord& ring = member.record.ring;
    if (!ring.moves() || (joins_pass && ring.status == RingStatus::Joining)) continue;
    if (shifts_for_lane(layout, ring)) continue;
    const char* what = ring.comes() ? " joins" : ring.shifts() ? " moves on the ring" : " leaves";
    return busy("the node at " + to_text(member.record.peer()) + what);
  }
  for (const KeyspaceRecord& keyspace : layout.keyspaces) {
    if (keyspace.later_factor == 0) continue;
    return busy("the keyspace '" + keyspace.name + "' changes its " +
                (changes_dcs(keyspace) ? "centres or homes" : "factor"));
  }
  if (layout.is_enabling_racks()) return busy("racks are being turned on");
  return Done{};
}

Error no_member() { return {ErrorCode::NotFound, "that node is no member"}; }

bool somebody_stays(const Layout& layout) {
  return std::ranges::any_of(layout.members, [](const LayoutMember& member) {
    const RingRecord& ring = member.record.ring;
    return ring.owns() && !ring.goes() && !ring.slots.empty();
  });
}

Status check_nothing_to_hand_over(const LayoutMember& member, const std::string& subject) {
  if (member.missed.lost.empty()) return Done{};
  return Error{ErrorCode::NotReady,
               subject +
                   " was away during an earlier change, and first has to hand those keys to their "
                   "owners, which have to be up: try again when parley status no longer names it",
               1000};
}

// Each keyspace keeps the distribution that it has now.
void end_keyspace_changes(Layout& layout) {
  for (KeyspaceRecord& keyspace : layout.keyspaces)
    set_later_distribution(layout, keyspace, keyspace.distribution());
}

void erase_left_dcs(Layout& layout) {
  ring::DcSet left = layout.leaving_dcs;
  for (const LayoutMember& member : layout.members) {
    if (!member.record.ring.has_left()) left.remove(member.record.ring.dc);
  }
  std::erase_if(layout.dcs, [left](const DataCentre& dc) { return left.contains(dc.id); });
  for (const ring::DcId dc : left) layout.leaving_dcs.remove(dc);
}

// Members that `parley recover` has named do not get their votes back by the way.
void abort_dc_leave(Layout& layout) {
  for (LayoutMember& member : layout.members) {
    const RingRecord& ring = member.record.ring;
    if (layout.leaving_dcs.contains(ring.dc) && ring.goes() && !member.is_lost)
      set_status(member, RingStatus::Normal);
  }
  layout.leaving_dcs = {};
  end_keyspace_changes(layout);
}

}  // namespace

Status check_no_change(const Layout& layout) { return check_changes(layout, false); }
Status check_may_join(const Layout& layout) { return check_changes(layout, true); }

bool joiner_spreads(const ring::Ring& of_dc, const std::string& rack) {
  return of_dc.nodes().empty() ? rack != NodeRecord().rack : of_dc.spreads();
}

Status begin_join(Layout& layout, const Applicant& applicant) {
  const NodeId& node = applicant.record.node;
  if (layout.find(node) != nullptr) return Done{};
  const auto dc = dc_of_applicant(layout, applicant.record);
  if (!dc) return dc.error();
  if (Status free = check_may_join(layout); !free) return free;
  auto records = layout.ring_records();
  for (RingRecord& record : records) {
    if (record.shifts()) record.swap_stand();
    if (record.comes()) record.status = RingStatus::Normal;
  }
  const auto all = ring::Ring::build(records);
  const ring::Ring& later = all->of(*dc);
  const std::uint64_t machine = seat_of(applicant.record).machine;
  const LayoutMember* first = first_beside(layout, applicant.record);
  const std::string& rack = first != nullptr ? first->record.ring.rack : applicant.record.rack;
  LayoutMember member{applicant.record, applicant.disk, false};
  member.record.ring = {node,
                        1,
                        RingStatus::Joining,
                        rack,
                        ring::allocate_slots(later, node, applicant.vnodes, rack, machine),
                        joiner_spreads(later, rack)};
  member.record.ring.dc = *dc;
  member.record.ring.machine = machine;
  // The machines of the first centre may have no --dc.
  if (first != nullptr && !layout.dcs.empty()) member.record.dc = dc_name(layout, *dc);
  if (member.record.ring.slots.empty())
    return Error{ErrorCode::Refused, "the ring has no free slot: lower the weights first"};
  const auto at = std::ranges::lower_bound(layout.members, node, {},
                                           [](const auto& one) { return one.record.node; });
  layout.members.insert(at, std::move(member));
  return Done{};
}

Status begin_leave(Layout& layout, const NodeId& node) {
  LayoutMember* member = layout.find(node);
  if (member == nullptr) return no_member();
  const RingRecord& ring = member->record.ring;
  if (ring.has_left() || (ring.goes() && !ring.is_removed())) return Done{};
  if (ring.comes() && ring.machine == 0) return abort_change(layout, node);
  if (ring.comes()) {
    step_back(layout);
    revert(layout, *member);
    return Done{};
  }
  if (Status idle = check_no_change(layout); !idle) return idle;
  const auto leavers = with_further_nodes(layout, {node});
  for (const NodeId& leaver : leavers) {
    LayoutMember& one = *layout.find(leaver);
    if (Status free = check_nothing_to_hand_over(one, "it"); !free) return free;
    set_status(one, RingStatus::Leaving);
  }
  if (!somebody_stays(layout))
    return Error{ErrorCode::Refused,
                 leavers.size() == 1 ? "it is the only node" : "it is the only machine"};
  return check_none_emptied(layout);
}

Status begin_dc_leave(Layout& layout) {
  for (LayoutMember& member : layout.members) {
    const RingRecord& ring = member.record.ring;
    if (!layout.leaving_dcs.contains(ring.dc) || ring.goes() || ring.has_left()) continue;
    if (Status free = check_nothing_to_hand_over(member, node_address(member.record)); !free)
      return free;
    step_back(layout);
    set_status(member, member.has_joined ? RingStatus::Leaving : RingStatus::Left);
  }
  erase_left_dcs(layout);
  return Done{};
}

Status begin_shift(Layout& layout, const NodeId& node, const ring::ShiftWish& wish) {
  LayoutMember* member = layout.find(node);
  if (member == nullptr || member->record.ring.has_left()) return no_member();
  const RingRecord& ring = member->record.ring;
  const auto movers = with_further_nodes(layout, {node});
  const auto has_it = [&](const NodeId& one) {
    return ring::has_wish(layout.find(one)->record.ring, wish);
  };
  if (std::ranges::all_of(movers, has_it) && !ring.other_rack) return Done{};
  if (!wish.rack.empty() && !ring.spreads && !ring.other_rack)
    return Error{ErrorCode::Refused, kRacksDoNotCount};
  if (Status idle = check_no_change(layout); !idle) return idle;
  if (Status fits = check_own_rack(member->record, wish.rack); !fits) return fits;
  const auto shares_ring = [dc = ring.dc](const LayoutMember& one) {
    return one.votes() && one.record.ring.dc == dc;
  };
  if (std::ranges::count_if(layout.members, shares_ring) <= std::ssize(movers)) {
    const std::string only = movers.size() == 1 ? "it is the only node" : "it is the only machine";
    return Error{ErrorCode::Refused, layout.dcs.empty() ? only : only + " of its centre"};
  }
  const auto stands = plan_stands(layout.ring_records(), movers, wish);
  for (std::size_t i = 0; i < movers.size(); ++i) {
    LayoutMember& mover = *layout.find(movers[i]);
    mover.record.ring.way = {stands[i]};
    set_status(mover, RingStatus::Shifting);
  }
  return Done{};
}

Status begin_removal(Layout& layout, const std::vector<NodeId>& lost) {
  for (const NodeId& node : with_further_nodes(layout, lost)) {
    LayoutMember* member = layout.find(node);
    if (member == nullptr) return no_member();
    if (member->record.ring.is_removed() || member->record.ring.has_left()) continue;
    step_back(layout);
    // If it came back, it would be in another rack than its machine.
    if (const RingRecord& ring = member->record.ring;
        ring.shifts() && ring.way.back().rack != ring.rack)
      revert_beside(layout, *member, ring.status);
    set_status(*member, member->has_joined ? RingStatus::Removing : RingStatus::Removed);
  }
  // A leaver stays if there is nobody else.
  for (LayoutMember& member : layout.members) {
    const RingRecord& ring = member.record.ring;
    if (ring.status != RingStatus::Leaving) continue;
    if (layout.leaving_dcs.contains(ring.dc)) continue;
    if (!somebody_stays(layout) || emptied_dcs(layout).contains(ring.dc)) revert(layout, member);
  }
  if (somebody_stays(layout)) return Done{};
  return Error{ErrorCode::Refused,
               "no other node has keys, so all data would be gone: replace it instead"};
}

Status abort_change(Layout& layout, const NodeId& node) {
  LayoutMember* member = layout.find(node);
  if (member == nullptr) return no_member();
  if (member->record.ring.has_left()) {
    return Error{ErrorCode::Refused, "it is too late for " + node_address(member->record) +
                                         ": the others own its data"};
  }
  if (!member->record.ring.moves()) return Done{};
  step_back(layout);
  if (member->record.ring.shifts()) {  // the node may only shift to its lane, for the sake of these
    for (const Statuses& steps : kSteps) revert_beside(layout, *member, steps.copying);
  }
  if (!member->record.ring.goes()) revert_beside(layout, *member, member->record.ring.status);
  revert(layout, *member);
  if (layout.leaving_dcs.contains(member->record.ring.dc)) abort_dc_leave(layout);
  return Done{};
}

void object_to_removal(Layout& layout, const NodeId& node) {
  LayoutMember* member = layout.find(node);
  if (member == nullptr || !member->record.ring.is_removed()) return;
  step_back(layout);
  const bool leaves = layout.leaving_dcs.contains(member->record.ring.dc);
  leaves ? set_status(*member, RingStatus::Leaving) : revert(layout, *member);
}

Status begin_racks(Layout& layout, const MemberRacks& racks) {
  Status idle = check_no_change(layout);
  for (LayoutMember& member : layout.members) {
    RingRecord later = member.record.ring;
    if (later.has_left()) continue;
    later.set_spreading(true);
    if (!later.spreads && !idle) return idle;
    const LayoutMember* first = first_beside(layout, member.record);
    const auto rack = racks.find(first != nullptr ? first->record.node : later.node);
    if (rack == racks.end())
      return Error{ErrorCode::Refused, "a node has joined meanwhile: look at the new plan first"};
    if (!later.spreads) {
      member.record.ring.other_rack = rack->second;
    } else if (later.rack != rack->second) {
      return Error{ErrorCode::Refused,
                   node_address(member.record) + " has been given the rack " + later.rack +
                       " already: once racks are on, parley rack moves it to another one"};
    }
  }
  return Done{};
}

Status abort_racks(Layout& layout) {
  const bool was_enabling = layout.is_enabling_racks();
  if (was_enabling) step_back(layout);
  for (LayoutMember& member : layout.members) {
    RingRecord& ring = member.record.ring;
    if (ring.owns() && ring.spreads && !was_enabling)
      return Error{ErrorCode::Refused, "racks are on already, and cannot be turned off"};
    ring.other_rack.reset();
  }
  return Done{};
}

void hand_over(Layout& layout) { take_step(layout, &Statuses::copying, &Statuses::hand_over); }
void step_back(Layout& layout) { take_step(layout, &Statuses::hand_over, &Statuses::copying); }

void end_change(Layout& layout, const std::map<NodeId, Missed>& missed) {
  for (const auto& [node, more] : missed) {
    Missed& all = layout.find(node)->missed;
    for (const auto& [first, last] : more.gained.ranges()) all.gained.add(first, last);
    for (const auto& [first, last] : more.lost.ranges()) all.lost.add(first, last);
  }
  take_step(layout, &Statuses::hand_over, &Statuses::end);
  end_keyspace_changes(layout);
  erase_left_dcs(layout);
}

void begin_series(Layout& layout, const std::vector<NodeId>& lost) {
  ++layout.version.series;
  layout.epoch += kSeriesGap;
  layout.next_keyspace_number += kSeriesGap;
  for (const NodeId& node : lost) {
    if (LayoutMember* member = layout.find(node)) member->is_lost = true;
  }
}

}  // namespace parley::membership
