#include "storage/journal_entry.h"

#include "base/hash.h"

namespace parley::storage {
namespace {

constexpr std::size_t kJournalHeadBytes = 48;
constexpr std::uint32_t kJournalFormat4Bit = 1U << 31, kJournalMarkBit = 1U << 30;

struct JournalLengths {
  std::size_t key, value;
};

std::optional<JournalLengths> read_journal_head(ByteView bytes, JournalEntry& out) {
  ByteReader in(bytes);
  out.key.keyspace = in.number<std::uint32_t>();
  out.key.token = in.number<std::uint64_t>();
  out.digest = in.number<std::uint64_t>();
  const auto key_bytes = in.number<std::uint32_t>();
  const auto value_bytes = in.number<std::uint32_t>();
  if ((key_bytes & kJournalFormat4Bit) == 0) return std::nullopt;
  out.is_damage_mark = (key_bytes & kJournalMarkBit) != 0;
  out.replaced = Stored{in.number<std::uint64_t>(), in.number<std::uint32_t>()};
  out.key_check = in.number<std::uint32_t>();
  const ByteView checked = bytes.substr(0, bytes.size() - in.left());
  if (in.number<std::uint32_t>() != journal_check(checked) || !in.ok()) return std::nullopt;
  return JournalLengths{key_bytes % kJournalMarkBit, value_bytes};
}

}  // namespace

std::uint32_t journal_check(ByteView bytes) { return static_cast<std::uint32_t>(hash64(bytes)); }

bool JournalEntry::may_have_key(ByteView candidate) const {
  return candidate.size() == key.key.size() && key_check == journal_check(candidate);
}

void JournalEntry::verify() {
  if (digest != 0 && record_digest(key.key, value) == digest) {
    found = {Condition::Sound, Bytes(value), digest};
    return;
  }
  const bool is_erasure = digest == 0 && !is_damage_mark && may_have_key(key.key);
  found = {is_erasure ? Condition::Missing : Condition::Damaged, {}, 0};
}

std::size_t entry_bytes(const Version& version) {
  return kJournalHeadBytes + version.key().key.size() + version.value().size();
}

void append_entry(ByteWriter& out, const Version& version, Stored replaced) {
  const KeyView key = version.key();
  const std::size_t begin = out.bytes().size();
  const std::uint32_t mark = version.condition() == Condition::Damaged ? kJournalMarkBit : 0;
  out.number(key.keyspace);
  out.number(key.token);
  out.number(version.digest());
  out.number(static_cast<std::uint32_t>(key.key.size()) | kJournalFormat4Bit | mark);
  out.number(static_cast<std::uint32_t>(version.value().size()));
  out.number(replaced.digest);
  out.number(replaced.bytes);
  out.number(journal_check(key.key));
  out.number(journal_check(out.bytes().substr(begin)));
  out.raw(key.key);
  out.raw(version.value());
}

bool starts_with_entry(ByteView bytes) {
  JournalEntry ignored;
  return read_journal_head(bytes, ignored).has_value();
}

std::optional<JournalEntry> take_entry(ByteView& in) {
  JournalEntry out;
  const auto bytes = read_journal_head(in, out);
  if (!bytes || in.size() < kJournalHeadBytes + bytes->key + bytes->value) return std::nullopt;
  out.key.key = in.substr(kJournalHeadBytes, bytes->key);
  out.value = in.substr(kJournalHeadBytes + bytes->key, bytes->value);
  in.remove_prefix(kJournalHeadBytes + bytes->key + bytes->value);
  out.verify();
  return out;
}

}  // namespace parley::storage
