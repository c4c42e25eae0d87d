// The disk, as the rest of the program sees it: records, hints and small named values. Submit now,
// completion in a later turn of the loop: for writes in the order of their commits, which for those
// of one record is that of submission. A completion that reports success for a write with
// Durability::Fsync comes after the fsync of the commit that holds it.
//
// Errors of every call: Overloaded (queue full; nothing done), DiskFull (writes; nothing done; of
// a named value only when there is no room at all).
// A failed write or fsync otherwise ends the process: what the page cache then holds cannot be
// trusted (Rebello et al., ATC 2020).
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/check.h"
#include "base/ids.h"
#include "base/result.h"
#include "base/units.h"

namespace parley::storage {

// Names a keyspace on the disks; below 2^31. `default` is 1 until it is first truncated.
using KeyspaceNumber = std::uint32_t;
inline constexpr KeyspaceNumber kDefaultKeyspace = 1;

struct RecordKey {
  KeyspaceNumber keyspace = kDefaultKeyspace;
  Token token = 0;
  Bytes key;
  auto operator<=>(const RecordKey&) const = default;
};

struct HintKey {
  NodeId target;
  RecordKey record;
  auto operator<=>(const HintKey&) const = default;
};

// Both checksum and content digest of a record: XXH3-64 of the value seeded by that of the key.
// Equal on every replica that holds the same bytes; never 0 (0 means "no sound record").
std::uint64_t record_digest(ByteView key, ByteView value);

enum class Condition : std::uint8_t {
  Missing,  // no record: a true "not here"
  Sound,    // the bytes are what was written
  Damaged,  // there was a record and its checksum failed: no answer, never "not found"
};

struct Found {
  Condition condition = Condition::Missing;
  Bytes value;               // Sound only
  std::uint64_t digest = 0;  // Sound only
};

enum class Durability : std::uint8_t { Fsync, Memory };

// Decides what becomes of one record or hint. It runs on the loop, at once if the record is in
// memory. It must be pure but for what it alone owns (captured shared state is published by the
// completion). nullopt leaves the record as it is; a value replaces it, and an empty one erases a
// record. Called exactly once per submitted update, or not at all when the call fails before its
// turn.
using Decide = std::function<std::optional<Bytes>(const Found& current)>;

// A Decide that erases the record with this digest, and no later one. It is carried out also when
// other writes are refused for want of room.
struct EraseIf {
  std::uint64_t digest = 0;
  std::optional<Bytes> operator()(const Found& current) const {
    return current.digest == digest ? std::optional<Bytes>(Bytes()) : std::nullopt;
  }
};

struct Updated {
  Condition before = Condition::Missing;
  bool changed = false;
  std::uint64_t digest = 0;  // after; 0 when there is no record
  bool met_promise = false;  // set by Replica::merge: a plain set came to a serial record
};

// Of one slot: the sum (wrapping) over its records of slot_term(token, key, digest).
struct SlotDigest {
  Slot slot = 0;
  std::uint64_t sum = 0;
};

struct ListedKey {
  Bytes key;
  std::uint64_t digest = 0;  // 0: damaged here
};

struct ListedRecord {
  RecordKey key;
  Found found;
};

// How much of a record a listing needs. With less than Value, `Found::value` may hold only that.
enum class Detail : std::uint8_t { Digest, Summary, Value };
// Pure; any thread. Empty: every value is needed.
using DetailOf = std::function<Detail(const RecordKey&)>;

// The keys of one keyspace behind `after`, up to and with `last`. No record has an empty key, so a
// bound with one lies before all keys of its token.
struct KeyInterval {
  RecordKey after;
  std::optional<RecordKey> last = {};  // nullopt: to the end of the ring

  static KeyInterval of_tokens(KeyspaceNumber keyspace, Token first, Token last);
  static KeyInterval of_slot(KeyspaceNumber keyspace, Slot slot);
  bool operator==(const KeyInterval&) const = default;
};

// Asks for one page of the records in an interval, in (token, key) order. An empty page means the
// end. Nothing behind the interval is read, and a large value only if it is needed.
struct RecordScan {
  enum class Mode : std::uint8_t {
    // Background work. A page may be short, rather than wait for a walk through many erasures.
    Records,
    // Background work that gives only keys and digests, and tells no observer of damage. It ignores
    // `max_bytes` and `detail`, and fewer than `max_records` means the end.
    Keys,
    // Foreground work on an interval in one token, and bounded: if it finds only many erased
    // records, it gives the last of these as Missing, and the next page begins there.
    Forward,
    // The same for the interval's last records, in descending order. Here `last` itself is left
    // out, so the last key of one page serves as `last` of the next.
    Backward,
  };

