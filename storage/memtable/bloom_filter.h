// Tells for most keys that are not in the table that they are not, without asking it: 12 bits a
// key. It never says so of one that is. Keys that were erased stay in it until a reclaim pass
// replaces it (storage/reclaimer.h).
//
// A Bloom filter in layers, each as large as all before it: a full one is never changed. All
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
  std::uint64_t size() const { return size_; }  // keys
  std::uint64_t bytes() const { return lines_ * sizeof(Line); }

  // Gives a new filter one layer for so many keys. To clear it at once would take long, so this is
  // to be called until it says true, and nothing else meanwhile.
  bool reserve_some(std::uint64_t keys);

 private:
  struct alignas(64) Line : std::array<std::uint64_t, 8> {};
  struct Layer {
    std::vector<Line> lines;
    std::size_t left;  // keys that it still takes
  };
  void set_bits(Token token);

  std::vector<Layer> layers_;
  std::size_t lines_ = 0;  // of all layers
  std::uint64_t size_ = 0;
  // Its bits are set when the next one comes. By then its line is in the processor's cache.
  std::optional<Token> newest_;
};

}  // namespace parley::storage
