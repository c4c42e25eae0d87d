// What may still be written to a disk. Pure.
//
// The room for all that was accepted is set aside first, so that the flush can end. Ordinary writes
// leave the *reserve* free beyond that. The more an update helps to make room, the more of the
// reserve it may use (docs/internals/storage.md).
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

// All numbers are bytes.
struct DiskBudget {
  std::int64_t reserve = 0;
  std::int64_t free = 0;       // on the file system
  std::int64_t reusable = 0;   // in the database file; negative: a checkpoint will make it grow
  std::int64_t pending = 0;    // of records that are decided and not committed
  std::int64_t unflushed = 0;  // of committed records that may make the table grow
  bool is_exhausted = false;   // a write failed just now, whatever the numbers say

  std::int64_t unused() const { return free + reusable; }
  // Pages of the table are not full. A pending record also goes to the log and the journal.
  std::int64_t owed() const { return unflushed + unflushed / 2 + 3 * pending; }
  // For ordinary writes.
  std::int64_t room() const {
    return may_log(pending) ? std::max<std::int64_t>(0, unused() - owed() - reserve) : 0;
  }

  bool may_grow(Purpose purpose) const {
    if (!may_log(pending)) return false;
    const std::int64_t left = unused() - owed();
    switch (purpose) {
      case Purpose::Write: break;
      // It may borrow what the journal will give back. So nodes that fill up together refuse new
      // writes before they refuse each other's copies, which would leave writes half done.
      case Purpose::Copy: return left > reserve / 4 * 3 && unused() - pending > reserve;
      case Purpose::Urgent: return left > reserve / 2;
      case Purpose::Delete: return left > reserve / 4;
    }
    return left > reserve;
  }
  // Also if more is owed than there is, since this may lower the debt.
  bool may_shrink() const { return may_log(pending) && unused() - pending >= reserve / 8; }
  // The journal gives its room back only at the end. So a flush that may not get there, because
  // somebody else has filled the disk, stops while there is room for deletes.
  bool may_flush() const {
    return may_log(0) && (unused() - owed() >= reserve / 16 || unused() >= reserve / 2);
  }
  // Otherwise it still takes the records that have become no larger.
  bool may_flush_smaller() const { return may_log(0); }
  // A step often frees more pages than it takes. If not, the rest of the reserve is for deletes.
  bool may_migrate() const { return may_log(0) && unused() - owed() >= reserve / 4 * 3; }

 private:
  // The log cannot use the free pages of the database. What stays is for the node's own state.
  bool may_log(std::int64_t bytes) const { return !is_exhausted && free - bytes >= reserve / 16; }
};

}  // namespace parley::storage
