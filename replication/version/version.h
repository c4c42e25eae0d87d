// Versions: dotted version vector sets with server-minted dots (Preguica et al. 2012; Riak's
// per-key epochs, riak_kv issue 679). A value; pure.
//
// Invariant everywhere: counter n of an actor in a context means that the writes 1..n of that
// actor were seen, so a version set always travels whole, never as a bare dot.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/command.h"
#include "base/ids.h"
#include "base/result.h"
#include "base/units.h"

namespace parley::replication {

// Who minted: one life of one data directory, and the epoch it used for this key. A forgotten
// record is never continued: its minter takes a new epoch.
struct Actor {
  StorageId storage;
  std::uint64_t epoch = 0;
  auto operator<=>(const Actor&) const = default;
};

// Names one write, for ever.
struct Dot {
  Actor actor;
  std::uint64_t counter = 0;
  auto operator<=>(const Dot&) const = default;
};
// "3f2a…9c:epoch:counter", whole and unambiguous.
std::string to_text(const Dot& dot);

struct RetryLog;

// What has been seen: per actor the highest counter, all below it included. A key's context also
// carries its retry log, which covers() and merge() leave aside.
class VersionVector {
 public:
  using Entry = std::pair<Actor, std::uint64_t>;
  std::uint64_t counter(const Actor& actor) const;
  bool covers(const Dot& dot) const { return dot.counter <= counter(dot.actor); }
  bool covers(const VersionVector& other) const;
  void add(const Dot& dot);  // raises to at least the dot's counter
  void reserve(std::size_t entries) { entries_.reserve(entries); }
  void merge(const VersionVector& other);
  const std::vector<Entry>& entries() const { return entries_; }  // by actor, counters > 0
  bool empty() const { return entries_.empty(); }
  std::uint32_t index_of(const Actor& actor) const;           // among the entries
  const RetryLog* retries() const { return retries_.get(); }  // null: it is empty
  void set_retries(RetryLog log);
  bool operator==(const VersionVector& other) const;

 private:
  // A context has few entries and is copied, sent and merged whole: neighbours in memory.
  std::vector<Entry> entries_;
  std::shared_ptr<const RetryLog> retries_;
};

// When a write happened, where the last writer wins: a hybrid logical clock (Kulkarni et al. 2014),
// kept per key. Milliseconds since 1970 in the upper bits, in the lower 16 a count of what
// followed.
using Stamp = std::uint64_t;  // 0: none, the key keeps siblings
inline constexpr Stamp kStampMost = Stamp{1} << 63;
// Later than all in `seen`, and the wall clock's time unless that is behind them. Raised to 1.
Stamp next_stamp(WallTime wall, Stamp seen);
inline WallTime wall_of(Stamp stamp) { return {static_cast<std::int64_t>(stamp >> 16)}; }

struct Sibling {
  Dot dot;
  bool tombstone = false;  // a delete; `value` is empty then
  OpId op;                 // nil: none given
  Bytes value;
  Stamp stamp = 0;
  // Its expiry (expiry.h), and what later versions of Parley know of it (base/items.h).
  Bytes items = {};
  // False: an unknown item with a tag below 128 changes what the value means. Readers are told so.
  bool is_understood() const;
  // Item 2, which a string lacks. It is set once, before any later item.
  ValueType type() const;
  void set_type(ValueType type);
  bool operator==(const Sibling&) const = default;
};

struct SerialRecord;

// One key's whole state: everything seen, and the values that nothing seen has replaced.
class VersionSet {
 public:
  VersionSet() = default;
  // Context and siblings are those of its proposal and its plain part together. They only show the
  // record: such a set may be merged, but not written to or edited.
  explicit VersionSet(SerialRecord record);
  const SerialRecord* serial() const { return serial_.get(); }  // null: a plain set

  const VersionVector& context() const { return context_; }
  // Sorted by dot. All that is live, retries of one op-id included.
  const std::vector<Sibling>& siblings() const { return siblings_; }
  // For expiry.h. Dots and stamps must stay as they are.
  std::span<Sibling> siblings_to_edit() { return siblings_; }
  // Adds a dot that no write has to the context.
  void add_unused_dot(const Dot& dot) { context_.add(dot); }
  // Before expiry is applied: of the siblings that readers see as one, that with the least dot.
  std::vector<Sibling> visible() const;
  bool empty() const { return context_.empty() && serial_ == nullptr; }
  // Of the one sibling that is live where the last writer wins; else 0.
  Stamp stamp() const { return siblings_.empty() ? 0 : siblings_.front().stamp; }
  std::size_t value_bytes() const;
  // The same writes without values, or with digests of them where one op-id has several.
  VersionSet without_values() const;

  // A new write: replaces what `seen` covers, adds `sibling`, whose dot must be new here. One with
  // a stamp replaces all that is here, and must win over it.
  void write(const VersionVector& seen, Sibling sibling);
  // Removes the siblings with these dots. The write() that replaces them has to follow.
  void remove(std::span<const Dot> dots);
  // Takes back siblings that the last write() has replaced, before anybody has seen this set.
  void put_back(std::vector<Sibling> replaced);
  // The one merge: commutative, associative, idempotent. Of siblings with stamps only the greatest
  // (stamp, then dot) stays, whatever was seen by whom: contexts then only say which dots are used.
  // A retry log may lower a stamp, and cannot bring back what had lost to it before.
  // True: of two of those neither had seen the other, and one is gone.
  bool merge(const VersionSet& other);
  // Joins a log whose dots this set covers, and applies its rules (retry_log.h).
  void merge_retries(const RetryLog& more);
  // merge() of the two would give this set: it knows all that `other` does, and holds nothing of
  // it. So it is with a new write that replaces what was there.
  bool replaces(const VersionSet& other) const;

  // Canonical: equal sets give equal bytes, on every node and version of this format.
  Bytes encode() const;
  // InvalidArgument for anything but the canonical bytes of a set that could have been minted
  // (sorted, no sibling outside the context, counters > 0, no sibling beside one with a stamp).
  static Result<VersionSet> decode(ByteView bytes);
  // A glance, for who only passes the bytes on.
  static bool may_be_set(ByteView bytes);

  bool operator==(const VersionSet& other) const;

 private:
  void check_invariants() const;
  bool keep_latest(const VersionSet& other);
  void merge_context(const VersionVector& other);

  VersionVector context_;
  std::vector<Sibling> siblings_;
  std::shared_ptr<const SerialRecord> serial_;
};

class Cleared;
using ClearedPtr = std::shared_ptr<const Cleared>;

// What a client saw of a key, as its token carries it.
struct CausalContext {
  CausalContext() = default;
  CausalContext(VersionVector dots, Stamp latest = 0)  // NOLINT: dots are a context
      : vector(std::move(dots)), stamp(latest) {}
  VersionVector vector;
  Stamp stamp = 0;  // of what it saw; a write after it gets a greater one
  // The client's own writes that `vector` cannot cover (write_context.h), the oldest first.
  std::vector<Dot> own_dots;
  static constexpr std::size_t kMaxOwnDots = 16;
  ClearedPtr cleared;  // what it saw of a CRDT (cleared.h); null: nothing
  bool operator==(const CausalContext&) const = default;
};

// Canonical context bytes (without authentication and `cleared`; see context_token.h).
Bytes encode_context(const CausalContext& context);
Result<CausalContext> decode_context(ByteView bytes);

}  // namespace parley::replication
