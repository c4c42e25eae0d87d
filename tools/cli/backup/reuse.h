// Which slots a backup takes from an earlier one, and which it reads from the cluster. Pure.
//
// The rule. A slot that is read at quorum is saved with the sum S only if a majority of its owners
// agreed on S before the scan, and the same owners had changed nothing after it. A later run keeps
// these rows only if a majority agrees on S again, at some time after that run began.
//
// The proof. Sums are 64-bit hashes, so let S stand for one set of records.
// 1. The saved rows are the live values of S. They are not older, as the scan met one of the
//    majority. They are not newer, as a quorum read stores what it returns on a majority, which
//    would have changed one of those owners. (The sum from before the scan would not do: a key that
//    is written, scanned, deleted and purged leaves the sum as it was.)
// 2. A write that a majority had before the later run began is on one of the owners that agree in
//    that run. So S has it, or what replaced it, and by 1 the rows have it too.
//
// Step 2 needs owners that have forgotten nothing, and majorities that meet. So a node counts only
// if it serves, has fetched the slot, knows of no damaged record, and has the placement of
// the node that asks. A hand-over needs both majorities (api/server/admin/slot_agreement.h).
//
// Neither step depends on when the rows were saved. So the parts of an interrupted backup are
// judged like those of a finished one, and a resumed backup is as new as its last run. Nor does
// expiry matter: rows carry points in time, and another expiry makes another sum. The sum 0 stands
// for no records, so an empty Part is a valid earlier one for any keyspace.
#pragma once

#include <span>
#include <vector>

#include "tools/cli/backup/manifest.h"

namespace parley::cli::backup {

bool is_current(const SavedSlot& saved, const client::SlotSum& now);
// Of a slot that was read between these two answers.
SavedSlot saved_slot(std::uint32_t keys, const client::SlotSum& before,
                     const client::SlotSum& after);

// Slots of a part that one scan reads.
struct SlotRun {
  std::uint32_t first = 0, end = 0;
  std::uint64_t earlier_keys = 0;
  bool operator==(const SlotRun&) const = default;
};
// In order. They cover all slots that are not current, and gaps that cost less than a request.
std::vector<SlotRun> runs_to_read(const Part& earlier, std::span<const client::SlotSum> now);

}  // namespace parley::cli::backup
