#include "ring/ring.h"

#include <algorithm>
#include <map>
#include <tuple>
#include <utility>

#include "base/check.h"
#include "base/codec.h"
#include "base/hash.h"

namespace parley::ring {

namespace {

// A total order, so that the choice among one node's records never depends on their order.
bool newer(const RingRecord& a, const RingRecord& b) {
  return std::tie(a.version, a.status, a.slots, a.rack, a.spreads, a.way, a.other_rack, a.dc,
                  a.machine) > std::tie(b.version, b.status, b.slots, b.rack, b.spreads, b.way,
                                        b.other_rack, b.dc, b.machine);
}

std::map<NodeId, const RingRecord*> newest_by_node(std::span<const RingRecord> records) {
  std::map<NodeId, const RingRecord*> newest;
  for (const RingRecord& record : records) {
    const auto [at, fresh] = newest.emplace(record.node, &record);
    if (!fresh && newer(record, *at->second)) at->second = &record;
  }
  return newest;
}

// The first nodes in preference order of one vnode after the other, from the last vnode back. They
// are those of the vnode after it, only that its own owner now comes first in its rack, and this
// rack before the others. That owner takes the place of any other node of its machine.
class NodesAhead {
 public:
  NodesAhead(std::size_t racks, std::size_t most) : racks_(racks), most_(most) {}

  void step_back(std::uint32_t rack, std::uint32_t machine, std::uint32_t node) {
    to_front(near_, rack, [rack](std::uint32_t other) { return other == rack; });
    to_front(racks_[rack], Ahead{--at_, machine, node},
             [machine](const Ahead& a) { return a.machine == machine; });
  }

  // `out` has as many places as were asked for.
  void first(std::span<std::uint32_t> out) {
    some_.clear();
    // Where enough racks are near, each of them gives one node.
    const std::size_t rounds = near_.size() == most_ ? 1 : most_;
    for (const std::uint32_t rack : near_) {
      const auto& nodes = racks_[rack];
      for (std::size_t i = 0; i < std::min(rounds, nodes.size()); ++i) {
        some_.emplace_back(i, nodes[i].at, nodes[i].node);
      }
    }
    std::sort(some_.begin(), some_.end());
    for (std::size_t i = 0; i < out.size(); ++i) out[i] = std::get<2>(some_[i]);
  }

 private:
  struct Ahead {
    std::int64_t at;  // lower: nearer
    std::uint32_t machine, node;
  };

  template <typename T, typename Same>
  void to_front(std::vector<T>& list, const T& one, Same same) {
    auto end = std::find_if(list.begin(), list.end(), same);
    if (end == list.end() && list.size() < most_) end = list.insert(end, one);
    if (end == list.end()) --end;  // the farthest one is too far now
    std::copy_backward(list.begin(), end, end + 1);
    list.front() = one;
  }

