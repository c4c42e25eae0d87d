// One record in the journal: where every change is made durable before a run has it.
//
//   keyspace u32, token u64, digest u64, bytes of the key u32 (with the top bit set), bytes of the
//   value u32, replaced digest u64, replaced bytes u32, check of the key u32, check of these 44
//   bytes u32, the key, the value
//
// Numbers are little-endian, and a check is the lower half of XXH3-64. An erasure has the digest 0
// and no value. So has a damage mark, which also sets the second bit from the top in the bytes of
// the key. The head has a check so that one rotten length does not hide what stands behind it.
#pragma once

#include <optional>

#include "base/codec.h"
#include "storage/memtable/record_version.h"

namespace parley::storage {

struct JournalEntry {
  RecordKey key;
  Found found;               // Damaged: a damage mark, or key or value is not what was written
  std::uint64_t digest = 0;  // as written, also when damaged
  ByteView value;            // as it is now, in the bytes that the entry was taken from
  bool is_damage_mark = false;
  Stored replaced;
  std::uint32_t key_check = 0;

  // Whether the entry may have been written with this key.
  bool may_have_key(ByteView candidate) const;
  // Sets `found` by whether key and value fit their checks.
  void verify();
};

std::uint32_t journal_check(ByteView bytes);

// `replaced`: the version before this one.
void append_entry(ByteWriter& out, const Version& version, Stored replaced);
std::size_t entry_bytes(const Version& version);

// Only the head is looked at.
bool starts_with_entry(ByteView bytes);
// Takes the first entry from `in`. nullopt: what stands there is none, and whatever follows cannot
// be found.
std::optional<JournalEntry> take_entry(ByteView& in);

}  // namespace parley::storage
