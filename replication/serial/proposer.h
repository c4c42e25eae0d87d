// What a key's leader sends next: Paxos on the key's whole state, as in CASPaxos (Rystsov 2018).
// Pure.
//
// In each round the leader changes its own record and sends it to the owners, which merge it. An
// owner votes if its promise is then the leader's ballot. A round needs a majority and the leader's
// own disk: an owner that loses its disk so gets its promise back when it rebuilds.
//
//   Prepare  Raise the promise, and learn what a majority holds. This is left out while the record
//            is the last proposal that this leader saw chosen, among the same owners.
//   Confirm  Send plain writes that the last round did not carry. A replica drops them once its
//            proposal has them, and that proposal may lose. Then the next leader must find them.
//   Propose  Absorb the plain writes, and apply the waiting requests in order.
//
// Any owner may lead, since a rival only costs time.
#pragma once

#include <span>
#include <vector>

#include "replication/serial/execution.h"

namespace parley::replication {

// What a leader remembers between rounds, never on its disk.
struct LeaderMemory {
  std::uint64_t chosen = 0;   // the fingerprint of its last proposal, if that was chosen
  Ballot prepared = {};       // by the last round, if that was no proposal
  VersionSet confirmed = {};  // the plain part of that round
  VersionSet learned = {};    // what that round sent and heard
};
std::uint64_t fingerprint(const Proposal::Id& id);

enum class Phase : std::uint8_t { Prepare, Confirm, Propose };
const char* to_text(Phase phase);

struct RoundDecision {
  Phase phase = Phase::Prepare;
  SerialRecord record;
  std::vector<SerialReply> replies = {};  // of a proposal: to the first so many requests
  std::size_t work = 0;
};

RoundDecision decide_round(const VersionSet& own, const LeaderMemory& memory,
                           std::span<const SerialRequest* const> requests,
                           const RoundSettings& settings);

// A round would make the key serial, and a CRDT would need a majority from then on. A mistaken
// command must not do that.
std::optional<Error> refusal_for_crdt(const VersionSet& own,
                                      std::span<const SerialRequest* const> requests, WallTime now);

enum class Vote : std::uint8_t { Yes, Preempted, Forgotten };
// Of an owner that has merged a record with this promise and proposal, and now holds `held`.
Vote vote_of(const VersionSet& held, const Ballot& promise, const Proposal::Id& proposal);

}  // namespace parley::replication
