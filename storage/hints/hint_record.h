// A hint is stored as a record, so it takes the same way through journal, memtable and runs. Pure.
//
//   keyspace  2^31 plus the lower 30 bits of XXH3-64 of the target
//   token     that of its key
//   key       the target (16 bytes), the keyspace u32, the key
//   value     created u64 (ms since 1970), sole u8, the version set
#pragma once

#include <optional>

#include "storage/hints/hint_ledger.h"
#include "storage/memtable/record_version.h"

namespace parley::storage {

inline constexpr KeyspaceNumber kFirstHintKeyspace = KeyspaceNumber{1} << 31;
inline constexpr std::size_t kHintHeadBytes = 9;

constexpr bool is_hint_keyspace(KeyspaceNumber keyspace) { return keyspace >= kFirstHintKeyspace; }

RecordKey hint_record_key(const HintKey& key);
// nullopt: it is no hint's, or has rotted.
std::optional<HintKey> hint_key_of(const KeyView& key);

Bytes hint_record_value(const HintShare& share, ByteView set);
// From the beginning and the size of a record's value. A damaged record has neither: its hint is
// empty, is not sole, and was created when the store was `opened`.
HintShare hint_share_of(ByteView head, std::size_t value_bytes, WallTime opened);

}  // namespace parley::storage
