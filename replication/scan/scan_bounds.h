// Which records a scan means, in which order, and what is wrong with a request. Pure.
#pragma once

#include <optional>

#include "replication/scan/scan.h"

namespace parley::replication {

// Only a range is read in reverse, so tokens always ascend.
struct ScanOrder {
  bool is_reverse = false;

  bool precedes(Token a, ByteView key_a, Token b, ByteView key_b) const {
    if (a != b) return a < b;
    return is_reverse ? key_b < key_a : key_a < key_b;
  }
};

struct ScanBounds {
  Partitioner partitioner = {};
  Token first = 0, last = 0;
  Bytes after = {};  // The token `first` begins behind this key, in the order of the scan.
  // It is set inside one partition, and is no wider than the prefix.
  std::optional<KeyRange> range = {};
  bool is_empty = false;

  ScanOrder order() const { return {range && range->is_reverse}; }
};

// All errors are final: TooLarge, and InvalidArgument with what to do.
Result<ScanBounds> scan_bounds(const ScanRequest& request, const Partitioner& partitioner,
                               std::size_t max_key_bytes);

// The beginning of a key as text, for messages.
std::string short_key_text(ByteView key);

}  // namespace parley::replication
