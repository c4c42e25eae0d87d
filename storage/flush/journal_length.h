// How long the journal is from some commit on. It keeps one sample for each step of bytes, so an
// answer may be too large by that much. A value machine.
#pragma once

#include <algorithm>
#include <cstdint>
#include <deque>

#include "base/units.h"

namespace parley::storage {

class JournalLength {
 public:
  void add(std::uint64_t commit, std::uint64_t entry_bytes) {
    if (samples_.empty() || written_ - samples_.back().before >= step()) {
      samples_.push_back({commit, written_});
    }
    last_commit_ = commit;
    written_ += entry_bytes + kRowBytes;
  }
  // Nobody will ask about this commit or an earlier one.
  void trim(std::uint64_t commit) {
    while (samples_.size() > 1 && samples_[1].commit <= commit + 1) samples_.pop_front();
    if (commit >= last_commit_) samples_.clear();
  }

  std::uint64_t last_commit() const { return last_commit_; }
  // All that was ever added.
  std::uint64_t written() const { return written_; }
  std::uint64_t bytes() const { return samples_.empty() ? 0 : written_ - samples_.front().before; }
  std::uint64_t bytes_from(std::uint64_t commit) const {
    const auto later = std::ranges::upper_bound(samples_, commit, {}, &Sample::commit);
    return later == samples_.begin() ? bytes() : written_ - std::prev(later)->before;
  }

 private:
  static constexpr std::uint64_t kRowBytes = 16;  // without its entries
  struct Sample {
    std::uint64_t commit, before;
  };
  std::uint64_t step() const { return bytes() / 512; }

  std::deque<Sample> samples_;
  std::uint64_t last_commit_ = 0, written_ = 0;
};

}  // namespace parley::storage
