// Spread: the owners of a key in each data centre, and what the levels need of them. The checkers
// count by this, and not by production's code. A value; pure.
#pragma once

#include <array>
#include <compare>
#include <cstddef>
#include <map>
#include <optional>
#include <set>
#include <string>

namespace parley::sim {

// A cluster without centres counts as the first one.
inline constexpr std::array<const char*, 3> kDcNames = {"east", "west", "north"};
inline constexpr std::size_t kMaxDcs = kDcNames.size();
std::size_t dc_named(const std::string& name);
using DcCounts = std::array<std::size_t, kMaxDcs>;

// A scope is a family of quorums of which any two meet: that of `quorum`, or that of `local_quorum`
// in one centre. A read has to see what was acknowledged in a scope that its level covers. A centre
// without replicas will be filled from all the others, so its scope needs a majority in each.
using Scope = std::size_t;
inline constexpr Scope kQuorumScope = 0;
constexpr Scope local_scope(std::size_t dc) { return 1 + dc; }
constexpr Scope scope_at(std::optional<std::size_t> dc) {
  return dc ? local_scope(*dc) : kQuorumScope;
}
using Scopes = unsigned;  // a bit for each
constexpr Scopes only(Scope scope) { return 1U << scope; }
constexpr bool has_scope(Scopes scopes, Scope scope) { return (scopes & only(scope)) != 0; }
inline constexpr Scopes kAllScopes = only(local_scope(kMaxDcs)) - 1;

// `local_quorum` or a number.
bool is_local_level(const std::string& level);

// In all of these, `at` is the centre that is asked.
struct Spread {
  DcCounts copies = {};
  std::array<bool, kMaxDcs> homes = {true};
  auto operator<=>(const Spread&) const = default;

  std::size_t total() const { return copies[0] + copies[1] + copies[2]; }
  bool is_met(const std::string& level, std::size_t at, const DcCounts& have) const;
  // The fewest owners that meet the level; more than total() if none do.
  std::size_t required(const std::string& level, std::size_t at) const;
  // The scopes of which these owners are a quorum.
  Scopes held_by(const DcCounts& have) const;
  // Those that are held by any owners that meet the level.
  Scopes covered_by(const std::string& level, std::size_t at) const;
};

// Those that a keyspace has had in some period. A call may have met any of them.
class Spreads {
 public:
  void add(const Spread& spread);
  const std::set<Spread>& all() const { return all_; }
  Scopes covered_by(const std::string& level, std::size_t at) const;
  // The fewest copies in a centre that has any.
  std::size_t min_in_dc() const;

 private:
  std::set<Spread> all_;
  mutable std::map<std::pair<std::string, std::size_t>, Scopes> covered_;  // a cache
};

}  // namespace parley::sim
