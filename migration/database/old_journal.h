// One record in the journal of formats 2 and 3. Pure.
//
//   keyspace u32, token u64, digest u64, bytes of the key u32, bytes of the value u32, check of
//   these 28 bytes u32, the key, the value
//
// It neither says what it replaces nor has a check of its key (storage/journal_entry.h). A journal
// may go on with entries of the present form, but never has one before an old one.
#pragma once

#include "storage/journal_entry.h"

namespace parley::migration {

// Earlier formats have no partitions, so there a key that has rotted shows by not fitting its
// token.
bool fits_its_token(const storage::KeyView& key);

// As their namesakes for the present form. The entry gets a check that only a sound key passes.
bool starts_with_old_entry(ByteView bytes);
std::optional<storage::JournalEntry> take_old_entry(ByteView& in);

}  // namespace parley::migration
