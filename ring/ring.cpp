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
  return std::tie(a.version, a.status, a.slots, a.rack, a.spreads, a.way, a.other_rack) >
         std::tie(b.version, b.status, b.slots, b.rack, b.spreads, b.way, b.other_rack);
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
// rack before the others.
class NodesAhead {
 public:
  NodesAhead(std::size_t racks, std::size_t most) : racks_(racks), most_(most) {}

  void step_back(std::uint32_t rack, std::uint32_t node) {
    to_front(near_, rack, [rack](std::uint32_t other) { return other == rack; });
    to_front(racks_[rack], Ahead{--at_, node}, [node](const Ahead& a) { return a.node == node; });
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
    std::uint32_t node;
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

}  // namespace

std::shared_ptr<const Ring> Ring::build(std::span<const RingRecord> records) {
  auto ring = std::make_shared<Ring>();
  const auto newest = newest_by_node(records);

  // Claimants in ascending order of their ids: the first claim of a slot is the lowest id's.
  std::vector<NodeId> claimants;
  std::vector<std::pair<Slot, NodeIndex>> claims;
  for (const auto& [node, record] : newest) {
    if (!record->owns()) continue;
    for (const Slot slot : record->slots) {
      claims.emplace_back(slot, static_cast<NodeIndex>(claimants.size()));
    }
    claimants.push_back(node);
  }
  std::sort(claims.begin(), claims.end());
  claims.erase(std::unique(claims.begin(), claims.end(),
                           [](const auto& a, const auto& b) { return a.first == b.first; }),
               claims.end());
  if (claims.empty()) return ring;
  ring->take(claimants, claims);
  ring->spreads_ = std::all_of(ring->nodes_.begin(), ring->nodes_.end(),
                               [&](const auto& node) { return newest.at(node)->spreads; });
  std::vector<std::string> racks;
  for (const NodeId& node : ring->nodes_) {
    racks.push_back(ring->spreads_ ? newest.at(node)->rack : std::string());
  }
  ring->learn_racks(racks);
  ring->prepare_distinct();

  // Frozen: nodes compare this number to learn whether they see the same ring.
  ByteWriter form;
  for (const NodeId& node : ring->nodes_) {
    form.raw(node.view());
    form.sized(newest.at(node)->rack);
  }
  for (const Vnode& vnode : ring->vnodes_) {
    form.number(vnode.slot);
    form.raw(vnode.node.view());
  }
  if (ring->spreads_) form.number(std::uint8_t{1});
  const std::uint64_t digest = hash64(form.bytes());
  ring->digest_ = digest == 0 ? 1 : digest;  // 0 says "empty"
  return ring;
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
    if (!spreads_ || rack_names_[rack_[i]] == rack) out.push_back(nodes_[i]);
  }
  return out;
}

void Ring::prepare_distinct() {
  ready_count_ = std::min(nodes_.size(), kReady);
  ready_.resize(vnodes_.size() * ready_count_);
  NodesAhead ahead(rack_names_.size(), ready_count_);
  // Once around, so that the last vnodes know who follows them.
  for (std::size_t i = vnodes_.size(); i-- > 0;)
    ahead.step_back(rack_[vnode_owner_[i]], vnode_owner_[i]);
  for (std::size_t i = vnodes_.size(); i-- > 0;) {
    ahead.step_back(rack_[vnode_owner_[i]], vnode_owner_[i]);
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
  std::vector<std::size_t> met(rack_names_.size());    // nodes of each rack
  std::vector<bool> seen(nodes_.size());
  for (std::size_t step = 0; out.size() < nodes_.size(); ++step) {  // each node has a vnode
    const NodeIndex owner = vnode_owner_[(vnode + step) % vnodes_.size()];
    if (seen[owner]) continue;
    seen[owner] = true;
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
  count = std::min(count, nodes_.size());
  if (count == 0) return {};
  const std::size_t vnode = vnode_at(slot);
  if (count > ready_count_) return named(distinct_from(vnode, count));
  return named(std::span(ready_).subspan(vnode * ready_count_, count));
}

std::vector<NodeId> Ring::walk(Slot slot) const { return preference_list(slot, nodes_.size()); }

bool Ring::owns(const NodeId& node, Slot slot, std::size_t count) const {
  const auto index = index_of(node);
  count = std::min(count, nodes_.size());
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
  count = std::min(count, nodes_.size());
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
  const auto index = index_of(node);
  if (!index) return 0;
  std::size_t owned = 0;
  for_each_range(count, [&](Slot, std::size_t length, std::span<const NodeIndex> owners) {
    if (std::find(owners.begin(), owners.end(), *index) != owners.end()) owned += length;
  });
  return static_cast<double>(owned) / static_cast<double>(kSlotCount);
}

SlotSet Ring::common_slots(const NodeId& a, const NodeId& b, std::size_t count) const {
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

}  // namespace parley::ring
