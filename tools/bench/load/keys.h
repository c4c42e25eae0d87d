// The keys and values of a load. Keys are made by a seed, so that no run meets those of an earlier
// one. No value is ever written twice, since a store may leave out a write that changes nothing;
// and each tells under which key, and as which write, it was written.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/random.h"
#include "base/result.h"

namespace parley::bench {

inline constexpr std::size_t kKeySizeLeast = 16, kValueSizeLeast = 16;

// Each call has another seed.
Random fresh_random();

class KeyBook {
 public:
  KeyBook(std::uint64_t keys, std::size_t key_size, std::size_t value_size, Random random);

  // What is known of a key that was written once at least.
  struct Known {
    Bytes context;                   // for its next write
    std::uint64_t acknowledged = 0;  // the newest write that every quorum read must see
    bool writing = false;
  };

  std::uint64_t keys() const { return known_.size(); }
  Known& known(std::uint64_t key) { return known_[key]; }
  // Numbers from keys() on are keys too: they are for one write each.
  std::uint64_t fresh_key() { return fresh_++; }

  // These two hold until their next call.
  ByteView name(std::uint64_t key);
  ByteView value(std::uint64_t key, std::uint64_t write);
  // From 1 on.
  std::uint64_t next_write() { return ++writes_; }
  // Which write of this key the value comes from; nullopt: from none.
  std::optional<std::uint64_t> write_of(std::uint64_t key, ByteView value) const;

 private:
  std::uint64_t word_of(std::uint64_t key) const;
  ByteView filling(std::uint64_t write) const;

  const std::uint64_t seed_;
  std::vector<Known> known_;
  std::uint64_t fresh_;
  std::uint64_t writes_ = 0;
  Bytes pool_;  // that values are cut out of
  Bytes name_, value_;
};

// Which key is next.
class Draw {
 public:
  // "uniform"; "zipf" or "zipf:0.8", as in YCSB; "hot:5": nine of ten requests are for five keys.
  static Result<Draw> parse(std::string_view text, std::uint64_t keys);

  std::uint64_t next(Random& random) const;

 private:
  explicit Draw(std::uint64_t keys) : keys_(keys) {}
  void prepare_zipf(double theta);

  std::uint64_t keys_;
  std::uint64_t hot_ = 0;  // 0: none
  double theta_ = 0;       // 0: no Zipf distribution
  double zeta_ = 0, eta_ = 0;
};

}  // namespace parley::bench
