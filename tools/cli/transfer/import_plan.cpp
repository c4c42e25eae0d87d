#include "tools/cli/transfer/import_plan.h"

#include <algorithm>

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

// A TTL gives another time in each run, so any expiry matches it, unless it is to be replaced.
bool is_stored_as(const client::PutItem& item, const client::Value& stored,
                  const ImportTerms& terms) {
  const Expiry wanted = item.expiry.value_or(Expiry::never()),
               has = Expiry::as_read(stored.expires);
  return item.value == stored.value && item.type == stored.type &&
         (wanted.kind == Expiry::Kind::After ? !has.is_never() && !terms.replaces : wanted == has);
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
  std::vector<client::PutItem> items;
  for (std::size_t i = 0; i < row.values.size(); ++i) {
    const Expiry expiry = row.expiry_of(i).value_or(terms.expiry);
    items.push_back(
        {row.key, row.values[i], {}, op_of(row, i, expiry, state), expiry, row.type_of(i)});
  }
  const bool has_others = std::ranges::any_of(there.values, [&](const client::Value& one) {
    return std::ranges::none_of(items,
                                [&](const auto& item) { return is_stored_as(item, one, terms); });
  });
  if (has_others && !terms.replaces) return {What::Keep};
  ImportStep step{What::Write};
  // Beside values that stay a new one replaces nothing.
  const bool adds = there.found && !has_others;
  for (client::PutItem& item : items) {
    const auto is_it = [&](const client::Value& one) { return is_stored_as(item, one, terms); };
    if (adds && std::ranges::any_of(there.values, is_it)) continue;
    if (!adds && !there.context.empty()) item.context = there.context;
    step.writes.push_back(std::move(item));
  }
  if (step.writes.empty()) return {What::Nothing};
  return step;
}

}  // namespace parley::cli
