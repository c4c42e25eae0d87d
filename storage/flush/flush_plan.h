// Which range is flushed next. A decider.
//
// Flushes come as late as they can, since large runs need fewer compactions. A range is due:
//
// - when the memtable is three quarters full, if it is the largest. Ranges then take turns, and
//   each is twice as large as the average when its turn comes.
// - when the journal is long, if it needs the oldest row. From half of the journal's bound on, one
//   range goes for each 64th of the bound that is written, so that they do not all come at once.
// - when its deletes would free a quarter of its runs. They write too little to push a flush.
// - when somebody has asked for it.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <optional>
#include <span>
#include <utility>

#include "storage/flush/journal_length.h"
#include "storage/run/range.h"

namespace parley::storage {

class FlushPlan {
 public:
  // A range with unflushed records, whose flush could begin now.
  struct Candidate {
    RangeNumber range = 0;
    std::uint64_t bytes = 0;         // in memory
    std::uint64_t first_commit = 0;  // that it needs of the journal
    std::uint64_t freed_bytes = 0;
    std::uint64_t run_bytes = 0;  // needed only with kMinFreedBytes
  };
  static constexpr std::uint64_t kMinFreedBytes = 256_KiB;

  FlushPlan(std::uint64_t memory_bytes, JournalLength journal)
      : memory_bytes_(memory_bytes), journal_(std::move(journal)) {}

  JournalLength& journal() { return journal_; }
  const JournalLength& journal() const { return journal_; }
  static std::uint64_t max_journal_bytes(std::uint64_t memory_bytes) {
    return std::min<std::uint64_t>(2 * memory_bytes, 1024_MiB);
  }
  std::uint64_t max_journal_bytes() const { return max_journal_bytes(memory_bytes_); }

  // These ask for what is committed by now.
  void ask(RangeNumber range) { asked_to_[range] = journal_.last_commit(); }
  void ask_all() { asked_to_.fill(journal_.last_commit()); }
  void ask_all_to(std::uint64_t commit) {
    for (std::uint64_t& to : asked_to_) to = std::max(to, commit);
  }
  void set_idle(bool is_idle) { idle_to_ = is_idle ? journal_.last_commit() : 0; }

  // `used_bytes`: of the memtable, without its cache and without what is being flushed.
  std::optional<RangeNumber> next(std::span<const Candidate> candidates,
                                  std::uint64_t used_bytes) const {
    if (candidates.empty()) return std::nullopt;
    const Candidate& oldest = *std::ranges::min_element(candidates, {}, &Candidate::first_commit);
    const std::uint64_t length = journal_.bytes_from(oldest.first_commit);
    const std::uint64_t max = max_journal_bytes();
    if (length > max) return oldest.range;
    if (used_bytes > memory_bytes_ - memory_bytes_ / 4) {
      return std::ranges::max_element(candidates, {}, &Candidate::bytes)->range;
    }
    if (length > max / 2 && journal_.written() - begun_at_ > max / kRanges) return oldest.range;
    const Candidate* best = nullptr;  // the oldest, or a busy range could starve the others
    for (const Candidate& one : candidates) {
      if (is_wanted(one) && (best == nullptr || one.first_commit < best->first_commit)) best = &one;
    }
    return best == nullptr ? std::nullopt : std::optional(best->range);
  }
  void begun() { begun_at_ = journal_.written(); }

 private:
  bool is_wanted(const Candidate& one) const {
    return one.first_commit <= std::max(asked_to_[one.range], idle_to_) ||
           one.freed_bytes >= std::max(kMinFreedBytes, one.run_bytes / 4);
  }

  const std::uint64_t memory_bytes_;
  JournalLength journal_;
  std::array<std::uint64_t, kRanges> asked_to_{};
  std::uint64_t idle_to_ = 0;
  std::uint64_t begun_at_ = 0;  // the last flush, in bytes of the journal
};

}  // namespace parley::storage
