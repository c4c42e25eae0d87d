// The digests and rough sizes of records that are only in runs, at about 12 bytes each. Replicas
// nearly always hold the same, so a digest spares most of them a read (docs/internals/storage.md).
//
// It may forget any digest at any time, and does so when it is full. It holds none that it was not
// given, and none that was given before the last erase() of its key.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <vector>

#include "storage/memtable/record_version.h"

namespace parley::storage {

class DigestCache {
 public:
  explicit DigestCache(std::uint64_t max_bytes);

  bool is_empty() const { return size_ == 0; }
  std::uint64_t bytes() const { return size_ * kEntryBytes; }
  // The digest 0: none. It may be that of another key with the same tag.
  Stored find(const KeyView& key) const;
  void add(const KeyView& key, Stored stored);
  void erase(const KeyView& key);
  // A size as find() gives it: off by a sixteenth at most.
  static std::uint32_t rounded(std::uint32_t bytes);

 private:
  // The upper bits of the hash of a whole key choose a list, and the next 16 are its tag. Keys with
  // one tag share an entry.
  struct [[gnu::packed]] Entry {
    std::uint16_t tag;
    std::uint64_t digest;  // plus the keyspace, on which a digest does not depend
    std::uint8_t size_class;
  };
  // Sorted by tag. A deque has blocks of one size. Vectors would all grow through the allocator's
  // sizes together, and leave as much unused memory behind as they hold.
  using List = std::deque<Entry>;
  // A list takes about 700 bytes besides its entries. In a full cache that is a byte for each.
  static constexpr std::uint64_t kEntryBytes = sizeof(Entry) + 1;

  std::size_t list_of(std::uint64_t hash) const { return hash >> (64 - bits_); }
  std::uint16_t tag_of(std::uint64_t hash) const {
    return static_cast<std::uint16_t>(hash >> (48 - bits_));
  }
  void thin_out(std::optional<List>& list);

  const std::uint64_t max_bytes_;
  int bits_ = 1;
  std::vector<std::optional<List>> lists_;  // an empty one would still take a block
  std::size_t next_thinned_ = 0;
  std::uint64_t size_ = 0;
};

}  // namespace parley::storage
