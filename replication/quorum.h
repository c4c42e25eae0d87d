// Quorum: which owners are enough for a request. Each group of owners has a count of its own. There
// is one group, or in a hand-over the earlier and the later owners. A group counts single owners,
// or the data centres in which it has a majority. A value; pure.
#pragma once

#include <algorithm>
#include <array>
#include <bit>
#include <cstddef>
#include <cstdint>

namespace parley::replication {

class Quorum {
 public:
  using Mask = std::uint32_t;                // a bit for each place in the plan
  static constexpr std::size_t kMaxDcs = 5;  // of one keyspace
  struct Group {
    Mask owners = 0;
    std::uint32_t required = 0;  // with `required_dcs`: the fewest owners that can be enough
    std::uint32_t required_dcs = 0;
    std::array<Mask, kMaxDcs> dcs = {};  // the owners by centre, if centres are required
    bool operator==(const Group&) const = default;

    bool is_met(Mask have) const {
      return count(have & owners) >= required && (required_dcs == 0 || has_enough_dcs(have));
    }
    bool needs(Mask owner, Mask have) const {
      if ((owners & owner) == 0 || is_met(have)) return false;
      return required_dcs == 0 || std::ranges::any_of(dcs, [&](Mask dc) {
               return (dc & owner) != 0 && !has_majority(dc, have);
             });
    }

   private:
    static bool has_majority(Mask dc, Mask have) { return 2 * count(dc & have) > count(dc); }
    bool has_enough_dcs(Mask have) const {
      return std::ranges::count_if(dcs, [have](Mask dc) { return has_majority(dc, have); }) >=
             std::ptrdiff_t{required_dcs};
    }
  };

  // Any so many owners.
  Quorum(std::size_t required)  // NOLINT: a number is a quorum
      : groups_{{{~Mask{0}, static_cast<std::uint32_t>(required)}, {}}} {}
  Quorum(const Group& one, const Group& other) : groups_{one, other} {}
  bool operator==(const Quorum&) const = default;

  static std::uint32_t count(Mask mask) { return static_cast<std::uint32_t>(std::popcount(mask)); }
  static Mask bit(std::size_t owner) { return Mask{1} << owner; }
  static bool has(Mask mask, std::size_t owner) { return (mask & bit(owner)) != 0; }
  static void each(Mask mask, auto visit) {
    for (; mask != 0; mask &= mask - 1) visit(static_cast<std::size_t>(std::countr_zero(mask)));
  }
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
  // Is this owner in a group, and a centre of it, that still lacks some?
  bool needs(std::size_t owner, Mask have) const {
    return groups_[0].needs(bit(owner), have) || groups_[1].needs(bit(owner), have);
  }
  std::size_t max_required() const { return std::max(groups_[0].required, groups_[1].required); }

 private:
  std::array<Group, 2> groups_;
};

}  // namespace parley::replication