  std::vector<std::vector<Ahead>> racks_;  // the nearest nodes of each
  std::vector<std::uint32_t> near_;        // the nearest racks
  std::size_t most_;
  std::int64_t at_ = 0;
  std::vector<std::tuple<std::size_t, std::int64_t, std::uint32_t>> some_;  // by round and place
};

const Ring& empty_ring() {
  static const Ring empty;
  return empty;
}

template <typename Count>
std::vector<NodeId> owners_in(const std::vector<Ring>& rings, Slot slot, Count count) {
  std::vector<NodeId> all;
  for (const Ring& ring : rings) {
    const auto owners = ring.preference_list(slot, count(ring));
    all.insert(all.end(), owners.begin(), owners.end());
  }
  return all;
}

}  // namespace

std::uint64_t machine_begun_by(const NodeId& node) { return hash64(node.view()) | 1U; }

std::shared_ptr<const Ring> Ring::build(std::span<const RingRecord> records) {
  std::map<DcId, Records> by_dc;
  for (const auto& [node, record] : newest_by_node(records)) {
    if (record->owns() && !record->slots.empty()) by_dc[record->dc].emplace(node, record);
  }
  auto ring = std::make_shared<Ring>();
  for (const auto& [dc, owners] : by_dc) {
    Ring& part = by_dc.size() == 1 && dc == kFirstDc ? *ring : ring->dcs_.emplace_back();
    part.dc_ = dc;
    part.place(owners);
  }
  if (!ring->dcs_.empty()) ring->unite_dcs();
  return ring;
}

// `records` are those of one centre that own slots.
void Ring::place(const Records& records) {
  // Claimants in ascending order of their ids: the first claim of a slot is the lowest id's.
  std::vector<NodeId> claimants;
  std::vector<std::pair<Slot, NodeIndex>> claims;
  for (const auto& [node, record] : records) {
    for (const Slot slot : record->slots) {
      claims.emplace_back(slot, static_cast<NodeIndex>(claimants.size()));
    }
    claimants.push_back(node);
  }
  std::sort(claims.begin(), claims.end());
  claims.erase(std::unique(claims.begin(), claims.end(),
                           [](const auto& a, const auto& b) { return a.first == b.first; }),
               claims.end());
  take(claimants, claims);
  learn_machines(records);
  spreads_ =
      std::ranges::all_of(nodes_, [&](const auto& node) { return records.at(node)->spreads; });
  // A machine is in one rack, whatever the records of its other nodes say.
  std::vector<std::string> racks;
  racks.reserve(machine_.size());
  for (const NodeIndex lowest : machine_)
    racks.push_back(spreads_ ? records.at(nodes_[lowest])->rack : std::string());
  learn_racks(racks);
  prepare_distinct();
  digest_ = make_digest(records);
}

void Ring::learn_machines(const Records& records) {
  std::map<std::uint64_t, NodeIndex> lowest;
  for (NodeIndex i = 0; i < nodes_.size(); ++i) {
    machine_ids_.push_back(records.at(nodes_[i])->machine_id());
    machine_.push_back(lowest.emplace(machine_ids_.back(), i).first->second);
  }
  machine_count_ = lowest.size();
}

// This form is frozen: nodes compare digests to learn whether they see the same ring.
std::uint64_t Ring::make_digest(const Records& records) const {
  ByteWriter form;
  for (const NodeId& node : nodes_) {
    form.raw(node.view());
    form.sized(records.at(node)->rack);
  }
  for (const Vnode& vnode : vnodes_) {
    form.number(vnode.slot);
    form.raw(vnode.node.view());
  }
  if (spreads_) form.number(std::uint8_t{1});
  if (shares_machines()) {
    for (const NodeIndex lowest : machine_) form.number(lowest);
  }
  return std::max<std::uint64_t>(hash64(form.bytes()), 1);  // 0 says "empty"
}

// `claims` are one a slot, in order; a claimant that got none is not on the ring.
void Ring::take(const std::vector<NodeId>& claimants,
                const std::vector<std::pair<Slot, NodeIndex>>& claims) {
  std::vector<bool> owns(claimants.size());
  for (const auto& [slot, claimant] : claims) owns[claimant] = true;
  std::vector<NodeIndex> index_of(claimants.size());
  for (std::size_t i = 0; i < claimants.size(); ++i) {
    index_of[i] = static_cast<NodeIndex>(nodes_.size());
    if (owns[i]) nodes_.push_back(claimants[i]);
  }
  vnodes_.reserve(claims.size());
  vnode_owner_.reserve(claims.size());
  for (const auto& [slot, claimant] : claims) {
    vnodes_.push_back({slot, claimants[claimant]});
    vnode_owner_.push_back(index_of[claimant]);
  }
}

// Of each node on the ring.
void Ring::learn_racks(const std::vector<std::string>& racks) {
  rack_names_ = racks;
  std::sort(rack_names_.begin(), rack_names_.end());
  rack_names_.erase(std::unique(rack_names_.begin(), rack_names_.end()), rack_names_.end());
  for (const std::string& rack : racks) {
    const auto at = std::lower_bound(rack_names_.begin(), rack_names_.end(), rack);
    rack_.push_back(static_cast<std::uint32_t>(at - rack_names_.begin()));
  }
}

std::vector<NodeId> Ring::rivals_of(const std::string& rack) const {
  std::vector<NodeId> out;
  for (std::size_t i = 0; i < nodes_.size(); ++i) {
    const Ring& ring = ring_with(nodes_[i]);
    const std::size_t index = ring.index_of(nodes_[i]).value_or(0);
    if (!ring.spreads_ || ring.rack_names_[ring.rack_[index]] == rack) out.push_back(nodes_[i]);
  }
  return out;
}

void Ring::prepare_distinct() {
  ready_count_ = std::min(machine_count_, kReady);
  ready_.resize(vnodes_.size() * ready_count_);
  NodesAhead ahead(rack_names_.size(), ready_count_);
  const auto step_back = [&](NodeIndex node) {
    ahead.step_back(rack_[node], machine_[node], node);
  };
  // Once around, so that the last vnodes know who follows them.
  for (std::size_t i = vnodes_.size(); i-- > 0;) step_back(vnode_owner_[i]);
  for (std::size_t i = vnodes_.size(); i-- > 0;) {
    step_back(vnode_owner_[i]);
    ahead.first(std::span(ready_).subspan(i * ready_count_, ready_count_));
  }
}

// A token at slot s owns (previous, s]: the owner of a slot is the first vnode at or after it.
std::size_t Ring::vnode_at(Slot slot) const {
  const auto at = std::lower_bound(vnodes_.begin(), vnodes_.end(), slot,
                                   [](const Vnode& v, Slot s) { return v.slot < s; });
  return at == vnodes_.end() ? 0 : static_cast<std::size_t>(at - vnodes_.begin());
}

std::optional<Ring::NodeIndex> Ring::index_of(const NodeId& node) const {
  const auto at = std::lower_bound(nodes_.begin(), nodes_.end(), node);
  if (at == nodes_.end() || *at != node) return std::nullopt;
  return static_cast<NodeIndex>(at - nodes_.begin());
}

std::vector<Ring::NodeIndex> Ring::distinct_from(std::size_t vnode, std::size_t count) const {
  std::vector<std::pair<std::size_t, NodeIndex>> out;  // with their rounds
  std::vector<std::size_t> met(rack_names_.size());    // machines of each rack
  std::vector<bool> seen(nodes_.size());
  for (std::size_t step = 0; out.size() < machine_count_; ++step) {  // each has a vnode
    const NodeIndex owner = vnode_owner_[(vnode + step) % vnodes_.size()];
    if (seen[machine_[owner]]) continue;
    seen[machine_[owner]] = true;
    out.emplace_back(met[rack_[owner]]++, owner);
  }
  std::stable_sort(out.begin(), out.end(),
                   [](const auto& a, const auto& b) { return a.first < b.first; });
  std::vector<NodeIndex> nodes;
  nodes.reserve(out.size());
  for (const auto& [round, node] : out) nodes.push_back(node);
  nodes.resize(std::min(count, nodes.size()));
  return nodes;
}

std::vector<NodeId> Ring::named(std::span<const NodeIndex> indexes) const {
  std::vector<NodeId> out;
  out.reserve(indexes.size());
  for (const NodeIndex i : indexes) out.push_back(nodes_[i]);
  return out;
}

std::vector<NodeId> Ring::preference_list(Slot slot, std::size_t count) const {
  if (!dcs_.empty()) return owners_in(dcs_, slot, [count](const Ring&) { return count; });
  count = std::min(count, machine_count_);
  if (count == 0) return {};
  const std::size_t vnode = vnode_at(slot);
  if (count > ready_count_) return named(distinct_from(vnode, count));
  return named(std::span(ready_).subspan(vnode * ready_count_, count));
}

std::vector<NodeId> Ring::preference_list(Slot slot, Factors factors) const {
  if (dcs_.empty()) return preference_list(slot, factors.of(dc_));
  return owners_in(dcs_, slot, [factors](const Ring& ring) { return factors.of(ring.dc_); });
}

std::vector<NodeId> Ring::walk(Slot slot) const { return preference_list(slot, nodes_.size()); }

bool Ring::owns(const NodeId& node, Slot slot, std::size_t count) const {
  if (!dcs_.empty()) return ring_with(node).owns(node, slot, count);
  const auto index = index_of(node);
  count = std::min(count, machine_count_);
  if (!index) return false;
  const std::size_t vnode = vnode_at(slot);
  if (count > ready_count_) {
    const auto some = distinct_from(vnode, count);
    return std::find(some.begin(), some.end(), *index) != some.end();
  }
  const auto some = std::span(ready_).subspan(vnode * ready_count_, count);
  return std::find(some.begin(), some.end(), *index) != some.end();
}

template <typename Visit>
void Ring::for_each_range(std::size_t count, Visit visit) const {
  count = std::min(count, machine_count_);
  if (count == 0) return;
  for (std::size_t i = 0; i < vnodes_.size(); ++i) {
    // Slots wrap as 16-bit numbers; the only vnode of a ring owns all of them.
    const Slot previous = vnodes_[i == 0 ? vnodes_.size() - 1 : i - 1].slot;
    const Slot span_slots = static_cast<Slot>(vnodes_[i].slot - previous);
    const std::size_t length = span_slots == 0 ? kSlotCount : span_slots;
    const Slot first = static_cast<Slot>(previous + 1);
    if (count > ready_count_) {
      const auto some = distinct_from(i, count);
      visit(first, length, std::span<const NodeIndex>(some));
    } else {
      visit(first, length, std::span<const NodeIndex>(ready_).subspan(i * ready_count_, count));
    }
  }
}

double Ring::owned_share(const NodeId& node, std::size_t count) const {
  if (!dcs_.empty()) return ring_with(node).owned_share(node, count);
  const auto index = index_of(node);
  if (!index) return 0;
  std::size_t owned = 0;
  for_each_range(count, [&](Slot, std::size_t length, std::span<const NodeIndex> owners) {
    if (std::find(owners.begin(), owners.end(), *index) != owners.end()) owned += length;
  });
  return static_cast<double>(owned) / static_cast<double>(kSlotCount);
}

SlotSet Ring::common_slots(const NodeId& a, const NodeId& b, std::size_t count) const {
  if (!dcs_.empty()) {
    SlotSet both = ring_with(a).common_slots(a, a, count);
    both &= ring_with(b).common_slots(b, b, count);
    return both;
  }
  const auto index_a = index_of(a);
  const auto index_b = index_of(b);
  SlotSet out;
  if (!index_a || !index_b) return out;
  for_each_range(count, [&](Slot first, std::size_t length, std::span<const NodeIndex> owners) {
    if (std::find(owners.begin(), owners.end(), *index_a) == owners.end()) return;
    if (std::find(owners.begin(), owners.end(), *index_b) == owners.end()) return;
    out.add_range(first, length);
  });
  return out;
}

void Ring::unite_dcs() {
  std::map<NodeId, std::uint64_t> machines;
  ByteWriter form;
  for (const Ring& ring : dcs_) {
    for (std::size_t i = 0; i < ring.nodes_.size(); ++i)
      machines.emplace(ring.nodes_[i], ring.machine_ids_[i]);
    const auto added = vnodes_.insert(vnodes_.end(), ring.vnodes_.begin(), ring.vnodes_.end());
    std::ranges::inplace_merge(vnodes_, added, {}, &Vnode::slot);
    machine_count_ += ring.machine_count_;
    form.number(ring.dc_);
    form.number(ring.digest_);
  }
  const auto same_slot = [](const Vnode& a, const Vnode& b) { return a.slot == b.slot; };
  vnodes_.erase(std::unique(vnodes_.begin(), vnodes_.end(), same_slot), vnodes_.end());
  for (const auto& [node, machine] : machines) {
    nodes_.push_back(node);
    machine_ids_.push_back(machine);
  }
  spreads_ = std::ranges::all_of(dcs_, &Ring::spreads_);
  digest_ = hash64(form.bytes()) | 1U;
}

const Ring& Ring::of(DcId dc) const {
  if (dcs_.empty() && dc == dc_) return *this;
  const auto found = std::ranges::find(dcs_, dc, &Ring::dc_);
  return found != dcs_.end() ? *found : empty_ring();
}

const Ring& Ring::ring_with(const NodeId& node) const {
  if (dcs_.empty()) return *this;
  for (const Ring& ring : dcs_) {
    if (ring.index_of(node)) return ring;
  }
  return empty_ring();
}

bool Ring::owns(const NodeId& node, Slot slot, Factors factors) const {
  const Ring& ring = ring_with(node);
  return ring.owns(node, slot, factors.of(ring.dc_));
}

double Ring::owned_share(const NodeId& node, Factors factors) const {
  const Ring& ring = ring_with(node);
  return ring.owned_share(node, factors.of(ring.dc_));
}

SlotSet Ring::common_slots(const NodeId& a, const NodeId& b, Factors factors) const {
  const Ring &of_a = ring_with(a), &of_b = ring_with(b);
  if (&of_a == &of_b) return of_a.common_slots(a, b, factors.of(of_a.dc_));
  SlotSet both = of_a.common_slots(a, a, factors);
  both &= of_b.common_slots(b, b, factors);
  return both;
}

std::size_t Ring::copies(std::size_t count) const {
  if (dcs_.empty()) return std::min(count, machine_count_);
  std::size_t sum = 0;
  for (const Ring& ring : dcs_) sum += ring.copies(count);
  return sum;
}

std::size_t Ring::copies(Factors factors) const {
  if (dcs_.empty()) return copies(factors.of(dc_));
  std::size_t sum = 0;
  for (const Ring& ring : dcs_) sum += ring.copies(factors);
  return sum;
}

}  // namespace parley::ring
