#include "tests/sim/truth/disk_reader.h"

#include <xxhash.h>

#include <optional>
#include <utility>

#include "storage/sqlite/sqlite_schema.h"
#include "tests/sim/world/sim_vfs.h"

namespace parley::sim {
namespace {

std::uint64_t checksum_of(ByteView key, ByteView value) {
  const auto seed = XXH3_64bits(key.data(), key.size());
  const auto sum = XXH3_64bits_withSeed(value.data(), value.size(), seed);
  return sum == 0 ? 1 : sum;
}

storage::Found checked_copy(ByteView key, std::uint64_t digest, ByteView value) {
  const bool sound = checksum_of(key, value) == digest;
  return {sound ? storage::Condition::Sound : storage::Condition::Damaged, Bytes(value), digest};
}

// Empty: the stored key is that of the record. nullopt: it belongs to another key.
std::optional<Bytes> hint_target(std::int64_t keyspace, ByteView stored, std::uint32_t wanted,
                                 ByteView key) {
  if (keyspace == wanted && stored == key) return Bytes();
  if (keyspace >= 0 || stored.size() < 20 || stored.substr(20) != key) return std::nullopt;
  if (ByteReader(stored.substr(16)).number<std::uint32_t>() != wanted) return std::nullopt;
  return Bytes(stored.substr(0, 16));
}

}  // namespace

DiskReader::DiskReader(const std::string& path)
    : connection_(storage::open_reading(path, SimVfs::kName)),
      journal_(connection_, "SELECT entries, number FROM journal ORDER BY number DESC"),
      marks_(connection_, "SELECT digest, value FROM named WHERE name=?"),
      rows_(connection_,
            "SELECT keyspace, key, digest, value FROM records "
            "WHERE substr(key, iif(keyspace<0, 21, 1), 200)=substr(?, 1, 200)"),
      blob_(connection_, "SELECT bytes FROM blobs WHERE id>=? ORDER BY id") {}

Bytes DiskReader::blob_at(ByteReader& reference) {
  const storage::StatementReset end(blob_);
  blob_.with(static_cast<std::int64_t>(reference.number<std::uint64_t>()));
  Bytes out;
  for (const auto size = reference.number<std::uint32_t>(); out.size() < size && blob_.step();) {
    out += blob_.blob(0);
  }
  return out;
}

DiskReader::Copies DiskReader::in_table(std::uint32_t wanted, ByteView key) {
  // The store's own checkpoints must not meet a snapshot left open here.
  const storage::StatementReset end(rows_);
  Copies out;
  for (rows_.with(key); rows_.step();) {
    Bytes stored(rows_.blob(1)), value(rows_.blob(3));
    ByteReader in(rows_.blob(3));
    const ByteView head = in.raw(25);
    const auto check = in.number<std::uint32_t>();
    in.raw(4);
    if (in.ok() && check == static_cast<std::uint32_t>(checksum_of(stored, head))) {
      ByteReader reference(head.substr(1));
      stored += blob_at(reference);
      value = blob_at(reference);
      if (value.empty()) value = in.raw(in.left());
    }
    if (const auto target = hint_target(rows_.number(0), stored, wanted, key)) {
      out[*target] = checked_copy(stored, static_cast<std::uint64_t>(rows_.number(2)), value);
    }
  }
  return out;
}

DiskReader::Copies DiskReader::in_journal(std::uint32_t wanted, ByteView key) {
  const storage::StatementReset end(journal_);
  const storage::FoldMarks folded = marks();
  Copies out;
  while (journal_.step()) {
    Copies of_row;
    for (ByteReader in(journal_.blob(0)); in.left() > 0;) {
      const auto keyspace = static_cast<std::int32_t>(in.number<std::uint32_t>());
      const auto token = in.number<std::uint64_t>(), digest = in.number<std::uint64_t>();
      const auto key_bytes = in.number<std::uint32_t>(), value_bytes = in.number<std::uint32_t>();
      in.number<std::uint32_t>();  // checksum of these
      const ByteView stored = in.raw(key_bytes), value = in.raw(value_bytes);
      if (!in.ok()) break;
      const auto target = hint_target(keyspace, stored, wanted, key);
      if (!target || out.contains(*target)) continue;
      if (folded.covers(token, static_cast<std::uint64_t>(journal_.number(1)))) return out;
      of_row[*target] = digest == 0 ? storage::Found{} : checked_copy(stored, digest, value);
    }
    out.merge(of_row);
  }
  return out;
}

Result<DurableCopy> DiskReader::read(const std::string& key) {
  using storage::Condition;
  Copies copies = in_table(keyspace_of(key), bare_key(key));
  for (auto& [target, entry] : in_journal(keyspace_of(key), bare_key(key))) {
    // A rotten entry does no harm where the table has the same.
    storage::Found& copy = copies[target];
    if (copy.condition != Condition::Sound || copy.digest != entry.digest) copy = std::move(entry);
  }
  DurableCopy out;
  for (const auto& [target, copy] : copies) {
    if (target.empty()) out.condition = copy.condition;
    if (copy.condition != Condition::Sound) continue;
    auto set = replication::VersionSet::decode(ByteView(copy.value).substr(target.empty() ? 0 : 9));
    if (const auto node = NodeId::from_bytes(target)) {
      if (set) out.hints.push_back({*node, std::move(*set)});
      continue;
    }
    if (!set) return set.error();
    out.record = std::move(*set);
  }
  return out;
}

storage::FoldMarks DiskReader::marks() {
  const storage::StatementReset end(marks_);
  const ByteView name = storage::FoldMarks::kName;
  const bool sound = marks_.with(name).step() && checksum_of(name, marks_.blob(1)) ==
                                                     static_cast<std::uint64_t>(marks_.number(0));
  return storage::FoldMarks::decode(sound ? marks_.blob(1) : ByteView());
}

}  // namespace parley::sim
