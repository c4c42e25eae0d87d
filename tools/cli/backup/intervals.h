// The intervals into which a backup divides slots with many records, and how a scan's rows become
// intervals. Pure.
#pragma once

#include <span>
#include <vector>

#include "tools/cli/backup/manifest.h"

namespace parley::cli::backup {

// It ends where the next one begins, or with its slot. An undivided slot is one interval.
struct SavedInterval {
  client::KeyBound after;
  SavedSlot saved = {};
  // These two are not stored.
  bool is_current = false;  // its rows are taken from the earlier backup
  bool is_dense = false;    // it is a divided slot, or a piece of one
  bool operator==(const SavedInterval&) const = default;

  Slot slot() const { return slot_of(after.token); }
};
using Intervals = std::vector<SavedInterval>;  // in order, and without gaps
using IntervalSpan = std::span<const SavedInterval>;

// Behind the last slot, it is the end of the ring.
inline client::KeyBound start_of_slot(std::uint32_t slot) { return {Token{slot} << 48U}; }

SavedSlot total_of(IntervalSpan intervals);
// The keys of the intervals from `first` to before `end`.
client::KeyInterval keys_of(const Intervals& all, std::size_t first, std::size_t end);
// Where the next slot begins.
std::size_t end_of_slot(const Intervals& all, std::size_t first);

// One line for the intervals of a slot. Empty: they are not worth saving.
Bytes encode_intervals(IntervalSpan slot);
// Empty: the line is malformed.
Intervals decode_intervals(ByteView line);

class IntervalCutter {
 public:
  static constexpr std::size_t kRecords = 64, kBytes = 32_KiB;

  // Appends intervals to `out` that cover `keys`.
  IntervalCutter(const client::KeyInterval& keys, Intervals& out);
  // Takes each record in order, with the bytes of its row.
  void add(const client::KeyBound& key, const SavedSlot& record, std::size_t bytes);
  void finish();

 private:
  void begin(client::KeyBound after);
  void advance_to(Slot slot);

  Intervals& out_;
  const Slot last_slot_;
  client::KeyBound last_key_;
  std::size_t records_ = 0, bytes_ = 0;  // in the last interval
  bool follows_cut_ = false;
};

}  // namespace parley::cli::backup
