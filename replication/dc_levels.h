// What levels mean for a whole keyspace with data centres, whatever the key. All of it holds for a
// cluster without centres too. Pure.
#pragma once

#include <optional>

#include "replication/level.h"

namespace parley::replication {

// The longest round trip between two centres for which the default options are made.
inline constexpr Duration kMaxWanRoundTrip = 200ms;

// Whether the level counts only the centre that is asked, even if no replica there is up.
inline bool is_local_level(const Level& level) {
  return level.kind == Level::Kind::LocalQuorum || level.kind == Level::Kind::Number;
}

// A majority of the owners in `required` of these centres.
struct Majorities {
  ring::DcSet dcs = {};  // empty: the level counts single owners
  std::size_t required = 0;
};
// What the level needs for a request in the centre `at`. The factors of `copies` are the owners of
// a key in each centre.
Majorities majorities_of(const Level& level, const membership::Distribution& copies, ring::DcId at);
// The fewest replicas that meet it.
std::size_t required_replicas(const Level& level, const membership::Distribution& copies,
                              ring::DcId at);
// Whether it is met if so many of them are `up` in each centre. `any` counts as `one`.
bool is_level_met(const Level& level, const membership::Distribution& copies, ring::DcId at,
                  ring::Factors up);

// Unavailable, with the cause and the cure, if the centre lacks some of the keyspace's data.
std::optional<Error> refusal_of_local_levels(const membership::View& view,
                                             const membership::KeyspaceRecord& keyspace,
                                             ring::DcId dc);
// `local_quorum` if there are centres and this node's serves it, and otherwise `quorum`.
Level nearest_majority(const membership::View& view, const membership::KeyspaceRecord& keyspace);
// Whether a request at this node waits for another centre although all local owners answer.
bool needs_other_dc(const membership::View& view, const membership::KeyspaceRecord& keyspace,
                    const Level& level);

}  // namespace parley::replication
