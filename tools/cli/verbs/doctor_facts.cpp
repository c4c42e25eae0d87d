#include "tools/cli/verbs/doctor_facts.h"

#include <algorithm>
#include <chrono>
#include <map>

#include "base/text.h"
#include "tools/cli/verbs/one_node.h"

namespace parley::cli {
namespace {

using api::doctor::Facts;

std::shared_ptr<const ring::Ring> ring_of_rows(const client::RingInfo& info, bool spreads) {
  std::map<std::string, std::size_t> places;
  std::vector<ring::RingRecord> records;
  for (const client::RingRow& row : info.vnodes) {
    const auto [place, is_new] = places.emplace(row.node, records.size());
    if (is_new) {
      const auto id = NodeId::from_bytes(parse_uuid(row.node).value_or(""));
      if (!id) return nullptr;
      records.push_back({*id, 1, ring::RingStatus::Normal, row.rack, {}, spreads});
    }
    records[place->second].slots.push_back(static_cast<Slot>(row.slot));
  }
  return ring::Ring::build(records);
}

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

Result<Facts> facts_of_older_node(client::Client& client, const CommandLine& line) {
  Facts facts = facts_of_status({});
  std::optional<Error> error;
  // The first releases lack some of these calls, and also what they tell of.
  const auto take = [&error](auto answer, auto& place) {
    if (answer)
      place = std::move(*answer);
    else if (answer.error().code != ErrorCode::Unsupported)
      error = answer.error();
    return !error;
  };
  if (!take(client.info(), facts.self)) return *error;
  if (!take(client.status(), facts.status) && error->code == ErrorCode::NotReady) return facts;
  client::RingInfo ring;
  client::KeyspaceList list;
  list.keyspaces.resize(1);
  const bool has_all =
      !error && take(client.ring_change(), facts.change) && take(client.ring(), ring) &&
      take(client.gossip(), facts.gossip) && take(client.hints(), facts.hints) &&
      take(client.repair_status(), facts.repair) &&
      take(client.keyspace("default"), list.keyspaces.front()) && take(client.keyspaces(), list);
  if (!has_all) return *error;
  facts.live_keyspaces = std::move(list.keyspaces);
  facts.ring = ring_of_rows(ring, facts.status.spreads_over_racks);
  if (facts.change.waits_for.empty()) facts.change.waits_for = blockers_in_state(facts);
  ask_members_directly(line, facts);
  return facts;
}

}  // namespace parley::cli
