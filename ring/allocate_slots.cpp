// Where a joiner's tokens go. Jittered strata keep the gaps alike; of several such candidates the
// one that leaves the owned shares most even wins (the idea of Cassandra's replication-aware token
// allocator, CASSANDRA-7032, with a search that is simple enough to be obviously deterministic).
#include <algorithm>
#include <array>
#include <limits>
#include <set>

#include "base/codec.h"
#include "base/hash.h"
#include "ring/ring.h"

namespace parley::ring {

namespace {

constexpr std::uint64_t kCandidates = 48;
constexpr std::size_t kReplicasJudged = 3;  // the usual replication factor

struct Taken {
  Slot slot;
  std::uint32_t owner;  // index into the old ring's nodes; the joiner comes after them
};

std::vector<Slot> candidate_slots(const std::vector<bool>& claimed, const NodeId& joiner,
                                  std::uint64_t round, std::size_t count) {
  std::vector<bool> busy = claimed;
  std::vector<Slot> out;
  for (std::size_t i = 0; i < count; ++i) {
    const std::size_t from = i * kSlotCount / count;
    const std::size_t to = (i + 1) * kSlotCount / count;
    ByteWriter seed(32);
    seed.raw(joiner.view());
    seed.number(round);
    seed.number(static_cast<std::uint64_t>(i));
    std::size_t slot = from + hash64(seed.bytes()) % (to - from);
    std::size_t tries = 0;
    while (busy[slot] && tries < kSlotCount) {
      slot = (slot + 1) % kSlotCount;
      ++tries;
    }
    if (tries == kSlotCount) break;  // the grid is full
    busy[slot] = true;
    out.push_back(static_cast<Slot>(slot));
  }
  std::sort(out.begin(), out.end());
  return out;
}

// The first owners on distinct machines from a vnode on. Those of the vnode before it are the same
// with its own owner moved to the front.
class OwnersAhead {
 public:
  OwnersAhead(std::size_t depth, const std::vector<std::uint64_t>& machines)
      : machines_(machines), depth_(static_cast<std::ptrdiff_t>(depth)) {}
  void step_back(std::uint32_t owner) {
    const auto end = owners_.begin() + met_;
    auto at = owners_.begin();
    while (at != end && machines_[*at] != machines_[owner]) ++at;
    if (at == end) {
      met_ = std::min(met_ + 1, depth_);
      at = owners_.begin() + met_ - 1;
    }
    std::copy_backward(owners_.begin(), at, at + 1);
    owners_[0] = owner;
  }
  std::uint32_t operator[](std::size_t i) const { return owners_[i]; }

