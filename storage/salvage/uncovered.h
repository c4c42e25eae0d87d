// A record is *uncovered* if a newer entry of its key may have been lost, so that it may be an
// older version, or one that was erased. This is a set of the tokens of such records. It stays
// small by taking in their neighbours, but never those of another range. Pure.
//
//   whole ranges u64 (a bit each), shift u8, then each token >> shift u64
#pragma once

#include <bitset>
#include <optional>
#include <set>

#include "base/bytes.h"
#include "storage/run/range.h"

namespace parley::storage {

class Uncovered {
 public:
  static constexpr std::size_t kMaxPrefixes = 4096;

  void add(Token token);
  void add(const Uncovered& other);
  void add_range(RangeNumber range) { ranges_.set(range); }

  bool is_empty() const { return ranges_.none() && prefixes_.empty(); }
  bool is_everything() const { return ranges_.all(); }
  bool contains(Token token) const {
    return ranges_[range_of(token)] || prefixes_.contains(token >> shift_);
  }
  bool touches(RangeNumber range) const;

  Bytes encode() const;
  static std::optional<Uncovered> decode(ByteView bytes);

 private:
  void widen();

  std::bitset<kRanges> ranges_;
  std::uint8_t shift_ = 0;
  std::set<Token> prefixes_;
};

}  // namespace parley::storage
