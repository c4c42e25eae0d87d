// The ideal state of one key as far as the answers so far establish it: a set of dots. What reads
// at a majority may and must show follows from it. A value; pure.
#pragma once

#include <array>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "tests/sim/history/excuses.h"
#include "tests/sim/history/records.h"

namespace parley::sim {

class KeyModel {
 public:
  using Acked = std::array<replication::VersionVector, kMaxReplicas>;
  // What a read at a majority that begins now must cover, and what it may not show any more.
  struct Snapshot {
    replication::VersionVector floor, replaced;
    // What was ok at one replica, at two, and so on; and the part that no disk has lost since.
    Acked acked, intact;
  };
  const Snapshot& now() const { return now_; }

  // From here on what it replaces may be gone ...
  void begun(const WriteRecord& write);
  // ... but it was not written: nothing of that is.
  void refused(const WriteRecord& write);
  // Ok at a majority, durably. `context` and `dot`: those of its receipt. The one may leave the
  // other out, since covering it would cover a sibling that the writer has not seen.
  void established(const WriteRecord& write, const replication::VersionVector& context,
                   const std::optional<replication::Dot>& dot);
  // Ok at any number of replicas.
  void acked(const WriteRecord& write, const replication::Dot& dot, bool is_intact = true);
  // A disk that may hold the key has lost data, or its node is removed.
  void lost_copy() { now_.intact = {}; }
  // Where siblings are kept: readers see that until something may have replaced it.
  void must_be_shown(const WriteRecord& write);

  // Most disks are gone at once: nothing is established any more. What was begun may still come.
  void lost_most();

  struct SeenValue {
    replication::Dot dot;
    WriteNumber write = 0;
  };
  // One owner's copy is of an earlier day, and nobody can see it. Of what was established with its
  // word from before, a majority with it may show less, until its copy covers all of that. A read
  // that asks every owner asks one more that has it, and goes back never.
  void went_back(Instant now);
  // That copy holds this now.
  void regained(const replication::VersionVector& context, Instant now);

  // A read at a majority that began with `then`. It establishes what it saw, `memory` writes too:
  // as many replicas hold it durably (replication/read/read_merge.h).
  std::vector<Finding> judge_read(const ReadRecord& read, const Snapshot& then,
                                  const std::vector<SeenValue>& values);
  // A read sees a write if both together asked more replicas than there are.
  static bool misses(const ReadRecord& read, Replicas replicas, const Acked& acked);
  // The same of what a listing shows of the key, which establishes nothing.
  std::vector<Finding> judge_listed(const ReadRecord& read, const Snapshot& then,
                                    const std::vector<SeenValue>& values) const;
  // Where siblings are kept: had a majority a value of it then, which no delete may have seen?
  // Whatever else has replaced that value is a value too. One that an own dot names is left out.
  bool had_value(Instant then) const;
  // May a read at this level that began then count the copy that went back?
  bool may_go_back(const std::string& level, Replicas replicas, Instant begun) const;

 private:
  struct Known {
    WriteNumber write = 0;
    Instant since{};
  };
  // Established by a call that began then: a copy that goes back had to have it.
  void owe(const replication::VersionVector& context, Instant begun, Instant now);
  void judge_values(const ReadRecord& read, const Snapshot& then,
                    const std::vector<SeenValue>& values, std::vector<Finding>& out) const;
  // Whether a write has seen another attempt of it, so that the retry log may drop this one.
  bool may_be_dropped(const replication::Dot& dot, WriteNumber write) const;
  void remember(const ReadRecord& read, const std::vector<SeenValue>& values);

  Snapshot now_;
  // All that was established, with the writes' own dots: a copy that goes back is whole again when
  // it covers this.
  replication::VersionVector owed_;
  // Puts that are ok at a majority, since when; apart, those that something may have replaced.
  std::map<WriteNumber, Instant> acked_, replaceable_;
  // By what may have replaced them: those that were begun and not refused, with their contexts.
  std::map<WriteNumber, std::map<WriteNumber, replication::VersionVector>> replacers_;
  std::map<replication::Dot, Known> values_;  // that a majority has
  // What those have seen that were begun, and not refused.
  std::map<WriteNumber, replication::VersionVector> deletes_;
  // The own dots in the contexts of such puts and deletes. A later context need not cover them.
  std::map<WriteNumber, std::vector<replication::Dot>> own_dots_;
  std::map<WriteNumber, Instant> elements_;   // of a set; these for ever
  std::map<replication::Dot, Known> live_;    // shown by a majority, not yet missed by one
  std::map<replication::Dot, Instant> dead_;  // a majority had seen it and did not show it
  struct OldCopy {
    Instant since{};
    replication::VersionVector owed, has;
    std::optional<Instant> whole;  // since when
  };
  std::optional<OldCopy> old_copy_;
};

}  // namespace parley::sim
