#include "storage/hints/hint_ledger.h"

#include <algorithm>

namespace parley::storage {

HintTotals& operator+=(HintTotals& totals, const HintTotals& more) {
  totals.oldest = totals.hints == 0 ? more.oldest : std::min(totals.oldest, more.oldest);
  totals.hints += more.hints;
  totals.sole_hints += more.sole_hints;
  totals.bytes += more.bytes;
  return totals;
}

void HintLedger::add_stored(const NodeId& target, const HintTotals& more) {
  const HintTotals& totals = totals_[target] += more;
  ages_[target] = {{totals.oldest, totals.hints}};
}

void HintLedger::raise_oldest(const NodeId& target, WallTime oldest) {
  if (!totals_.contains(target)) return;
  auto& ages = ages_[target];
  for (; ages.begin()->first < oldest; ages.erase(ages.begin()))
    ages[oldest] += ages.begin()->second;
  totals_[target].oldest = ages.begin()->first;
}

void HintLedger::take_bytes(const NodeId& target, std::uint64_t bytes) {
  const auto found = totals_.find(target);
  if (found != totals_.end()) found->second.bytes -= std::min(found->second.bytes, bytes);
}

void HintLedger::change(const NodeId& target, const std::optional<HintShare>& before,
                        const std::optional<HintShare>& after) {
  // Added first, so that a target whose only hint changes keeps its entry.
  if (after) add(target, *after);
  if (before) take(target, *before);
}

void HintLedger::add(const NodeId& target, const HintShare& share) {
  ++ages_[target][share.created];
  totals_[target] += {1, share.sole, share.bytes, share.created};
}

void HintLedger::take(const NodeId& target, const HintShare& share) {
  auto& ages = ages_[target];
  HintTotals& totals = totals_[target];
  // A hint of the start, or one that has rotted, names another time than the one that was added.
  const auto exact = ages.find(share.created);
  const auto age = exact != ages.end() ? exact : ages.begin();
  if (age != ages.end() && --age->second == 0) ages.erase(age);
  totals.hints -= std::min<std::uint64_t>(totals.hints, 1);
  totals.sole_hints -= std::min<std::uint64_t>(totals.sole_hints, share.sole ? 1 : 0);
  totals.sole_hints = std::min(totals.sole_hints, totals.hints);
  totals.bytes -= std::min<std::uint64_t>(totals.bytes, share.bytes);
  if (totals.hints == 0 || ages.empty()) {
    totals_.erase(target);
    ages_.erase(target);
  } else {
    totals.oldest = ages.begin()->first;
  }
}

}  // namespace parley::storage
