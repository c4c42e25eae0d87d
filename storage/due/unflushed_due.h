// The due times of one range's unflushed records, by their positions (unflushed_range.h). They are
// kept in groups with their earliest times, and a group without any takes no memory. Pure.
#pragma once

#include <algorithm>
#include <map>
#include <optional>

#include "storage/due/due_index.h"

namespace parley::storage {

class UnflushedDue {
 public:
  void set(std::uint64_t position, const DueTimes& times) {
    for (const DueKind kind : {&DueTimes::expiry, &DueTimes::purge})
      set(kind == &DueTimes::expiry ? expiry_ : purge_, position, times.*kind);
  }

  void forget_before(std::uint64_t position) {
    for (Groups* groups : {&expiry_, &purge_}) {
      groups->erase(groups->begin(), groups->lower_bound(position / kGroup));
      if (groups->empty() || groups->begin()->first != position / kGroup) continue;
      Group& group = groups->begin()->second;
      std::fill_n(group.times.begin(), position % kGroup, DueTimes::kNever);
      renew(*groups, groups->begin());
    }
  }

  std::int64_t earliest(DueKind kind) const {
    std::int64_t time = DueTimes::kNever;
    for (const auto& [number, group] : of(kind)) time = std::min(time, group.earliest);
    return time;
  }

  // The first position from `from` on that is due at `time`.
  std::optional<std::uint64_t> find(DueKind kind, std::int64_t time, std::uint64_t from) const {
    for (auto at = of(kind).lower_bound(from / kGroup); at != of(kind).end(); ++at) {
      const auto& [number, group] = *at;
      if (group.earliest > time) continue;
      for (auto position = std::max(from, number * kGroup); position / kGroup == number;
           ++position) {
        if (group.times[position % kGroup] <= time) return position;
      }
    }
    return std::nullopt;
  }

 private:
  static constexpr std::uint64_t kGroup = 128;
  struct Group {
    std::int64_t earliest = DueTimes::kNever;
    std::vector<std::int64_t> times = std::vector<std::int64_t>(kGroup, DueTimes::kNever);
  };
  using Groups = std::map<std::uint64_t, Group>;

  const Groups& of(DueKind kind) const { return kind == &DueTimes::expiry ? expiry_ : purge_; }

  static void set(Groups& groups, std::uint64_t position, std::int64_t time) {
    const std::uint64_t number = position / kGroup;
    const auto at =
        time == DueTimes::kNever ? groups.find(number) : groups.try_emplace(number).first;
    if (at == groups.end()) return;
    Group& group = at->second;
    const std::int64_t before = std::exchange(group.times[position % kGroup], time);
    if (before == group.earliest && time > before) return renew(groups, at);
    group.earliest = std::min(group.earliest, time);
  }

  static void renew(Groups& groups, Groups::iterator at) {
    at->second.earliest = std::ranges::min(at->second.times);
    if (at->second.earliest == DueTimes::kNever) groups.erase(at);
  }

  Groups expiry_, purge_;
};

}  // namespace parley::storage
