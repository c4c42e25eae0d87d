// Partitioner: gives the keys of one keyspace their tokens. Usually the whole key is hashed. If the
// keyspace has a separator, only the bytes before the first one are, and they name the key's
// partition. Records are stored by token and then by key, so a partition is one sorted stretch on
// one set of replicas (docs/internals/partitions.md).
#pragma once

#include <cstddef>
#include <optional>

#include "base/bytes.h"
#include "base/hash.h"
#include "base/ids.h"

namespace parley {

// Writes are refused if more bytes than these precede the separator.
inline constexpr std::size_t kMaxPartitionNameBytes = 255;

struct Partitioner {
  std::optional<char> separator = {};
  bool operator==(const Partitioner&) const = default;

  // A key without the separator is the name of its own partition.
  ByteView partition_of(ByteView key) const {
    return separator ? key.substr(0, key.find(*separator)) : key;
  }
  // The hash is frozen: data on disk and the routing of clients depend on it.
  Token token_of(ByteView key) const { return hash64(partition_of(key)); }
  // All keys that begin with this prefix have the token of the prefix.
  bool is_in_one_partition(ByteView prefix) const {
    return separator && prefix.find(*separator) != ByteView::npos;
  }
};

// The partitioner of keyspaces without a separator.
inline constexpr Partitioner kWholeKeys;

}  // namespace parley
