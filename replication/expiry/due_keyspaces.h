// DueKeyspaces: DueSlots for each keyspace in which something will be due. Pure.
#pragma once

#include <map>

#include "replication/expiry/due_slots.h"
#include "storage/store.h"

namespace parley::replication {

class DueKeyspaces {
 public:
  struct Range {
    storage::KeyspaceNumber keyspace = 0;
    DueSlots::Range slots;
    bool operator==(const Range&) const = default;
  };

  bool contains(storage::KeyspaceNumber keyspace) const { return due_.contains(keyspace); }
  void lower(const Range& range, WallTime time) {
    std::optional<DueSlots>& slots = due_.try_emplace(range.keyspace, std::in_place).first->second;
    if (slots) slots->lower(range.slots, time);
  }
  // All its slots are due. That takes no memory until its turn comes.
  void lower_all(storage::KeyspaceNumber keyspace) { due_[keyspace].reset(); }
  template <typename Predicate>
  void forget_if(const Predicate& is_gone) {
    std::erase_if(due_, [&](const auto& one) { return is_gone(one.first); });
  }

  // `latest` if nothing is due before it.
  WallTime earliest(WallTime latest) const {
    for (const auto& [keyspace, slots] : due_)
      latest = std::min(latest, slots ? slots->earliest().value_or(latest) : WallTime{});
    return latest;
  }

  // As DueSlots::take(). A round goes through one keyspace after the other.
  std::optional<Range> take(WallTime time, std::size_t max_gap = 0) {
    for (auto at = due_.lower_bound(next_); at != due_.end();) {
      next_ = at->first;
      std::optional<DueSlots>& slots = at->second;
      if (!slots) slots.emplace().lower(DueSlots::kAll, {});
      if (const auto range = slots->take(time, max_gap)) return Range{next_, *range};
      at = slots->is_empty() ? due_.erase(at) : std::next(at);
    }
    next_ = 0;
    return std::nullopt;
  }

 private:
  std::map<storage::KeyspaceNumber, std::optional<DueSlots>> due_;  // nullopt: all are due
  storage::KeyspaceNumber next_ = 0;
};

}  // namespace parley::replication
