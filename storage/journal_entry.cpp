#include "storage/journal_entry.h"

#include "base/hash.h"

namespace parley::storage {
namespace {

constexpr std::size_t kHeadBytes = 32;
constexpr std::size_t kCheckedBytes = 28;

std::uint32_t check_of(ByteView head) { return static_cast<std::uint32_t>(hash64(head)); }

}  // namespace

void JournalEntry::verify() {
  const bool is_sound = record_digest(key.key, value) == digest;
  found =
      is_sound ? Found{Condition::Sound, Bytes(value), digest} : Found{Condition::Damaged, {}, 0};
}

std::size_t entry_bytes(const Version& version) {
  return kHeadBytes + version.key().key.size() + version.value().size();
}

void append_entry(ByteWriter& out, const Version& version) {
  const KeyView key = version.key();
  const std::size_t begin = out.bytes().size();
  out.number(key.keyspace);
  out.number(key.token);
  out.number(version.digest());
  out.number(static_cast<std::uint32_t>(key.key.size()));
  out.number(static_cast<std::uint32_t>(version.value().size()));
  out.number(check_of(out.bytes().substr(begin)));
  out.raw(key.key);
  out.raw(version.value());
}

bool starts_with_entry(ByteView bytes) {
  ByteReader in(bytes);
  const ByteView head = in.raw(kCheckedBytes);
  return in.number<std::uint32_t>() == check_of(head) && in.ok();
}

std::optional<JournalEntry> take_entry(ByteView& in) {
  ByteReader reader(in);
  JournalEntry out;
  out.key.keyspace = reader.number<std::uint32_t>();
  out.key.token = reader.number<std::uint64_t>();
  out.digest = reader.number<std::uint64_t>();
  const auto key_bytes = reader.number<std::uint32_t>();
  const auto value_bytes = reader.number<std::uint32_t>();
  const auto check = reader.number<std::uint32_t>();
  if (!reader.ok() || check != check_of(in.substr(0, kCheckedBytes))) return std::nullopt;
  out.key.key = Bytes(reader.raw(key_bytes));
  out.value = reader.raw(value_bytes);
  if (!reader.ok()) return std::nullopt;
  in.remove_prefix(kHeadBytes + key_bytes + value_bytes);
  if (out.digest != 0) out.verify();
  return out;
}

}  // namespace parley::storage
