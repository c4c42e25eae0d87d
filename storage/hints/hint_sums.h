// The totals of the hints in one range, as its row of the manifest has them. Plain data.
#pragma once

#include <map>
#include <set>

#include "storage/store.h"

namespace parley::storage {

// Hints that have left may still show in `totals.oldest` and in `keyspaces`.
struct HintSum {
  HintTotals totals;
  std::set<KeyspaceNumber> keyspaces;
};
using HintSums = std::map<NodeId, HintSum>;  // only targets with hints

}  // namespace parley::storage