 private:
  const std::vector<std::uint64_t>& machines_;
  std::array<std::uint32_t, kReplicasJudged> owners_{};
  std::ptrdiff_t depth_, met_ = 0;
};

// Sum over 1..3 replicas of the squared relative deviations from a fair share: an even one, but for
// nodes that are to have more or less (`weights`, on average 1). Each node has a vnode.
double unevenness(const std::vector<Taken>& vnodes, const std::vector<double>& weights,
                  const std::vector<std::uint64_t>& machines, std::size_t depth) {
  const std::size_t nodes = weights.size();
  OwnersAhead ahead(depth, machines);
  // Once around, so that the last vnodes know who follows them.
  for (std::size_t i = vnodes.size(); i-- > 0;) ahead.step_back(vnodes[i].owner);
  std::vector<double> owned(depth * nodes);  // as the first; as the second; as the third
  for (std::size_t i = vnodes.size(); i-- > 0;) {
    ahead.step_back(vnodes[i].owner);
    const Slot previous = vnodes[i == 0 ? vnodes.size() - 1 : i - 1].slot;
    // 0 for a lone vnode, which is as even anywhere.
    const double length = static_cast<Slot>(vnodes[i].slot - previous);
    for (std::size_t d = 0; d < depth; ++d) owned[d * nodes + ahead[d]] += length;
  }
  double sum = 0;
  std::vector<double> shares(nodes);
  for (std::size_t d = 0; d < depth; ++d) {
    const double even =
        static_cast<double>(kSlotCount) * static_cast<double>(d + 1) / static_cast<double>(nodes);
    for (std::size_t node = 0; node < nodes; ++node) {
      shares[node] += owned[d * nodes + node];
      const double fair = std::min(even * weights[node], static_cast<double>(kSlotCount));
      sum += (shares[node] / fair - 1) * (shares[node] / fair - 1);
    }
  }
  return sum;
}

// Both sorted.
void join(const std::vector<Taken>& old, const std::vector<Slot>& slots, std::uint32_t joiner,
          std::vector<Taken>& out) {
  out.clear();
  auto next = slots.begin();
  for (const Taken& one : old) {
    for (; next != slots.end() && *next < one.slot; ++next) out.push_back({*next, joiner});
    out.push_back(one);
  }
  for (; next != slots.end(); ++next) out.push_back({*next, joiner});
}

// The ring without one node, as far as others share their load with it.
struct Others {
  std::vector<bool> claimed = std::vector<bool>(kSlotCount);  // by anybody
  std::vector<Taken> vnodes;
  std::vector<double> weights;          // the one left out comes last
  std::vector<Slot> own;                // of that one
  std::vector<std::uint64_t> machines;  // in the order of `weights`
};

// `given` is the machine in its record, which counts if it is not on the ring.
std::uint64_t machine_on(const Ring& ring, const NodeId& node, std::uint64_t given) {
  const auto at = std::ranges::lower_bound(ring.nodes(), node);
  if (at == ring.nodes().end() || *at != node) return given != 0 ? given : machine_begun_by(node);
  return ring.machine_ids()[static_cast<std::size_t>(at - ring.nodes().begin())];
}

Others others_than(const Ring& ring, const NodeId& node, const std::string& rack, std::size_t count,
                   std::uint64_t machine = 0) {
  Others out;
  std::vector<NodeId> nodes = ring.rivals_of(rack);
  std::erase(nodes, node);
  std::vector<std::size_t> counts(nodes.size());
  for (const Ring::Vnode& vnode : ring.vnodes()) {
    if (vnode.node == node) {
      out.own.push_back(vnode.slot);
      continue;
    }
    const auto at = std::lower_bound(nodes.begin(), nodes.end(), vnode.node);
    out.claimed[vnode.slot] = true;
    if (at == nodes.end() || *at != vnode.node) continue;  // of another rack
    const auto index = static_cast<std::uint32_t>(at - nodes.begin());
    ++counts[index];
    out.vnodes.push_back({vnode.slot, index});
  }
  counts.push_back(count);
  nodes.push_back(node);
  for (const NodeId& one : nodes) out.machines.push_back(machine_on(ring, one, machine));
  const std::size_t sum = out.vnodes.size() + count;
  for (const std::size_t one : counts) {
    out.weights.push_back(static_cast<double>(one * counts.size()) / static_cast<double>(sum));
  }
  return out;
}

// The most even one of what `draw` gives for each round.
template <typename Draw>
std::vector<Slot> best_of(const Others& others, Draw draw) {
  const auto node = static_cast<std::uint32_t>(others.weights.size() - 1);
  const std::size_t depth =
      std::min(kReplicasJudged, std::set(others.machines.begin(), others.machines.end()).size());
  std::vector<Taken> after;
  std::vector<Slot> best;
  double best_score = std::numeric_limits<double>::infinity();
  for (std::uint64_t round = 0; round < kCandidates; ++round) {
    std::vector<Slot> slots = draw(round);
    if (slots.empty()) return slots;
    join(others.vnodes, slots, node, after);
    const double score = unevenness(after, others.weights, others.machines, depth);
    if (score < best_score) {
      best_score = score;
      best = std::move(slots);
    }
  }
  return best;
}

// One of every few neighbours.
std::vector<Slot> some_of(const std::vector<Slot>& slots, const NodeId& node, std::uint64_t round,
                          std::size_t count) {
  std::vector<Slot> out;
  for (std::size_t i = 0; i < count; ++i) {
    const std::size_t from = i * slots.size() / count, to = (i + 1) * slots.size() / count;
    ByteWriter seed(32);
    seed.raw(node.view());
    seed.number(round);
    seed.number(static_cast<std::uint64_t>(i));
    out.push_back(slots[from + hash64(seed.bytes()) % (to - from)]);
  }
  return out;
}

}  // namespace

std::vector<Slot> allocate_slots(const Ring& ring, const NodeId& joiner, std::size_t count,
                                 const std::string& rack, std::uint64_t machine) {
  count = std::clamp<std::size_t>(count, 1, kSlotCount);
  // One that allocates again: its old claims do not count.
  const Others others = others_than(ring, joiner, rack, count, machine);
  return best_of(others, [&](std::uint64_t round) {
    return candidate_slots(others.claimed, joiner, round, count);
  });
}

std::vector<Slot> resize_slots(const Ring& ring, const NodeId& node, std::size_t count,
                               const std::string& rack) {
  count = std::clamp<std::size_t>(count, 1, kSlotCount);
  Others others = others_than(ring, node, rack, count);
  const std::vector<Slot>& own = others.own;
  if (count <= own.size()) {
    return best_of(others, [&](std::uint64_t round) { return some_of(own, node, round, count); });
  }
  for (const Slot slot : own) others.claimed[slot] = true;
  return best_of(others, [&](std::uint64_t round) {
    std::vector<Slot> slots = candidate_slots(others.claimed, node, round, count - own.size());
    slots.insert(slots.end(), own.begin(), own.end());
    std::sort(slots.begin(), slots.end());
    return slots;
  });
}

}  // namespace parley::ring
