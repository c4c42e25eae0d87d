// The share of operations that the checkers have judged, for each kind of client by itself, so
// that a blind checker cannot hide behind the others.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "tests/sim/run/topic_counts.h"

namespace parley::sim {

// In percent, rounded down. A kind that was expected, and has counted nothing, has 0.
inline std::map<std::string, std::uint64_t> judged_shares(const TopicCounts& counts) {
  auto judged = counts.of("judged"), all = counts.of("excused");
  for (const auto& [client, n] : judged) all[client] += n;
  std::map<std::string, std::uint64_t> shares;
  for (const auto& [client, n] : all) shares[client] = n == 0 ? 0 : 100 * judged[client] / n;
  return shares;
}

}  // namespace parley::sim
