// Which keys a backup takes from an earlier one, and which it reads from the cluster. Pure.
//
// The rule. An interval that is read at quorum is saved with the sum S if the scan told the term of
// each record, and these add up to S. Failing that, a slot that is read whole is saved with S if a
// majority of its owners agreed on S before the scan, and the same owners had changed nothing after
// it. A later run keeps the rows of some neighbouring intervals only if a majority agrees on the
// total of their sums, at some time after that run began.
//
// The proof. Sums are 64-bit hashes, so let S stand for one set of records.
// 1. The saved rows are the live values of S. With terms, each row was made from the very record
//    that gave its term, whatever was written meanwhile. Without them, the rows are not older, as
//    the scan met one of the majority. They are not newer, as a quorum read stores what it returns
//    on a majority, which would have changed one of those owners. (The sum from before the scan
//    would not do: a key that is written, scanned, deleted and purged leaves the sum as it was.)
//    Intervals share no key, so the same holds for several of them and the total of their sums.
// 2. A write that a majority had before the later run began is on one of the owners that agree in
//    that run. So S has it, or what replaced it, and by 1 the rows have it too.
//
// Step 2 needs owners that have forgotten nothing, and majorities that meet. So a node counts only
// if it serves, has fetched the slot, knows of no damaged record, and has the placement of
// the node that asks. A hand-over needs both majorities (api/admin/slot_agreement.h).
//
// With data centres, read "majority" as owners that meet the run's level. Each step uses only the
// level of its own run, so the runs may differ in level and centre.
//
// Neither step depends on when the rows were saved. So the parts of an interrupted backup are
// judged like those of a finished one, and a resumed backup is as new as its last run. Nor does
// expiry matter: rows carry points in time, and another expiry makes another sum. The sum 0 stands
// for no records, so an empty Part is a valid earlier one for any keyspace.
#pragma once

#include <deque>
#include <span>
#include <vector>

#include "tools/cli/backup/intervals.h"

namespace parley::cli::backup {

bool is_current(const SavedSlot& saved, const client::SlotSum& now);
// Of a slot that was read whole between these two answers.
SavedSlot saved_slot(SavedSlot read, const client::SlotSum& before, const client::SlotSum& after);

// Finds the current intervals of the divided slots that have changed. It compares their quarters,
// then the quarters of those that differ, and so on.
class Descent {
 public:
  explicit Descent(Intervals& intervals);

  // What to ask in one call. Empty: it is over. Those that get no answer are not current.
  std::vector<client::KeyInterval> next_questions();
  void answered(std::span<const client::SlotSum> sums);

 private:
  struct Group {
    std::size_t first = 0, end = 0;
    bool siblings_differ = false;  // all of them
    std::vector<Group> quarters() const;
  };

  Intervals& intervals_;
  std::deque<Group> differing_;
  std::vector<Group> asked_;
};

// Intervals that one scan reads.
struct ScanRun {
  std::size_t first = 0, end = 0;
  SavedSlot earlier = {};  // their total
};
// In order. They cover all intervals that are not current, and gaps that cost less than a request.
std::vector<ScanRun> runs_to_read(const Intervals& earlier, std::uint64_t row_bytes);

}  // namespace parley::cli::backup
