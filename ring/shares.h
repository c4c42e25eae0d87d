// How two rings differ: who owns how much under each, and who gains what between them. Pure.
#pragma once

#include <map>

#include "ring/ring.h"

namespace parley::ring {

// Shares of all slots, 0..1.
struct Shares {
  double before = 0, after = 0;
  double gains = 0;  // owned under the later ring only
};
// Of every node that is on one of the rings.
std::map<NodeId, Shares> compare_shares(const Ring& before, const Ring& after, std::size_t count);
std::map<NodeId, Shares> compare_shares(const Ring& before, const Ring& after, Factors earlier,
                                        Factors later);
inline std::map<NodeId, Shares> compare_shares(const Ring& before, const Ring& after,
                                               Factors factors) {
  return compare_shares(before, after, factors, factors);
}

// Shares of the slots of which at least one owner, most owners and all owners are among `lost`.
struct LostShares {
  double some = 0, most = 0, all = 0;
};
LostShares shares_without(const Ring& ring, const std::vector<NodeId>& lost, std::size_t count);
// With centres, `most` is about the owners in any one centre, and the others are about all owners.
LostShares shares_without(const Ring& ring, const std::vector<NodeId>& lost, Factors factors);

}  // namespace parley::ring
