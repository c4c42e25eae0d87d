// SerialRecord: the record of a key that has a leader. It holds the state of a Paxos acceptor, and
// merges like any record, so hints, repair, rebuilds and changes of the ring carry that state
// without knowing of it. serial/proposer.h has the protocol. A value; pure.
#pragma once

#include <cstdint>

#include "replication/version/version.h"

namespace parley::replication {

struct Ballot {
  WallTime time = {};
  std::uint64_t nonce = 0;
  auto operator<=>(const Ballot&) const = default;
};

// The whole state of the key, as a leader wants it.
struct Proposal {
  struct Id {
    Ballot ballot;
    std::uint64_t sequence = 0;  // 0: there is no proposal
    auto operator<=>(const Id&) const = default;
  };
  Id id;
  VersionSet set;
  std::uint64_t counter = 0;  // the last number that a dot, token or id had; it is a Stamp too
  std::uint64_t fence = 0;    // as in values::KeyState
  Bytes results;              // serial/result_log.h
  WallTime needed_until;      // no purge up to this time may erase it
  bool operator==(const Proposal&) const = default;
};

struct SerialRecord {
  static constexpr std::uint8_t kFormat = 2;  // the first byte; that of a plain set is 1

  Ballot promise;     // the greater one wins
  Proposal proposal;  // the one with the greater id wins, whole
  // Writes of nodes that knew of no promise. Empty if they add nothing to the proposal.
  VersionSet plain;

  // Of a plain set too, which has no promise.
  static SerialRecord of(const VersionSet& set);
  void merge(const SerialRecord& other);
  void drop_absorbed();
  // If a majority holds this very record, its proposal is chosen and nothing is newer.
  bool is_settled() const { return promise == proposal.id.ballot && plain.empty(); }

  Bytes encode() const;
  static Result<SerialRecord> decode(ByteView bytes);
  bool operator==(const SerialRecord&) const = default;
};

// 0: the key has none.
inline std::uint64_t fence_of(const VersionSet& set) {
  return set.serial() == nullptr ? 0 : set.serial()->proposal.fence;
}

// Of the dots that leaders give. No other is greater, so it wins among equal stamps.
const Actor& serial_actor();

}  // namespace parley::replication
