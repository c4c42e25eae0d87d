// Tells for most keys that are not in the table that they are not, without asking it: 12 bits a
// key. It never says so of one that is. Keys that were erased stay in it until the store is opened
// again.
//
// A Bloom filter in layers, each twice as large as the one before: a full one is never changed. All
// bits of a key lie in one cache line (Putze, Sanders and Singler, "Cache-, Hash- and
// Space-Efficient Bloom Filters", 2007). It knows keys by their tokens, which are hashes already.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <vector>

#include "base/ids.h"

namespace parley::storage {

class BloomFilter {
 public:
  // Once for each key: a second time would take the room of another one.
  void add(Token token);
  bool may_hold(Token token) const;

 private:
  struct alignas(64) Line : std::array<std::uint64_t, 8> {};
  struct Layer {
    std::vector<Line> lines;
    std::size_t left;  // keys that it still takes
  };
  void set_bits(Token token);

  std::vector<Layer> layers_;
  // Its bits are set when the next one comes. By then its line is in the processor's cache.
  std::optional<Token> newest_;
};

}  // namespace parley::storage
