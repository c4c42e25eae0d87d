// What a run holds for one key, and where such entries come from.
//
// Sums and sizes are stored as differences: an entry adds its own share, and takes away that of the
// record which it replaces. So the total of any interval of keys is the total over its runs.
#pragma once

#include <algorithm>
#include <array>
#include <optional>

#include "storage/due/due_index.h"
#include "storage/memtable/record_version.h"

namespace parley::storage {

struct RunEntry {
  KeyView key{0, 0, {}};
  // Missing: an erasure. Damaged: a damage mark. Sound: a value, which may have rotted since.
  Condition condition = Condition::Missing;
  std::uint64_t digest = 0;  // record_digest(), and so the value's checksum; 0 unless Sound
  std::uint32_t value_bytes = 0;
  // The digest and the value's size of what the older runs hold for this key; 0: nothing sound.
  std::uint64_t replaced = 0;
  std::uint32_t replaced_bytes = 0;
  std::optional<DueTimes> due = std::nullopt;  // nullopt: a writer takes them from the value
};

// Both numbers wrap, so they can be differences.
inline IntervalSum& operator+=(IntervalSum& total, const IntervalSum& more) {
  total.sum += more.sum;
  total.records += more.records;
  return total;
}
inline IntervalSum operator-(const IntervalSum& a, const IntervalSum& b) {
  return {a.sum - b.sum, a.records - b.records};
}
inline IntervalSum sum_change(const KeyView& key, std::uint64_t replaced, std::uint64_t digest) {
  return IntervalSum{slot_term(key.token, key.key, digest), digest != 0} -
         IntervalSum{slot_term(key.token, key.key, replaced), replaced != 0};
}

// The bound up to and with which the interval goes.
inline KeyView end_of(const KeyInterval& interval) {
  return interval.last ? KeyView(*interval.last) : KeyView(interval.after.keyspace + 1, 0, {});
}

inline constexpr std::array<DueKind, 3> kDueKinds{&DueTimes::expiry, &DueTimes::purge,
                                                  &DueTimes::retry};

// Entries in the order of their keys, one for a key. Used by one thread at a time. Every call
// throws SqliteError, which is corrupt() if keys cannot be read.
class EntrySource {
 public:
  virtual ~EntrySource() = default;
  // nullptr: the end. The entry, its key and its value are valid until the next call.
  virtual const RunEntry* next() = 0;
  // Of the Sound entry that next() gave; nullopt: it has rotted. With less than Detail::Value, a
  // large value may be left unread, and then this is its summary or nothing.
  virtual std::optional<ByteView> value(Detail detail) = 0;

  // What a read of `entry`, which next() gave, answers.
  Found found(const RunEntry& entry, Detail detail) {
    if (entry.condition != Condition::Sound) return {entry.condition, {}, 0};
    const auto bytes = value(detail);
    if (!bytes) return {Condition::Damaged, {}, 0};
    return {Condition::Sound, Bytes(*bytes), entry.digest};
  }
};

}  // namespace parley::storage
