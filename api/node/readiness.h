// Readiness: whether a node serves. It comes up in these steps, and is at the first one that
// applies to it. Each kind of work begins at its own step, for the reason that is given there.
//
// An orderly stop is no step. A node that stops is not ready, so that no new clients come, but its
// copies count and its requests run until it has drained them. Nor is it a step that the
// others refuse this node (peer_refusals.h), or that it looks for them after a move
// (earlier_place.h): it is not ready, but serves as if it were cut off.
#pragma once

#include <cstdint>

namespace parley::api {

enum class Readiness : std::uint8_t {
  Failed,       // it was refused as a member, or cannot go on
  NoView,       // it is no member yet, or the members have not accepted this boot
  OldDisk,      // its disk is from before a purge
  Rebuilds,     // it lacks data that it owns
  MayRunTwice,  // another process may still run with a copy of its disk
  Joins,        // it has its data, but its join may still be aborted
  AwaitsUsers,  // it may have missed that a user was revoked
  Ready,        // the node announces itself
};

// Coordinators, feeds and purges count on its copies. The hand-over of its own join needs them.
constexpr bool has_valid_copies(Readiness readiness) { return readiness >= Readiness::Joins; }

// Requests of clients are carried out. Logins that depend on the table of users wait by themselves,
// so whoever has the cluster's secret is served before that table is up to date.
constexpr bool takes_requests(Readiness readiness) { return readiness >= Readiness::AwaitsUsers; }

}  // namespace parley::api
