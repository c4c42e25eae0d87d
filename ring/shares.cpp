#include "ring/shares.h"

#include <algorithm>
#include <vector>

namespace parley::ring {
namespace {

using Owners = std::vector<NodeId>;

bool has(const Owners& owners, const NodeId& node) {
  return std::find(owners.begin(), owners.end(), node) != owners.end();
}

// Calls visit(share of the slots, last slot) for each range that is one under both.
template <typename Visit>
void for_each_range(const Ring& before, const Ring& after, Visit visit) {
  std::vector<Slot> ends;
  for (const Ring* ring : {&before, &after}) {
    for (const Ring::Vnode& vnode : ring->vnodes()) ends.push_back(vnode.slot);
  }
  std::sort(ends.begin(), ends.end());
  ends.erase(std::unique(ends.begin(), ends.end()), ends.end());
  for (std::size_t i = 0; i < ends.size(); ++i) {
    // As in Ring: slots wrap, and a lone end has all of them.
    const auto span = static_cast<Slot>(ends[i] - ends[i == 0 ? ends.size() - 1 : i - 1]);
    const std::size_t length = span == 0 ? kSlotCount : span;
    visit(static_cast<double>(length) / static_cast<double>(kSlotCount), ends[i]);
  }
}

template <typename Count>
std::map<NodeId, Shares> shares_under(const Ring& before, const Ring& after, Count earlier,
                                      Count later) {
  std::map<NodeId, Shares> out;
  for (const Ring* ring : {&before, &after}) {
    for (const NodeId& node : ring->nodes()) out[node];
  }
  for_each_range(before, after, [&](double share, Slot slot) {
    const Owners old = before.preference_list(slot, earlier);
    for (const NodeId& node : old) out[node].before += share;
    for (const NodeId& node : after.preference_list(slot, later)) {
      Shares& shares = out[node];
      shares.after += share;
      if (!has(old, node)) shares.gains += share;
    }
  });
  return out;
}

template <typename Count>
LostShares lost_shares(const Ring& ring, const Owners& lost, Count count) {
  LostShares out;
  for_each_range(ring, ring, [&](double share, Slot slot) {
    bool some = false, most = false, all = true;
    for (DcId dc = 0; dc < kMaxDcs; ++dc) {
      const Owners owners = ring.of(dc).preference_list(slot, count);
      const auto gone = static_cast<std::size_t>(
          std::ranges::count_if(owners, [&lost](const NodeId& owner) { return has(lost, owner); }));
      some = some || gone > 0;
      most = most || gone * 2 > owners.size();
      all = all && gone == owners.size();
    }
    if (some) out.some += share;
    if (most) out.most += share;
    if (all) out.all += share;
  });
  return out;
}

}  // namespace

std::map<NodeId, Shares> compare_shares(const Ring& before, const Ring& after, std::size_t count) {
  return shares_under(before, after, count, count);
}

std::map<NodeId, Shares> compare_shares(const Ring& before, const Ring& after, Factors earlier,
                                        Factors later) {
  return shares_under(before, after, earlier, later);
}

LostShares shares_without(const Ring& ring, const std::vector<NodeId>& lost, std::size_t count) {
  return lost_shares(ring, lost, count);
}

LostShares shares_without(const Ring& ring, const std::vector<NodeId>& lost, Factors factors) {
  return lost_shares(ring, lost, factors);
}

}  // namespace parley::ring