  KeyInterval interval;
  std::size_t max_records = SIZE_MAX;
  std::size_t max_bytes = SIZE_MAX;  // of values; the first record may have more
  DetailOf detail = {};
  Mode mode = Mode::Records;

  static RecordScan keys(KeyInterval of, std::size_t max_keys) {
    return {.interval = std::move(of), .max_records = max_keys, .mode = Mode::Keys};
  }
};

struct IntervalSum {
  std::uint64_t sum = 0;      // as in SlotDigest
  std::uint64_t records = 0;  // that count in it
  bool operator==(const IntervalSum&) const = default;
};

struct TokenSize {
  Token token = 0;
  std::uint64_t records = 0, bytes = 0;
};

// Of the disk that a store is on.
struct Room {
  std::uint64_t free_bytes = UINT64_MAX;  // that can be written before writes are refused
  std::uint64_t disk_bytes = 0;           // of the file system; 0: unknown
  bool is_full() const { return free_bytes == 0; }
};

struct HintRow {
  HintKey key;
  Bytes value;  // encoded version set; empty when `damaged`
  std::uint64_t digest = 0;
  WallTime created;
  bool sole = false;  // may be the only copy of an acknowledged `any` write: never dropped
  bool damaged = false;
};

struct HintTotals {
  std::uint64_t hints = 0;
  std::uint64_t sole_hints = 0;
  std::uint64_t bytes = 0;
  WallTime oldest;
};

// A folder with runs that the store has found and cannot use (manifest/orphans.h).
struct StrayFolder {
  std::string path;
  std::uint64_t runs = 0;
  std::set<KeyspaceNumber> keyspaces = {};  // empty: they are not known
  bool operator==(const StrayFolder&) const = default;
};

// What a store may hold. It may name too much, but leaves nothing out.
struct Inventory {
  std::set<KeyspaceNumber> with_records{kDefaultKeyspace}, with_hints;
  // With damaged records of which no observer was told, such as those that were there at open.
  std::set<std::pair<KeyspaceNumber, Slot>> damaged_slots;
  std::vector<StrayFolder> strays;  // as of a moment ago, if the directory is watched
};

// Told on the loop, in commit order, before the update's own completion; that of an update of
// Durability::Memory comes first.
class RecordObserver {
 public:
  virtual ~RecordObserver() = default;
  // Digests are 0 where there was, or is, no sound record.
  virtual void record_changed(KeyspaceNumber keyspace, Token token, ByteView key,
                              std::uint64_t digest_before, std::uint64_t digest_after) = 0;
  // A read, a compaction or the scrub has met a damaged value, which may have been replaced since.
  // It may come inside a call of the store, and must not call the store.
  virtual void damage_met(const RecordKey& /*key*/) {}
};

template <typename T>
using Completion = std::function<void(Result<T>)>;

class ChangeLogs;
class DueIndex;
class StoreAdmin;

class Store {
 public:
  virtual ~Store() = default;

  // Decides all that waits and takes nothing more (Overloaded; nothing is answered after a failed
  // fsync); waits for its threads. Call it before anything ends that a Decide refers to, a store in
  // front of this one included: the destructor decides what waits, too. Once or more.
  virtual void finish() = 0;

