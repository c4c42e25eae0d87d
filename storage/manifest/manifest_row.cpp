#include "storage/manifest/manifest_row.h"

#include "base/codec.h"
#include "storage/sqlite/sqlite_schema.h"

namespace parley::storage {
namespace {

std::uint64_t manifest_digest(RangeNumber range, ByteView value) {
  return record_digest(Bytes(1, static_cast<char>(range)), value);
}

void put_hint_sums(ByteWriter& out, const HintSums& sums) {
  if (!sums.empty()) out.number(std::uint64_t{0});
  for (const auto& [target, sum] : sums) {
    const auto& [hints, sole_hints, bytes, oldest] = sum.totals;
    out.raw(target.view());
    for (const auto number : {hints, sole_hints, bytes, loaded_number(oldest.millis)})
      out.number(number);
    out.number(static_cast<std::uint32_t>(sum.keyspaces.size()));
    for (const KeyspaceNumber keyspace : sum.keyspaces) out.number(keyspace);
  }
}

HintSums take_hint_sums(ByteReader& in) {
  const auto number = [&in] { return in.number<std::uint64_t>(); };
  HintSums sums;
  while (in.ok() && in.left() > 0) {
    const auto target = NodeId::from_bytes(in.raw(sizeof(NodeId)));
    if (!target) break;
    HintSum& sum = sums[*target];
    sum.totals = {number(), number(), number(), {stored_number(number())}};
    for (auto left = in.number<std::uint32_t>(); left > 0 && in.ok(); --left)
      sum.keyspaces.insert(in.number<KeyspaceNumber>());
  }
  return sums;
}

}  // namespace

std::optional<ManifestRow> ManifestRow::decode(std::int64_t range, std::uint64_t digest,
                                               ByteView value) {
  ManifestRow out{loaded_number(range)};
  if (out.range >= kRanges || manifest_digest(out.range, value) != digest) return std::nullopt;
  ByteReader in(value);
  const auto number = [&in] { return in.number<std::uint64_t>(); };
  out.flush_mark = number();
  out.next_run_id = number();
  out.old_rows = static_cast<OldRows>(in.number<std::uint8_t>());
  while (in.ok() && in.left() > 0) {
    const std::uint64_t id = number();
    if (id == 0) break;
    EnteredRun& run = out.runs.emplace_back();
    run.info = {{out.range, id}, number(), number(), number()};
    for (const DueKind kind : kDueKinds) run.due_from.*kind = stored_number(number());
  }
  out.hints = take_hint_sums(in);
  if (!in.complete() || out.old_rows > OldRows::Drained) return std::nullopt;
  if (std::max(out.flush_mark, out.next_run_id) > kMaxSequenceNumber) return std::nullopt;
  return out;
}

void put_manifest_row(const Connection& connection, const ManifestRow& row) {
  ByteWriter out;
  out.number(row.flush_mark);
  out.number(row.next_run_id);
  out.number(static_cast<std::uint8_t>(row.old_rows));
  for (const auto& [info, due_from] : row.runs) {
    for (const auto number : {info.name.id, info.file_bytes, info.checksum, info.key_file_checksum})
      out.number(number);
    for (const DueKind kind : kDueKinds) out.number(loaded_number(due_from.*kind));
  }
  put_hint_sums(out, row.hints);
  const ByteView value = out.bytes();
  Statement(connection, "REPLACE INTO manifest VALUES(?1,?2,?3)")
      .with(stored_number(row.range), stored_number(manifest_digest(row.range, value)), value)
      .run();
}

std::vector<ManifestRow> read_manifest(const Connection& connection) {
  std::vector<ManifestRow> out;
  Statement rows(connection, "SELECT range, digest, value FROM manifest ORDER BY range");
  while (rows.step()) {
    auto row = ManifestRow::decode(rows.number(0), loaded_number(rows.number(1)), rows.blob(2));
    if (!row || row->range != out.size()) break;
    out.push_back(std::move(*row));
  }
  if (out.size() == kRanges) return out;
  throw SqliteError{SQLITE_CORRUPT, "row " + std::to_string(out.size()) +
                                        " of the manifest is missing or fails its checksum"};
}

}  // namespace parley::storage
