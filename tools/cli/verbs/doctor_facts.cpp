#include "tools/cli/verbs/doctor_facts.h"

#include <algorithm>
#include <chrono>
#include <cmath>
#include <map>

#include "base/text.h"
#include "membership/view.h"
#include "tools/cli/verbs/one_node.h"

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

// The first releases lack some calls, and also what they tell of.
struct AnswerTaker {
  std::optional<Error> error;
  bool operator()(auto answer, auto& place) {
    if (answer)
      place = std::move(*answer);
    else if (answer.error().code != ErrorCode::Unsupported)
      error = answer.error();
    return !error;
  }
};

// An older node passes on nothing of what members say of themselves. They may be out of reach from
// here, so all of them together get one timeout.
void ask_members_directly(const CommandLine& line, Facts& facts) {
  const auto end = std::chrono::steady_clock::now() + line.timeout;
  for (client::StatusRow& row : facts.status.nodes) {
    if (row.node == facts.self.node) {
      api::doctor::copy_health(facts.self, row);
    } else if (row.status.starts_with('U') && std::chrono::steady_clock::now() < end) {
      const auto member = client_of_one(line, to_text(Endpoint{row.address, row.client_port}));
      const auto info = member ? (*member)->info() : member.error();
      if (info && info->node == row.node) api::doctor::copy_health(*info, row);
    }
  }
}

// An older node tells only in words whom a change waits for.
std::vector<std::string> blockers_in_state(const Facts& facts) {
  std::vector<std::string> words = split_list(facts.change.state), out;
  for (std::string& word : words) word.erase(word.find_last_not_of(":;") + 1);
  for (const client::StatusRow& row : facts.status.nodes) {
    const bool is_full = row.capacity_bytes > 0 && row.free_bytes == 0;
    if ((is_full || row.status.starts_with('D')) && std::ranges::count(words, row.address) > 0)
      out.push_back(row.address);
  }
  return out;
}

}  // namespace

Facts facts_of_status(client::ClusterStatus status) {
  Facts facts;
  facts.now = {to_millis(std::chrono::system_clock::now().time_since_epoch())};
  facts.status = std::move(status);
  return facts;
}

Result<Facts> facts_by_single_calls(client::Client& client) {
  Facts facts = facts_of_status({});
  AnswerTaker take;
  if (!take(client.info(), facts.self)) return *take.error;
  if (!take(client.status(), facts.status) && take.error->code == ErrorCode::NotReady) return facts;
  client::KeyspaceList list;
  list.keyspaces.resize(1);
  const bool has_all = !take.error && take(client.ring_change(), facts.change) &&
                       take(client.hints(), facts.hints) &&
                       take(client.keyspace("default"), list.keyspaces.front()) &&
                       take(client.keyspaces(), list);
  if (!has_all) return *take.error;
  facts.live_keyspaces = std::move(list.keyspaces);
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

Result<Facts> facts_of_older_node(client::Client& client, const CommandLine& line) {
  auto facts = facts_by_single_calls(client);
  if (!facts || facts->status.nodes.empty()) return facts;
  AnswerTaker take;
  if (!take(client.gossip(), facts->gossip) || !take(client.repair_status(), facts->repair))
    return *take.error;
  if (const Status added = add_ring(client, *facts); !added) return added.error();
  if (facts->change.waits_for.empty()) facts->change.waits_for = blockers_in_state(*facts);
  ask_members_directly(line, *facts);
  return facts;
}

}  // namespace parley::cli
