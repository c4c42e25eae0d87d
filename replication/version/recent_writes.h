// RecentWrites: the dots of the last plain writes that reached this replica, in memory. Pure.
//
// A first attempt does not know that a retry will follow, so its record keeps nothing of it once it
// is replaced. This list bridges the time until the write comes again. A marked retry then logs
// that dot in the record (retry_log.h). A caller's repeat has no mark, so every write searches the
// list.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <vector>

#include "replication/version/retry_log.h"

namespace parley::replication {

class RecentWrites {
 public:
  static constexpr std::size_t kMaxWrites = 65'536;

  explicit RecentWrites(Instant now = {}) : complete_since_(now) {}

  void add(const Sibling& sibling, Instant now);
  // Adds the siblings of a copy that the replica has not `stored`. That includes those which it
  // knows to be replaced, since a write's copy may come after that of its successor.
  void add(const VersionSet& set, const VersionSet& stored, Instant now);
  // The attempts of the write that `context` covers. No two keys share an owner's actor, so they
  // are of that context's key.
  std::vector<LoggedAttempt> find(const WriteId& id, const VersionVector& context) const;
  // Of a stored sibling; nullopt: that is forgotten. At its origin, a write counts from when it was
  // sent.
  std::optional<bool> has_arrived_after(const Sibling& sibling, const VersionVector& context,
                                        Instant time) const;

 private:
  struct Write {
    WriteId id;
    Dot dot;
    Stamp stamp = 0;
    Instant arrived;
    std::uint64_t previous = 0;  // in its bucket
  };
  // The writes of this op-id that `context` covers, in the order of their arrival.
  std::vector<const Write*> all_of(const OpId& op, const VersionVector& context) const;

  // Writes are numbered from 1. Each bucket is a chain from its newest write, which ends at a
  // number that the ring no longer holds, so nothing is ever unlinked.
  std::deque<Write> writes_;  // a ring
  std::vector<std::uint64_t> buckets_;
  std::uint64_t added_ = 0;
  Instant complete_since_;  // what has arrived later is listed
};

// For a replica that has merged two plain sets. It logs all attempts that it knows of the retried
// siblings, so that to replace any of them replaces the write.
void log_known_attempts(VersionSet& merged, const VersionSet& local, const VersionSet& incoming,
                        const RecentWrites* recent);

}  // namespace parley::replication
