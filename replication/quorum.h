// Quorum: which owners are enough for a request. Each group of owners has a count of its own. There
// is one group, or in a hand-over the earlier and the later owners. A value; pure.
#pragma once

#include <algorithm>
#include <array>
#include <bit>
#include <cstddef>
#include <cstdint>

namespace parley::replication {

class Quorum {
 public:
  using Mask = std::uint32_t;  // a bit for each place in the plan
  struct Group {
    Mask owners = 0;
    std::uint32_t required = 0;
    bool operator==(const Group&) const = default;
    bool is_met(Mask have) const {
      return static_cast<std::uint32_t>(std::popcount(have & owners)) >= required;
    }
  };

  // Any so many owners.
  Quorum(std::size_t required)  // NOLINT: a number is a quorum
      : groups_{{{~Mask{0}, static_cast<std::uint32_t>(required)}, {}}} {}
  Quorum(Group one, Group other) : groups_{one, other} {}
  bool operator==(const Quorum&) const = default;

  static Mask bit(std::size_t owner) { return Mask{1} << owner; }
  template <typename List, typename Test>
  static Mask where(const List& owners, Test test) {
    Mask mask = 0, next = 1;
    for (const auto& owner : owners) {
      if (test(owner)) mask |= next;
      next <<= 1U;
    }
    return mask;
  }

  bool is_met(Mask have) const {
    return groups_[0].is_met(have) && (groups_[1].required == 0 || groups_[1].is_met(have));
  }
  // Is this owner in a group that still lacks some?
  bool needs(std::size_t owner, Mask have) const {
    return std::ranges::any_of(groups_, [&](const Group& group) {
      return (group.owners & bit(owner)) != 0 && !group.is_met(have);
    });
  }
  std::size_t max_required() const { return std::max(groups_[0].required, groups_[1].required); }

 private:
  std::array<Group, 2> groups_;
};

}  // namespace parley::replication
