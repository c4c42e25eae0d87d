// Factors: how many replicas of a key each data centre holds. A value; pure.
#pragma once

#include <bit>
#include <compare>
#include <cstddef>
#include <cstdint>

namespace parley::ring {

// A data centre, as the layout numbers it. All nodes of a cluster without centres are in the first.
using DcId = std::uint8_t;
inline constexpr DcId kFirstDc = 0;
inline constexpr std::size_t kMaxDcs = 16;

// A set of centres, which a loop visits in ascending order.
struct DcSet {
  std::uint16_t bits = 0;
  auto operator<=>(const DcSet&) const = default;

  static constexpr DcSet only(DcId dc) { return {static_cast<std::uint16_t>(1U << dc)}; }
  bool contains(DcId dc) const { return (bits & only(dc).bits) != 0; }
  void add(DcId dc) { bits |= only(dc).bits; }
  void remove(DcId dc) { bits &= static_cast<std::uint16_t>(~only(dc).bits); }
  bool empty() const { return bits == 0; }
  std::size_t size() const { return static_cast<std::size_t>(std::popcount(bits)); }

  struct Iterator {
    unsigned rest = 0;
    bool operator==(const Iterator&) const = default;
    DcId operator*() const { return static_cast<DcId>(std::countr_zero(rest)); }
    void operator++() { rest &= rest - 1; }
  };
  Iterator begin() const { return {bits}; }
  static Iterator end() { return {}; }
};

struct Factors {
  std::uint64_t packed = 0;  // four bits for each centre, so a factor is at most 15
  auto operator<=>(const Factors&) const = default;

  static constexpr Factors only(DcId dc, std::size_t factor) {
    return {(std::uint64_t{factor} & kMask) << kBits * dc};
  }
  std::uint32_t of(DcId dc) const {
    return static_cast<std::uint32_t>(packed >> kBits * dc & kMask);
  }
  void set(DcId dc, std::size_t factor) {
    packed = (packed & ~only(dc, kMask).packed) | only(dc, factor).packed;
  }
  bool empty() const { return packed == 0; }

  // The centres that hold replicas.
  DcSet dcs() const {
    DcSet set;
    DcId dc = 0;
    for (std::uint64_t rest = packed; rest != 0; rest >>= kBits, ++dc) {
      if ((rest & kMask) != 0) set.add(dc);
    }
    return set;
  }
  std::uint32_t total() const {
    std::uint32_t sum = 0;
    for (const DcId dc : dcs()) sum += of(dc);
    return sum;
  }

 private:
  static constexpr unsigned kBits = 4;
  static constexpr std::uint64_t kMask = 15;
};

}  // namespace parley::ring
