#include "migration/database/old_journal.h"

#include "base/partitioner.h"
#include "storage/hints/hint_record.h"

namespace parley::migration {
namespace {

constexpr std::size_t kOldCheckedBytes = 28, kOldHeadBytes = 32;

}  // namespace

bool fits_its_token(const storage::KeyView& key) {
  if (!storage::is_hint_keyspace(key.keyspace)) return kWholeKeys.token_of(key.key) == key.token;
  const auto hint = storage::hint_key_of(key);
  return hint && kWholeKeys.token_of(hint->record.key) == key.token;
}

bool starts_with_old_entry(ByteView bytes) {
  return bytes.size() >= kOldHeadBytes &&
         ByteReader(bytes.substr(kOldCheckedBytes)).number<std::uint32_t>() ==
             storage::journal_check(bytes.substr(0, kOldCheckedBytes));
}

std::optional<storage::JournalEntry> take_old_entry(ByteView& in) {
  if (!starts_with_old_entry(in)) return std::nullopt;
  storage::JournalEntry out;
  ByteReader head(in);
  out.key.keyspace = head.number<std::uint32_t>();
  out.key.token = head.number<std::uint64_t>();
  out.digest = head.number<std::uint64_t>();
  const std::size_t key_bytes = head.number<std::uint32_t>();
  const std::size_t value_bytes = head.number<std::uint32_t>();
  if (in.size() < kOldHeadBytes + key_bytes + value_bytes) return std::nullopt;
  out.key.key = in.substr(kOldHeadBytes, key_bytes);
  out.value = in.substr(kOldHeadBytes + key_bytes, value_bytes);
  in.remove_prefix(kOldHeadBytes + key_bytes + value_bytes);
  const std::uint32_t check = storage::journal_check(out.key.key);
  out.key_check = fits_its_token(out.key) ? check : ~check;
  out.verify();
  return out;
}

}  // namespace parley::migration
