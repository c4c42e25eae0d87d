// A Decide that says how much it keeps in memory. The store's queue is bounded by
// bytes, and cannot see into a closure.
#pragma once

#include <utility>

#include "storage/store.h"

namespace parley::storage {

class HoldingDecide {
 public:
  // `bytes`: of the keys and values in `decide`. `copies`: so often whoever asked keeps what it
  // decides, until the answer.
  HoldingDecide(Decide decide, std::size_t bytes, std::size_t copies = 0)
      : decide_(std::move(decide)), bytes_(bytes), copies_(copies) {}
  std::optional<Bytes> operator()(const Found& current) const { return decide_(current); }

  // It makes room, so it is carried out also when other writes are refused for want of room.
  HoldingDecide with_reserve(bool wanted = true) && {
    uses_reserve_ = wanted;
    return std::move(*this);
  }
  static bool uses_reserve(const Decide& decide) {
    const auto* holding = decide.target<HoldingDecide>();
    return holding == nullptr ? decide.target<EraseIf>() != nullptr : holding->uses_reserve_;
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
  bool uses_reserve_ = false;
};

}  // namespace parley::storage
