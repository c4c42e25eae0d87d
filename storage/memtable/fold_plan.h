// When the fold goes on, and how much of the journal is needed. A decider.
//
// The fold goes round and round the records in the order of their keys, a slice at a time, and only
// as fast as writes push it: while more than three quarters of the memory are not in the table, and
// by one round for each `memory_bytes` written to the journal. So its cost is spread evenly over
// the writes. And it always meets the records that have waited longest, where they lie twice as
// close together as on average: more of them share a page of the table.
//
// When the fold has left a stretch, the table has all that the journal held of it when the fold
// entered it. That is the stretch's mark. The stretch that the fold is in has the oldest mark, so
// the journal is not needed up to there.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <limits>
#include <optional>
#include <utility>

#include "storage/memtable/fold_marks.h"
#include "storage/store.h"

namespace parley::storage {

class FoldPlan {
 public:
  // The end of the journal at some time.
  struct Moment {
    std::uint64_t commits = 0;
    std::uint64_t bytes = 0;  // that it had at the start, and got since
  };

  // A journal that is too long at the start is made up for at once.
  FoldPlan(std::uint64_t memory_bytes, const FoldMarks& marks, Moment now)
      : memory_bytes_(memory_bytes),
        marks_(marks),
        now_(now),
        entered_(now),
        paid_(std::min(now.bytes, memory_bytes)) {
    if (marks.next == 0) return;
    after_ = {std::numeric_limits<KeyspaceNumber>::max(), FoldMarks::first_of(marks.next) - 1, {}};
  }

  Moment now() const { return now_; }
  void wrote(std::uint64_t commits, std::uint64_t bytes) { now_ = {commits, now_.bytes + bytes}; }

  // `unfolded_bytes`: with whatever else is to make the fold begin earlier.
  // `needs_room`: on the disk. What was erased is room again only when the fold has been there.
  bool is_due(std::uint64_t unfolded_bytes, bool needs_room) const {
    return unfolded_bytes > memory_bytes_ - memory_bytes_ / 4 ||
           now_.bytes - paid_ > memory_bytes_ / kStretches ||
           (needs_room ? now_.bytes : std::max(flush_to_, idle_at_)) > marked_bytes_[marks_.next];
  }
  // The fold goes on until the table has all that was written by now.
  void flush() { flush_to_ = now_.bytes; }
  // The same, but only for as long as the store is idle.
  void set_idle(bool is_idle) { idle_at_ = is_idle ? now_.bytes : 0; }
  bool is_flushed() const { return now_.bytes <= marked_bytes_[marks_.next]; }
  std::uint64_t needed_journal_bytes() const { return now_.bytes - marked_bytes_[marks_.next]; }
  // Memory drives the fold, so it writes about one record for each that changes. The limit is below
  // that of is_due(), since each slice takes memory under that one for a moment.
  bool is_heavy(std::uint64_t unfolded_bytes) const {
    return unfolded_bytes > memory_bytes_ - memory_bytes_ / 16 * 5;
  }
  // Writers are quicker than the fold, and are to wait for it.
  bool is_behind(std::uint64_t unfolded_bytes) const {
    return unfolded_bytes > memory_bytes_ - memory_bytes_ / 16 * 3;
  }
  // The next slice begins behind this key; nullopt: at the beginning of the ring.
  const std::optional<RecordKey>& after() const { return after_; }
  // The table has the slice that was taken at that moment. It ended with `last`; nullopt: with the
  // ring. True: the fold has left a stretch.
  bool folded(Moment taken, std::optional<RecordKey> last) {
    const std::size_t end = last ? FoldMarks::stretch_of(last->token) : kStretches;
    const bool has_left = marks_.next < end;
    if (!after_) entered_ = taken;
    for (; marks_.next < end; ++marks_.next, entered_ = taken) {
      marks_.commits[marks_.next] = entered_.commits;
      marked_bytes_[marks_.next] = entered_.bytes;
    }
    marks_.next %= kStretches;
    const Token tokens = (last ? last->token : UINT64_MAX) - (after_ ? after_->token : 0);
    const double share = static_cast<double>(tokens) / 0x1p64;
    paid_ += static_cast<std::uint64_t>(share * static_cast<double>(memory_bytes_));
    paid_ = std::clamp(paid_, marked_bytes_[marks_.next], taken.bytes);
    after_ = std::move(last);
    return has_left;
  }
  const FoldMarks& marks() const { return marks_; }
  // The last commit whose row of the journal is not needed; 0: all are.
  std::uint64_t journal_to() const { return marks_.commits[marks_.next]; }

 private:
  static constexpr std::size_t kStretches = FoldMarks::kStretches;

  const std::uint64_t memory_bytes_;
  FoldMarks marks_;
  std::array<std::uint64_t, kStretches>
      marked_bytes_{};  // of the same moments; 0: before the start
  Moment now_;
  Moment entered_;      // the stretch that the fold is in
  std::uint64_t paid_;  // bytes of the journal for which the fold has gone its way
  std::uint64_t flush_to_ = 0, idle_at_ = 0;  // in bytes of the journal
  std::optional<RecordKey> after_;
};

}  // namespace parley::storage
