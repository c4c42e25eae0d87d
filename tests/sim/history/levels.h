// What levels ask for, in the checkers' own words: whoever counts with production's would not see
// it count wrongly.
#pragma once

#include <cstddef>
#include <string>

namespace parley::sim {

// Replicas of a key in the keyspace `default` at first; no cluster here has fewer nodes.
inline constexpr std::size_t kReplicas = 3;
// Two majorities of three have a replica in common.
inline constexpr std::size_t kMajority = 2;

inline constexpr std::size_t kMaxReplicas = 5;

// How many owners the keys of a keyspace have during a run, in which factors and members change.
struct Replicas {
  std::size_t min = kReplicas, max = kReplicas;
};

// Replicas that must ack or answer (api/parley.capnp, Level). 0: no such level.
inline std::size_t replicas_asked(const std::string& level, std::size_t owners = kReplicas) {
  if (level.empty() || level == "quorum") return owners / 2 + 1;  // the default
  if (level == "all") return owners;
  if (level == "one" || level == "any") return 1;
  const bool digit = level.size() == 1 && level[0] >= '1' && level[0] <= '9';
  return digit ? static_cast<std::size_t>(level[0] - '0') : 0;
}

// Does it take part in the promises of a majority?
inline bool level_counts(const std::string& level, Replicas replicas = {}) {
  return level != "any" && replicas_asked(level, replicas.max) > replicas.max / 2;
}

}  // namespace parley::sim
