#include "membership/layout/layout.h"

#include <algorithm>
#include <set>
#include <utility>

#include "base/check.h"
#include "base/codec.h"
#include "base/hash.h"
#include "membership/layout/keyspace_edits.h"
#include "membership/layout/lanes.h"

namespace parley::membership {
namespace {

// Keyspaces with the same distributions have the same owners.
auto distributions_of(const Layout& layout) {
  std::set<std::pair<Distribution, Distribution>> all;
  for (const KeyspaceRecord& one : layout.keyspaces) all.emplace(one.before(), one.after());
  return all;
}

// Every edit keeps these, whichever layout the decoder has given as its base.
void check_invariants(const Layout& base, const Layout& next) {
  PARLEY_CHECK(next.version > base.version && next.epoch >= base.epoch);
  PARLEY_CHECK(next.next_keyspace_number >= base.next_keyspace_number);
  PARLEY_CHECK(find_keyspace(next, "default") != nullptr);
  for (std::size_t i = 1; i < next.members.size(); ++i)
    PARLEY_CHECK(next.members[i - 1].record.node < next.members[i].record.node);
  for (const LayoutMember& one : base.members) PARLEY_CHECK(next.find(one.record.node) != nullptr);
}

}  // namespace

void SlotRanges::add(Slot first, Slot last) {
  const auto from =
      std::partition_point(ranges_.begin(), ranges_.end(),
                           [first](const Range& range) { return range.second + 1 < first; });
  auto to = from;
  for (; to != ranges_.end() && to->first <= last + 1; ++to) {
    first = std::min(first, to->first);
    last = std::max(last, to->second);
  }
  ranges_.insert(ranges_.erase(from, to), {first, last});
}

bool SlotRanges::overlaps(Slot first, Slot last) const {
  const auto at = std::ranges::lower_bound(ranges_, first, {}, &Range::second);
  return at != ranges_.end() && at->first <= last;
}

const LayoutMember* Layout::find(const NodeId& node) const {
  const auto at =
      std::ranges::lower_bound(members, node, {}, [](const auto& one) { return one.record.node; });
  return at == members.end() || at->record.node != node ? nullptr : &*at;
}

LayoutMember* Layout::find(const NodeId& node) {
  return const_cast<LayoutMember*>(std::as_const(*this).find(node));
}

std::vector<ring::RingRecord> Layout::ring_records() const {
  std::vector<ring::RingRecord> out;
  out.reserve(members.size());
  for (const LayoutMember& member : members) out.push_back(member.record.ring);
  return out;
}

std::size_t Layout::removed_in(ring::DcId dc) const {
  std::set<std::uint64_t> machines;
  for (const LayoutMember& one : members) {
    const ring::RingRecord& ring = one.record.ring;
    if (ring.dc == dc && ring.is_removed()) machines.insert(ring.machine_id());
  }
  return machines.size();
}

bool Layout::is_changing() const {
  return std::ranges::any_of(members, [](const auto& one) { return one.record.ring.moves(); }) ||
         std::ranges::any_of(keyspaces, [](const auto& one) { return one.later_factor != 0; }) ||
         is_enabling_racks();
}

bool Layout::is_enabling_racks() const {
  return std::ranges::any_of(
      members, [](const auto& one) { return one.record.ring.other_rack.has_value(); });
}

Layout first_layout(const std::vector<NodeRecord>& nodes, const KeyspaceRecord& keyspace) {
  Layout layout;
  layout.stage = layout.version.number = 1;
  layout.members.reserve(nodes.size());
  for (const NodeRecord& record : nodes) {
    layout.members.push_back(
        {.record = record, .has_joined = !record.ring.slots.empty() || record.ring.owns()});
  }
  std::ranges::sort(layout.members, {}, [](const auto& one) { return one.record.node; });
  layout.keyspaces = {keyspace};
  return layout;
}

Result<Layout> next_layout(const Layout& base, const LayoutEdit& edit, std::uint64_t proposal) {
  Layout next = base;
  if (const Status edited = edit(next); !edited) return edited.error();
  deal_lanes(base, next);
  ++next.version.number;
  // The keyspace whose factor was changing may have been erased.
  next.hands_over = next.hands_over && next.is_changing();
  if (next.hands_over != base.hands_over) ++next.epoch;
  if (next.epoch != base.epoch || next.ring_records() != base.ring_records() ||
      distributions_of(next) != distributions_of(base)) {
    next.stage = next.version.number;
  }
  if (next.proposals.size() >= kRememberedProposals) next.proposals.erase(next.proposals.begin());
  next.proposals.push_back(proposal);
  check_invariants(base, next);
  return next;
}

std::uint64_t stage_id(const Layout& layout) {
  ByteWriter form;
  form.number(layout.version.series);
  form.number(layout.stage);
  return hash64(form.bytes()) | 1U;
}

}  // namespace parley::membership
