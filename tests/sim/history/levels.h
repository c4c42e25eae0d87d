// What levels ask for, in the checkers' own words: whoever counts with production's would not see
// it count wrongly.
#pragma once

#include <cstddef>
#include <string>
#include "tests/sim/history/spread.h"

namespace parley::sim {

// Replicas of a key in the keyspace `default` at first; no cluster here has fewer nodes.
inline constexpr std::size_t kReplicas = 3;
// Two majorities of three have a replica in common.
inline constexpr std::size_t kMajority = 2;

inline constexpr std::size_t kMaxReplicas = 5;

// How many owners the keys of a keyspace have during a run, in which factors and members change.
struct Replicas {
  std::size_t min = kReplicas, max = kReplicas;
  // Only runs with data centres have these. The numbers above are totals there.
  const Spreads* spreads = nullptr;
  std::size_t dc = 0;  // that a call asks

  Replicas at(std::size_t asked) const { return {min, max, spreads, asked}; }
  bool varies() const { return spreads != nullptr ? spreads->all().size() > 1 : min != max; }
  std::size_t min_in_dc() const { return spreads != nullptr ? spreads->min_in_dc() : min; }
};

// Replicas that must ack or answer (api/parley.capnp, Level). 0: no such level.
inline std::size_t replicas_asked(const std::string& level, std::size_t owners = kReplicas) {
  if (level.empty() || level.ends_with("quorum")) return owners / 2 + 1;  // the default
  if (level == "all") return owners;
  if (level == "one" || level == "any") return 1;
  const bool digit = level.size() == 1 && level[0] >= '1' && level[0] <= '9';
  return digit ? static_cast<std::size_t>(level[0] - '0') : 0;
}

// The scopes in whose promises a call at this level takes part.
inline Scopes scopes_of(const std::string& level, Replicas replicas) {
  if (level == "any") return 0;
  if (replicas.spreads != nullptr) return replicas.spreads->covered_by(level, replicas.dc);
  return replicas_asked(level, replicas.max) > replicas.max / 2 ? only(kQuorumScope) : 0;
}

inline bool level_counts(const std::string& level, Replicas replicas = {},
                         Scope scope = kQuorumScope) {
  return has_scope(scopes_of(level, replicas), scope);
}

inline bool asks_all(const std::string& level, Replicas replicas) {
  return replicas.spreads != nullptr ? level == "all"
                                     : replicas_asked(level, replicas.max) == replicas.max;
}

}  // namespace parley::sim
