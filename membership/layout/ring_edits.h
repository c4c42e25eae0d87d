// The steps of a change, as edits of a layout (layout.h). Pure.
//
//   copying     The earlier owners serve. The later ones copy their data.
//   hand-over   Requests need their level among both. The later ones fetch what came meanwhile.
//   end         The later owners serve (change_progress.h says when).
//
// The earlier owners have every write until the end, so every change can step back or be aborted.
// One change is under way at a time. It may name several joiners, and lost nodes can always be
// added to it, since it may be waiting for them.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "membership/layout/layout.h"
#include "ring/shift.h"

namespace parley::membership {

struct Applicant {
  NodeRecord record;
  std::uint32_t vnodes = 0;
  std::uint64_t disk = 0;
  bool operator==(const Applicant&) const = default;
};

// NotReady, with what is under way.
Status check_no_change(const Layout& layout);
Status check_may_join(const Layout& layout);

// Racks count in a centre if its first node names one, as in a cluster whose founder does.
bool joiner_spreads(const ring::Ring& of_dc, const std::string& rack);

// Each is ok, and changes nothing, if it was done before. Errors: NotReady, Refused, NotFound.
// A first node leaves, shifts or is removed with all of its machine.
Status begin_join(Layout& layout, const Applicant& applicant);
Status begin_leave(Layout& layout, const NodeId& node);
Status begin_shift(Layout& layout, const NodeId& node, const ring::ShiftWish& wish);
// If a centre with replicas keeps no node, the change is blocked until remove_dc() follows.
Status begin_removal(Layout& layout, const std::vector<NodeId>& lost);
// The node stays as it was before the change; a joiner is out. So it is with the nodes of its
// machine that move with it. If its centre was leaving, all of that stays.
Status abort_change(Layout& layout, const NodeId& node);
// A node that is being removed is back. It stays, or leaves in order if its centre does.
void object_to_removal(Layout& layout, const NodeId& node);
// The members of Layout::leaving_dcs that are not being removed begin to leave.
Status begin_dc_leave(Layout& layout);

using MemberRacks = std::map<NodeId, std::string>;
// Turns racks on. All members keep their slots, and `racks` has to name each of them. It is ok, and
// changes nothing, if it was begun before with these racks. Errors: NotReady, Refused.
Status begin_racks(Layout& layout, const MemberRacks& racks);
// Refused if racks are on for good.
Status abort_racks(Layout& layout);

void hand_over(Layout& layout);
void step_back(Layout& layout);
void end_change(Layout& layout, const std::map<NodeId, Missed>& missed);

// For a layout that the survivors choose without a majority. It outranks all that the lost voters
// may have chosen, and uses none of their numbers again.
void begin_series(Layout& layout, const std::vector<NodeId>& lost);

}  // namespace parley::membership
