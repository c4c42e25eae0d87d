#include "tests/sim/truth/disk_reader.h"

#include <xxhash.h>

#include <algorithm>
#include <utility>

#include "storage/sqlite/sqlite_schema.h"
#include "tests/sim/world/sim_vfs.h"

namespace parley::sim {
namespace {

std::size_t range_with(Token token) { return token >> 58; }

[[noreturn]] void cannot_read(const std::string& what) {
  throw storage::SqliteError{SQLITE_CORRUPT, what + " is missing or damaged"};
}

}  // namespace

std::uint64_t share_of_sum(const storage::RecordKey& key, std::uint64_t digest) {
  if (digest == 0 || is_hint(key)) return 0;
  const std::uint64_t both[] = {key.token, digest};
  return XXH3_64bits_withSeed(both, sizeof both, XXH3_64bits(key.key.data(), key.key.size()));
}

DiskReader::DiskReader(const std::string& path, const SimDisk& disk)
    : disk_(disk),
      connection_(storage::open_reading(path, SimVfs::kName)),
      journal_(connection_, "SELECT number, entries FROM journal WHERE number>? ORDER BY number"),
      manifest_(connection_,
                "SELECT range, digest, value FROM manifest WHERE range BETWEEN ? AND ?") {}

DiskContents DiskReader::read(std::optional<Token> only) {
  only_ = only;
  out_ = {};
  read_manifest();
  read_journal();
  // The next read finds what is in the file then, also where no log tells of a change (rot).
  sqlite3_db_release_memory(connection_.get());
  return std::move(out_);
}

void DiskReader::read_manifest() {
  constexpr std::size_t kRunBytes = 56;
  // The store's own checkpoints must not meet a snapshot left open here.
  const storage::StatementReset end(manifest_);
  const auto first = range_with(only_.value_or(0)), last = range_with(only_.value_or(UINT64_MAX));
  manifest_.with(static_cast<std::int64_t>(first), static_cast<std::int64_t>(last));
  for (std::size_t range = first; range <= last; ++range) {
    if (!manifest_.step() || checksum_of(Bytes(1, static_cast<char>(range)), manifest_.blob(2)) !=
                                 static_cast<std::uint64_t>(manifest_.number(1))) {
      cannot_read("a row of the manifest");
    }
    ByteReader in(manifest_.blob(2));
    out_.marks[range] = in.number<std::uint64_t>();
    in.raw(9);  // the next id, and the byte that only a migration reads
    const ByteView rest = in.raw(in.left());
    std::size_t size = 0;  // the id 0 begins the totals of hints
    while (size < rest.size() && rest.substr(size, 8) != Bytes(8, '\0')) size += kRunBytes;
    for (ByteView runs = rest.substr(0, size); !runs.empty(); runs.remove_suffix(kRunBytes)) {
      read_run(range, ByteReader(runs.substr(runs.size() - kRunBytes)));
    }
  }
}

void DiskReader::read_run(std::size_t range, ByteReader entered) {
  const std::string name = (range < 10 ? "runs/0" : "runs/") + std::to_string(range) + "-" +
                           std::to_string(entered.number<std::uint64_t>()) + ".db";
  const Bytes file = std::move(disk_.durable_image(name)[name]);
  auto run = DecodedRun::of(name, file);
  if (!run || entered.number<std::uint64_t>() != file.size() + run->key_file_bytes ||
      entered.number<std::uint64_t>() != run->checksum) {
    cannot_read(name);
  }
  out_.runs.push_back(name);
  for (const auto& entry : run->entries) {
    const storage::RecordKey& key = entry.key;
    run->sums[{key.keyspace, slot_of(key.token)}] -=
        share_of_sum(key, entry.digest) - share_of_sum(key, entry.replaced);
    if (!wants(key.token)) continue;
    check_replaced(key, entry.replaced, name);
    out_.records[key] = run->copy_of(entry);
  }
  if (std::ranges::any_of(run->sums, [](const auto& rest) { return rest.second != 0; })) {
    out_.wrong_sum = "the head of " + name + " has other sums than its entries";
  }
}

void DiskReader::check_replaced(const storage::RecordKey& key, std::uint64_t replaced,
                                const std::string& by) {
  if (out_.records[key].digest == replaced || !out_.wrong_sum.empty()) return;
  out_.wrong_sum = by + " replaces the digest " + std::to_string(replaced) + " of " +
                   (is_hint(key) ? "a hint" : key.key) + ", which had " +
                   std::to_string(out_.records[key].digest);
}

void DiskReader::read_journal() {
  const storage::StatementReset end(journal_);
  journal_.with(only_ ? static_cast<std::int64_t>(out_.marks[range_with(*only_)]) : -1);
  while (journal_.step()) {
    read_commit(static_cast<std::uint64_t>(journal_.number(0)), ByteReader(journal_.blob(1)));
  }
}

// A rotten key is that of the earlier record which fits the check.
Bytes DiskReader::true_key(const storage::RecordKey& stored, std::uint32_t check) const {
  const auto fits = [check](const Bytes& key) {
    return static_cast<std::uint32_t>(XXH3_64bits(key.data(), key.size())) == check;
  };
  if (fits(stored.key)) return stored.key;
  for (const auto& [key, copy] : out_.records) {
    if (key.keyspace == stored.keyspace && fits(key.key)) return key.key;
  }
  cannot_read("a key in the journal");
}

void DiskReader::read_commit(std::uint64_t number, ByteReader entries) {
  using storage::Condition;
  if (!only_) out_.journal[number];
  while (entries.left() > 0) {
    const auto u32 = [&entries] { return entries.number<std::uint32_t>(); };
    const auto u64 = [&entries] { return entries.number<std::uint64_t>(); };
    storage::RecordKey key{u32(), u64(), {}};
    const std::uint64_t digest = u64(), key_bytes = u32(), value_bytes = u32();
    const bool is_mark = (key_bytes >> 30 & 1) != 0;
    const std::uint64_t replaced = u64();
    entries.raw(4);  // the replaced size
    const std::uint32_t key_check = u32();
    entries.raw(4);  // the check of the head
    const ByteView stored = entries.raw(key_bytes % (1U << 30)), value = entries.raw(value_bytes);
    if (!entries.ok()) cannot_read("an entry of the journal");
    if (!wants(key.token)) continue;
    key.key = stored;
    const bool is_flushed = number <= out_.marks[range_with(key.token)];
    if (!is_flushed) key.key = true_key(key, key_check);
    auto entry = digest == 0 && !is_mark ? storage::Found{} : checked_copy(key.key, digest, value);
    if (!only_) out_.journal[number].emplace_back(key, entry);
    if (is_flushed) continue;
    storage::Found& copy = out_.records[key];
    // A start takes a rotten entry for a damage mark, and what follows it replaces nothing.
    if (copy.condition != Condition::Damaged) check_replaced(key, replaced, "the journal");
    // A rotten entry does no harm where the same lies under it.
    if (copy.condition != Condition::Sound || copy.digest != digest) copy = std::move(entry);
  }
}

}  // namespace parley::sim
