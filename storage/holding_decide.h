// A Decide that says how much it keeps in memory. The store's queue is bounded by
// bytes, and cannot see into a closure.
#pragma once

#include <utility>

#include "storage/disk/disk_budget.h"
#include "storage/store.h"

namespace parley::storage {

class HoldingDecide {
 public:
  // `bytes`: of the keys and values in `decide`. `copies`: so often whoever asked keeps what it
  // decides, until the answer.
  HoldingDecide(Decide decide, std::size_t bytes, std::size_t copies = 0)
      : decide_(std::move(decide)), bytes_(bytes), copies_(copies) {}
  std::optional<Bytes> operator()(const Found& current) const { return decide_(current); }

  // Tells how much of a full disk's reserve it may use. With any purpose but Write it may be
  // refused after it was called. For a Delete that counts in Store::undone().
  HoldingDecide with_purpose(Purpose purpose) && {
    purpose_ = purpose;
    return std::move(*this);
  }
  HoldingDecide with_reserve(bool is_delete = true) && {
    return std::move(*this).with_purpose(is_delete ? Purpose::Delete : Purpose::Write);
  }
  static Purpose purpose_of(const Decide& decide) {
    if (const auto* holding = decide.target<HoldingDecide>()) return holding->purpose_;
    return decide.target<EraseIf>() == nullptr ? Purpose::Write : Purpose::Delete;
  }

  // Both are 0 for one that does not say.
  static std::size_t bytes_of(const Decide& decide) {
    const auto* holding = decide.target<HoldingDecide>();
    return holding == nullptr ? 0 : holding->bytes_;
  }
  static std::size_t copies_of(const Decide& decide) {
    const auto* holding = decide.target<HoldingDecide>();
    return holding == nullptr ? 0 : holding->copies_;
  }

 private:
  Decide decide_;
  std::size_t bytes_, copies_;
  Purpose purpose_ = Purpose::Write;
};

}  // namespace parley::storage
