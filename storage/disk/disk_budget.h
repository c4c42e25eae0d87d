// What may still be written to a disk. Pure.
//
// A delete frees room only once it is flushed and its range is compacted, and both write before
// they free. So the room to flush all that was accepted and to compact any one range is set aside
// first. Ordinary writes leave the *reserve* free beyond that. The more an update helps to make
// room, the more of the reserve it may use (docs/internals/storage.md). The ballast is a part of
// what is set aside, and only flushes and compactions can use it.
#pragma once

#include <algorithm>
#include <cstdint>

namespace parley::storage {

enum class Purpose : std::uint8_t {
  Write,   // without room it is refused before it is decided
  Copy,    // of another replica: it may turn out to change nothing, or to shrink the record
  Urgent,  // a copy without which a read or a delete fails
  Delete,
};

// The free bytes that are kept for compactions, beyond what they have written so far.
struct CompactionRoom {
  std::int64_t claimed = 0;   // by those that run or are next; nothing else may use it
  std::int64_t headroom = 0;  // for the largest one that may become due; it includes `claimed`
  std::int64_t margin = 0;    // on top of it, for tombstones that wait for a long compaction
  bool operator==(const CompactionRoom&) const = default;
};

// All numbers are bytes.
struct DiskBudget {
  std::int64_t reserve = 0;
  std::int64_t free = 0;       // on the file system
  std::int64_t reusable = 0;   // in parley.db; negative: a checkpoint will make it grow
  std::int64_t pending = 0;    // of records that are decided and not committed
  std::int64_t unflushed = 0;  // of committed records that are in no run yet
  CompactionRoom compaction{};
  std::int64_t ballast = 0;
  bool is_exhausted = false;  // a write failed just now, whatever the numbers say

  // The journal can use the free pages of parley.db, and runs cannot.
  std::int64_t unused() const { return free + reusable; }
  std::int64_t free_for_runs() const { return free + std::min<std::int64_t>(reusable, 0); }
  // A pending record also goes to the log and the journal.
  std::int64_t owed() const { return as_run(unflushed) + 3 * pending; }
  // For ordinary writes.
  std::int64_t room() const {
    return may_log(pending) ? std::max<std::int64_t>(0, left() - compaction.margin - reserve) : 0;
  }

  bool may_grow(Purpose purpose) const {
    if (!may_log(pending)) return false;
    switch (purpose) {
      case Purpose::Write: break;
      // It may borrow what the journal will give back. So nodes that fill up together refuse new
      // writes before they refuse each other's copies, which would leave writes half done.
      case Purpose::Copy:
        return left() - compaction.margin + std::min(owed() - pending, reserve / 4) > reserve;
      case Purpose::Urgent: return left() - compaction.margin > reserve / 2;
      case Purpose::Delete: return left() > reserve / 4;
    }
    return room() > 0;
  }
  // Also if more is owed than there is, since this may lower the debt.
  bool may_shrink() const {
    return may_log(pending) && unused() - claimed_of_free() - pending >= reserve / 8;
  }
  // The flush of one range, whose records take `bytes` and replace `replaced` bytes in its runs.
  // The journal gives its room back only when all ranges are flushed. If they do not all fit,
  // because somebody else has filled the disk, room is left for deletes and for their flushes.
  bool may_flush(std::uint64_t bytes, std::uint64_t replaced) const {
    const std::int64_t unclaimed = free_for_runs() - claimed_of_free();
    const std::int64_t lendable = std::max<std::int64_t>(ballast - compaction.headroom, 0);
    const std::int64_t after = unclaimed - as_run(static_cast<std::int64_t>(bytes));
    const bool helps = replaced >= bytes || unclaimed + lendable - owed() >= reserve / 16;
    return may_log(0) && after >= (helps ? reserve / 16 - lendable : reserve / 2);
  }
  // What all compactions together may still write. They give it back, and often more.
  std::int64_t room_to_compact() const {
    return may_log(0) ? free_for_runs() + ballast - 2 * pending - reserve / 16 : 0;
  }
  // Free pages of parley.db up to this size may stay there, for the journal to use them again.
  std::uint64_t max_reusable() const { return static_cast<std::uint64_t>(room() / 4); }

  // Without the ballast, the jobs under way might reach into the reserve.
  bool needs_ballast() const { return free_for_runs() - owed() - compaction.claimed < reserve; }
  // What a growing ballast leaves free: enough for the next checkpoint and for deletes.
  std::int64_t spared_by_ballast() const {
    return std::max<std::int64_t>(reserve / 16 * 3, 256 << 10) + free - free_for_runs();
  }
  // With so much in ballast and free space together, the disk is far from full.
  std::int64_t ample_bytes() const {
    return compaction.headroom + compaction.margin + owed() + 2 * reserve + spared_by_ballast();
  }
  // The pages of a run are not full.
  static std::int64_t as_run(std::int64_t bytes) { return bytes + bytes / 2; }

 private:
  std::int64_t claimed_of_free() const {
    return std::max<std::int64_t>(compaction.claimed - ballast, 0);
  }
  std::int64_t left() const { return free_for_runs() + ballast - owed() - compaction.headroom; }
  // The log cannot use the free pages of the database. What stays is for the node's own state.
  bool may_log(std::int64_t bytes) const { return !is_exhausted && free - bytes >= reserve / 16; }
};

}  // namespace parley::storage
