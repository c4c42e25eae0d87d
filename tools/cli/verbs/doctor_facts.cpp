#include "tools/cli/verbs/doctor_facts.h"

#include <algorithm>
#include <chrono>
#include <cmath>
#include <map>

#include "base/text.h"
#include "membership/view.h"

namespace parley::cli {
namespace {

using api::doctor::Facts;

using RingRecords = std::vector<ring::RingRecord>;

// The centres are numbered in the order of the status.
std::map<ring::DcId, RingRecords> records_by_dc(const client::RingInfo& info,
                                                const client::ClusterStatus& status) {
  std::map<std::string, std::vector<Slot>> slots;
  for (const client::RingRow& row : info.vnodes)
    slots[row.node].push_back(static_cast<Slot>(row.slot));
  std::map<ring::DcId, RingRecords> out;
  for (const client::StatusRow& row : status.nodes) {
    const auto id = NodeId::from_bytes(parse_uuid(row.node).value_or(""));
    if (!id || !slots.contains(row.node)) continue;
    ring::RingRecord record{*id, 1, ring::RingStatus::Normal, row.rack, slots[row.node], true};
    record.dc = static_cast<ring::DcId>(std::ranges::find(status.dcs, row.dc) - status.dcs.begin());
    record.machine = row.machine;
    out[record.dc].push_back(record);
  }
  return out;
}

// The status tells only whether all centres spread over racks. For a single centre, the shares of
// its nodes tell, at each factor where spreading makes a difference.
Result<bool> centre_spreads(client::Client& client, const Facts& facts,
                            const RingRecords& records) {
  const client::ClusterStatus& status = facts.status;
  const ring::DcId dc = records.front().dc;
  if (status.spreads_over_racks || dc >= status.dcs.size()) return status.spreads_over_racks;
  const auto whole = ring::Ring::build(records);
  const ring::Ring& spread = whole->of(dc);
  std::map<std::size_t, std::string> by_factor;
  for (const client::KeyspaceInfo& keyspace : facts.live_keyspaces) {
    if (keyspace.name != membership::kSystemKeyspace)
      by_factor.emplace(factor_in(keyspace.factors, status.dcs[dc]), keyspace.name);
  }
  bool is_proven = false;
  for (const auto& [factor, name] : by_factor) {
    if (factor < 2 || factor >= spread.copies(records.size())) continue;
    const auto shares = client.status(name);
    if (!shares) return shares.error();
    for (const NodeId& node : spread.nodes()) {
      const auto row = std::ranges::find(shares->nodes, to_text(node), &client::StatusRow::node);
      if (row == shares->nodes.end() ||
          std::abs(row->owns - spread.owned_share(node, factor)) * kSlotCount > 0.5)
        return false;
    }
    is_proven = true;
  }
  return is_proven;
}

}  // namespace

Facts facts_of_status(client::ClusterStatus status) {
  Facts facts;
  facts.now = {to_millis(std::chrono::system_clock::now().time_since_epoch())};
  facts.status = std::move(status);
  return facts;
}

Result<Facts> facts_by_single_calls(client::Client& client) {
  auto self = client.info();
  if (!self) return self.error();
  auto status = client.status();
  if (!status && status.error().code == ErrorCode::NotReady)
    return Error{ErrorCode::NotReady, self->ready};
  auto change = status ? client.ring_change() : status.error();
  auto hints = change ? client.hints() : change.error();
  auto list = hints ? client.keyspaces() : hints.error();
  if (!list) return list.error();
  Facts facts = facts_of_status(std::move(*status));
  facts.self = std::move(*self);
  facts.change = std::move(*change);
  facts.hints = std::move(*hints);
  facts.live_keyspaces = std::move(list->keyspaces);
  return facts;
}

Status add_ring(client::Client& client, Facts& facts) {
  const auto info = client.ring();
  if (!info) return info.error();
  if (info->digest != facts.status.ring_digest) return Done{};
  RingRecords all;
  for (const auto& [dc, records] : records_by_dc(*info, facts.status)) {
    const auto spreads = centre_spreads(client, facts, records);
    if (!spreads) return spreads.error();
    for (const ring::RingRecord& record : records) all.emplace_back(record).spreads = *spreads;
  }
  facts.ring = ring::Ring::build(all);
  return Done{};
}

}  // namespace parley::cli
