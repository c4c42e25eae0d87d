// What a scan asks for and what it answers. It goes through a keyspace in the order of the keys'
// tokens, a page at a time. A page begins at a token, or behind a key of a partition, and no node
// remembers any of it: so any node can go on, whatever has become of the ring meanwhile. A range
// read is a scan inside one partition.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "base/partitioner.h"
#include "replication/requests.h"

namespace parley::replication {

struct KeyFilter {
  Bytes prefix;
  Bytes pattern;  // as base/glob.h; empty: every key
  bool operator==(const KeyFilter&) const = default;
};

enum class ScanWants : std::uint8_t { Keys, Values, Count };

// The bounds are whole keys, and mean the same in both directions. An empty one is no bound.
struct KeyRange {
  Bytes from = {};  // included
  Bytes to = {};    // excluded
  bool is_reverse = false;
  bool operator==(const KeyRange&) const = default;
};

struct ScanRequest {
  KeyspaceId keyspace;
  Token from = 0;
  KeyFilter filter;
  ScanWants wants = ScanWants::Keys;
  std::size_t rows_most = 1000;  // Without a separator, keys with the same token stay together.
  Level level;                   // `any` is `one`: hints are not looked through
  Instant deadline;
  bool others_left = false;  // as in WriteRequest
  Token last = ~Token{0};    // the page ends there at the latest; not below `from`
  bool with_fences = false;  // a key that has a fence but no value counts too
  bool with_terms = false;   // every key that has a record counts
  // The page begins behind this key, which is ScanReply::after of the page before. nullopt: the
  // cursor is only the token `from`.
  std::optional<Bytes> after = {};
  // A range read: the prefix has to lie in one partition, and `from` and `last` do not count.
  std::optional<KeyRange> range = {};
  bool with_contexts = false;  // also where only the keys of a range are wanted
  OriginPtr origin = {};
  ReadScope scope = ReadScope::Level;
};

struct ScannedKey {
  Bytes key;
  std::vector<ReadValue> values;  // as in ReadReply; ScanWants::Values only
  std::uint64_t fence = 0;        // ScanRequest::with_fences only
  // ScanRequest::with_terms only: the slot_term() of the very record that this row was made from.
  // 0: the key had to be read, so the row may be of another record than was listed.
  std::uint64_t term = 0;
  Bytes context = {};      // as in ReadReply; only in a range read of values, or with_contexts
  bool is_serial = false;  // set together with the context
};

struct ScanReply {
  Outcome outcome = Outcome::NotWritten;  // Ok, or NotWritten: nobody can say what comes next
  std::optional<Error> error;
  std::vector<ScannedKey> rows;  // by token, then key; none where only their number is wanted
  std::uint64_t count = 0;
  Token next = 0;  // where the next page begins
  std::optional<Level> level;
  std::size_t required = 0;
  bool has_fences = false;    // they were asked for
  bool has_terms = false;     // the same
  Bytes after = {};           // the last key examined, if the page ends inside the token `next`
  std::uint64_t skipped = 0;  // deleted and expired rows that were examined
  Partitioner partitioner = {};
  Stall stall = {};
  bool is_degraded = false;  // as in ReadReply

  bool is_last() const { return next == 0 && after.empty(); }
};

}  // namespace parley::replication
