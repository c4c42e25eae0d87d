#include "tools/cli/transfer/import_plan.h"

#include <algorithm>

#include "api/rows/kept_values.h"
#include "base/codec.h"
#include "base/hash.h"
#include "replication/version/serial_record.h"

namespace parley::cli {
namespace {

// The same write of a later run has the same id: if both arrive, they leave one value.
OpId op_of(const Row& row, std::size_t value, const Expiry& expiry, const Bytes& context) {
  ByteWriter all;
  all.sized(row.key);
  all.sized(row.values[value]);
  all.sized(context);
  if (!expiry.is_never()) all.number(static_cast<std::uint64_t>(expiry.millis));
  if (row.type_of(value) != ValueType::String)
    all.number(static_cast<std::uint8_t>(row.type_of(value)));
  return *OpId::from_bytes(mac128("parley import", all.bytes()));
}

// Only the leader of a serial key gives such versions.
bool has_serial_value(const client::ReadResult& read) {
  const std::string leader = to_hex(replication::serial_actor().storage.view());
  return std::ranges::any_of(read.values,
                             [&](const auto& one) { return one.version.starts_with(leader); });
}

}  // namespace

client::ReadResult choose_read(client::ReadResult live, client::ReadResult majority) {
  if (majority.error) return majority;
  if (live.error) return live;
  // Below a majority, a serial key may show a write that never takes effect.
  if (live.answered < majority.answered || has_serial_value(live) || has_serial_value(majority))
    return majority;
  live.is_degraded = majority.is_degraded;
  return live;
}

ImportStep plan_import(const Row& row, const client::ReadResult& there, const ImportTerms& terms) {
  using What = ImportStep::What;
  if (terms.one_value && row.values.size() > 1) return {What::Refuse};
  // A minority may have missed both an earlier run's write and its delete. Under the same op-id,
  // the other replicas could take this write for a retry of that one.
  const Bytes state = there.is_degraded ? there.context + terms.run_id : there.context;
  const api::RowMatch match = api::match_row(row, there.values, terms.expiry, terms.replaces);
  if (match.difference != nullptr && !terms.replaces) return {What::Keep, {}, match.difference};
  ImportStep step{What::Write};
  // Beside values that stay a new one replaces nothing.
  const bool adds = there.found && match.difference == nullptr;
  for (std::size_t i = 0; i < row.values.size(); ++i) {
    if (adds && !std::ranges::contains(match.missing, i)) continue;
    const Expiry expiry = row.expiry_of(i).value_or(terms.expiry);
    step.writes.push_back(
        {row.key, row.values[i], {}, op_of(row, i, expiry, state), expiry, row.type_of(i)});
    if (!adds && !there.context.empty()) step.writes.back().context = there.context;
  }
  if (step.writes.empty()) return {What::Nothing};
  return step;
}

}  // namespace parley::cli