  // --- records ---
  virtual void get(RecordKey key, Completion<Found> done) = 0;
  // What get() would answer if that needs no wait; nullptr: ask get(). Valid until the next call.
  virtual const Found* known(const RecordKey& /*key*/) { return nullptr; }
  // A hint that a record with this token is about to be used. Call it up to three times, with other
  // work in between: each call prefetches one step further. Another token starts over.
  virtual void expect(Token /*token*/) {}
  virtual void update(RecordKey key, Decide decide, Durability durability,
                      Completion<Updated> done) = 0;
  // The digest of a record that only the disk has, if it is known without a read; otherwise 0. In
  // rare cases it is that of another key, so it tells only this: if it equals the digest of some
  // value of this key, the record is that value. Rot that nobody has met yet does not show.
  virtual std::uint64_t known_digest(const RecordKey& /*key*/) { return 0; }
  // Right after known_digest() gave `digest`: as an update that decides on `value`, without a read.
  virtual void replace(RecordKey /*key*/, std::uint64_t /*digest*/, Bytes /*value*/,  // NOLINT
                       Durability /*durability*/, Completion<Updated> /*done*/) {     // NOLINT
    PARLEY_UNREACHABLE();
  }
  // `done` comes once each update that has been answered is committed or undone, also those of
  // Durability::Memory. It may come inside the call.
  virtual void after_commits(const std::function<void()>& done) { done(); }
  virtual void scan(RecordScan request, Completion<std::vector<ListedRecord>> done) = 0;
  // The sums of intervals that are in order and lie in one slot. Each key counts as of some moment
  // between the call and its answer. Reads follow the number of intervals, not of their records.
  virtual void sum_intervals(std::vector<KeyInterval> intervals,
                             Completion<std::vector<IntervalSum>> done) = 0;
  // Fewer than `parts` keys, in order, that cut an interval of one slot into parts with roughly as
  // many records. They need not be keys of records. None: the interval is small enough to list.
  virtual void split_interval(const KeyInterval& interval, std::size_t parts,
                              Completion<std::vector<RecordKey>> done) = 0;
  // The `count` tokens with the most records, and as many with the most bytes. The sizes are
  // estimates from indexes, in which replaced records count until they are compacted.
  virtual void largest_tokens(KeyspaceNumber keyspace, std::size_t count,
                              const Completion<std::vector<TokenSize>>& done) = 0;
  // How often updates were decided and then undone, because the commit found the disk full. Any
  // thread; the Decide of a record sees the count of all that was undone before it.
  virtual std::uint64_t undone() const = 0;
  // Was a record or a hint found here at open, or written since? A write at `any` may be in a hint
  // alone. (What a joining node's cluster is asked.)
  virtual bool holds_data() const = 0;
  virtual std::uint64_t bytes_on_disk() const = 0;
  // As CommitTimer::latency().
  virtual Duration disk_latency() const { return {}; }
  // Reads or commits queue up, or writes are held back for flushes and compactions.
  virtual bool is_behind() const { return false; }
  virtual Room room() { return {}; }
  // How many commits have changed records or hints since the directory was made, as far as they are
  // durable. A copy of the directory goes on from the number that it was taken at.
  virtual std::uint64_t commits() const = 0;
  // At most one; set before the first update. It is told nothing of what was there at open: use
  // take_slot_digests().
  virtual void observe(RecordObserver* observer) = 0;
  // Of each slot that had sound records at open, in order: the sum as it was then. Once: then the
  // store has none any more.
  virtual std::vector<SlotDigest> take_slot_digests(KeyspaceNumber keyspace) = 0;
  // The store only adds to it. Callers take out what they are about to deal with: a keyspace comes
  // back with each new record or hint that is committed afterwards.
  virtual Inventory& inventory() = 0;
  virtual ChangeLogs* change_logs() { return nullptr; }
  virtual DueIndex* due_index() { return nullptr; }
  virtual StoreAdmin* admin() { return nullptr; }

  // --- hints: at most one per (target, key) ---
  // `decide` sees the hint that is there. `sole` is sticky once true until the hint is erased.
  virtual void update_hint(HintKey key, bool sole, WallTime now, Decide decide,
                           Completion<Updated> done) = 0;
  // Erases it only if the stored digest is still this one; true if erased.
  virtual void erase_hint(HintKey key, std::uint64_t digest, Completion<bool> done) = 0;
  // By token after `after`, stopping at `limit` rows or `bytes_limit` of values (at least one).
  virtual void list_hints(NodeId target, std::optional<HintKey> after, std::size_t limit,
                          std::size_t bytes_limit, Completion<std::vector<HintRow>> done) = 0;
  // Hints held here for one key, whatever their target.
  virtual void find_hints(RecordKey key, Completion<std::vector<HintRow>> done) = 0;
  // Drops every hint for the target that is not sole (all targets if nullopt); how many went.
  virtual void drop_hints(std::optional<NodeId> target, Completion<std::uint64_t> done) = 0;
  // By target; kept in memory, as of the last completed update.
  virtual const std::map<NodeId, HintTotals>& hint_totals() const = 0;

  // --- small named values: identity, generation, leases, members ---
  // As read at open plus every completed put_named().
  virtual std::optional<Bytes> named(ByteView name) const = 0;
  // Named values keep their order, whatever their names, but may pass updates that wait.
  virtual void put_named(Bytes name, Bytes value, Completion<Done> done) = 0;

  // Why writes stall or fail, as disk/write_check.h has found; empty if they do not. A disk that is
  // only full or slow may show in room() or disk_latency() alone.
  virtual std::string write_failure() const { return {}; }

  // --- pages of partitions ---
  // The sum, as in SlotDigest, of an interval in one token without its `last`. It is foreground
  // work, and bounded. nullopt: only a scan can tell what is there. Either a record may be damaged,
  // which no sum would show, or the sum would take too long.
  virtual void sum_page(KeyInterval interval, Completion<std::optional<std::uint64_t>> done) = 0;
};

// One record's share of its slot's digest. Order-free sum, so changes are O(1).
std::uint64_t slot_term(Token token, ByteView key, std::uint64_t digest);

}  // namespace parley::storage
