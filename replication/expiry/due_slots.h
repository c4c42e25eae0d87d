// DueSlots: for each slot, a time before which nothing is to be done there. That spares the table
// an index by time, and takes 256 KiB however many keys there are. Pure.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <vector>

#include "base/ids.h"
#include "base/units.h"

namespace parley::replication {

class DueSlots {
 public:
  struct Range {
    Slot first = 0, last = 0;
    bool operator==(const Range&) const = default;
  };
  static constexpr Range kAll{0, kSlotCount - 1};

  void lower(Range slots, WallTime expires) {
    const auto second = static_cast<std::uint32_t>(
        std::clamp<std::int64_t>((expires.millis + 999) / 1000, 0, kNone));
    for (std::size_t i = slots.first; i <= slots.last; ++i) due_[i] = std::min(due_[i], second);
  }

  bool is_empty() const {
    return std::ranges::all_of(due_, [](std::uint32_t due) { return due == kNone; });
  }
  std::optional<WallTime> earliest() const {
    const std::uint32_t second = std::ranges::min(due_);
    return second == kNone ? std::nullopt : std::optional(WallTime{std::int64_t{second} * 1000});
  }

  // The next slots that are due at `time`, with at most `max_gap` others between two of them. They
  // are then due no more, and whoever takes them lowers them again by what is left there. nullopt
  // ends a round through all slots.
  std::optional<Range> take(WallTime time, std::size_t max_gap = 0) {
    const auto is_due = [second = time.millis / 1000](std::uint32_t due) { return due <= second; };
    const auto found =
        std::find_if(due_.begin() + static_cast<std::ptrdiff_t>(next_), due_.end(), is_due);
    const std::size_t first = next_ = static_cast<std::size_t>(found - due_.begin());
    for (std::size_t i = first; i < kSlotCount && i <= next_ + max_gap; ++i) {
      if (!is_due(due_[i])) continue;
      due_[i] = kNone;
      next_ = i + 1;
    }
    if (first < kSlotCount) return Range{static_cast<Slot>(first), static_cast<Slot>(next_ - 1)};
    next_ = 0;
    return std::nullopt;
  }

 private:
  static constexpr std::uint32_t kNone = UINT32_MAX;
  std::vector<std::uint32_t> due_ = std::vector<std::uint32_t>(kSlotCount, kNone);  // Unix time
  std::size_t next_ = 0;
};

}  // namespace parley::replication
