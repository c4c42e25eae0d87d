// The digests and rough sizes of records that are only in runs, at about 11 bytes each. Replicas
// nearly always hold the same, so a digest spares most of them a read (docs/internals/storage.md).
//
// It may forget any digest at any time, and does so when it is full. It holds none that it was not
// given, and none that was given before the last erase() of its key.
#pragma once

#include <array>
#include <cstdint>
#include <deque>
#include <memory>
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
  // The upper bits of the hash of a whole key choose a list, the next 8 a bucket in it, and the
  // next 8 are its tag. Keys that agree in all of these share an entry.
  struct [[gnu::packed]] Entry {
    std::uint8_t tag;
    std::uint8_t size_class;
    std::uint64_t digest;  // plus the keyspace, on which a digest does not depend
  };
  struct List {
    std::size_t size_of(std::size_t bucket) const;
    void resize(std::size_t bucket, int by);
    // The entry and true, or the end of the bucket and false.
    std::pair<std::deque<Entry>::iterator, bool> find(std::size_t bucket, std::uint8_t tag);

    // Bucket after bucket. A deque has blocks of one size. Vectors would all grow through the
    // allocator's sizes together, and leave as much unused memory behind as they hold.
    std::deque<Entry> entries;
    std::array<std::uint64_t, 16> sizes{};  // four bits for each bucket
  };
  // A list takes about 800 bytes besides its entries. In a full cache that is a byte for each.
  static constexpr std::uint64_t kEntryBytes = sizeof(Entry) + 1;

  struct Address {
    std::size_t list;
    std::uint8_t bucket, tag;
  };
  Address address_of(const KeyView& key) const;
  void thin_out(std::unique_ptr<List>& list);

  const std::uint64_t max_bytes_;
  int bits_ = 1;
  std::vector<std::unique_ptr<List>> lists_;  // an empty one would still take a block
  std::size_t next_thinned_ = 0;
  std::uint64_t size_ = 0;
};

}  // namespace parley::storage
