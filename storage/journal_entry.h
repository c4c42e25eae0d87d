// One record in the journal: where every change is made durable before the table has it.
//
//   keyspace u32, token u64, digest u64, bytes of the key u32, bytes of the value u32,
//   check u32 (the lower half of XXH3-64 of the 28 bytes before it), the key, the value
//
// Numbers are little-endian. A record that is not there any more has the digest 0 and no value. The
// check is there so that one rotten length does not hide what stands behind it; key and value are
// checked by the digest, as in the table.
#pragma once

#include <optional>

#include "base/codec.h"
#include "storage/memtable/record_version.h"

namespace parley::storage {

struct JournalEntry {
  RecordKey key;
  Found found;               // Damaged: the key or the value is not what was written
  std::uint64_t digest = 0;  // as written, also when damaged
  ByteView value;            // as it is now, in the bytes that the entry was taken from

  // Sets `found` by whether the digest is that of key and value.
  void verify();
};

void append_entry(ByteWriter& out, const Version& version);
std::size_t entry_bytes(const Version& version);

// Only the head is looked at.
bool starts_with_entry(ByteView bytes);
// Takes the first entry from `in`. nullopt: what stands there is none, and whatever follows cannot
// be found.
std::optional<JournalEntry> take_entry(ByteView& in);

}  // namespace parley::storage
