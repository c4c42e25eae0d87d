#include "api/doctor/dc_status.h"

#include <fmt/format.h>

#include <algorithm>
#include <functional>

#include "api/doctor/cluster.h"
#include "base/amount_text.h"

namespace parley::api::doctor {
namespace {

bool is_reachable(const Facts& facts, const Member& member) {
  const auto self = std::ranges::find(facts.status.nodes, facts.self.node, &Member::node);
  return is_up(member) && (self == facts.status.nodes.end() || !is_link_broken(*self, member));
}

const char* dc_state(const Facts& facts, const client::DcRow& dc) {
  if (facts.change.dc == dc.name) return "leaving";
  if (dc.nodes == 0) return "empty";
  if (is_unreachable(dc)) return "unreachable";
  if (!dc.filling.empty()) return "filling";
  const bool has_broken_links = std::ranges::any_of(facts.status.nodes, [&dc](const Member& one) {
    return one.dc == dc.name && !one.broken_links.empty();
  });
  return dc.nodes_up < dc.nodes || has_broken_links ? "degraded" : "up";
}

double median_round_trip(const Facts& facts, const std::set<std::string>& nodes) {
  std::vector<double> all;
  for (const client::GossipRow& row : facts.gossip) {
    if (row.rtt_ms >= 0 && row.node != facts.self.node && nodes.contains(row.node))
      all.push_back(row.rtt_ms);
  }
  std::ranges::sort(all);
  return all.empty() ? -1 : all[all.size() / 2];
}

client::DcRow dc_row(const Facts& facts, const std::string& name) {
  client::DcRow dc{name};
  std::set<std::string> up;
  for (const Member& member : facts.status.nodes) {
    if (member.dc != name) continue;
    ++dc.nodes;
    if (is_reachable(facts, member)) up.insert(member.node);
    dc.load_bytes += member.load_bytes;
    dc.hints += member.hints_for;
  }
  dc.nodes_up = static_cast<std::uint32_t>(up.size());
  for (const Machine& machine :
       shares_machines(facts.status) ? machines_of(facts.status) : std::vector<Machine>()) {
    if (machine.total.dc != name) continue;
    ++dc.machines;
    if (std::ranges::any_of(machine.nodes,
                            [&up](const Member* one) { return up.contains(one->node); }))
      ++dc.machines_up;
  }
  dc.rtt_ms = median_round_trip(facts, up);
  for (const client::KeyspaceInfo& keyspace : facts.live_keyspaces) {
    if (factor_in(keyspace.factors, name) > 0)
      dc.keyspaces.push_back(keyspace.name);
    else if (factor_in(keyspace.later_factors, name) > 0)
      dc.filling.push_back(keyspace.name);
    if (std::ranges::count(keyspace.homes, name) > 0) dc.home_of.push_back(keyspace.name);
  }
  dc.state = dc_state(facts, dc);
  return dc;
}

void add_lag(client::DcRow& dc, const client::DcLag& lag) {
  const auto same = std::ranges::find(dc.behind, lag.dc, &client::DcLag::dc);
  if (same == dc.behind.end()) return dc.behind.push_back(lag);
  same->ms = std::max(same->ms, lag.ms);
  same->is_known = same->is_known && lag.is_known;
}

// A node reports only what it has itself. Of one that cannot be asked, its peers still know when
// they last compared with it. A single node that is down says nothing about its centre.
void add_lags(const Facts& facts, std::vector<client::DcRow>& dcs) {
  std::set<std::string> up;
  for (const Member& member : facts.status.nodes) {
    if (is_up(member)) up.insert(node_address(member));
  }
  const std::set<std::string> silent(facts.repair.no_answer.begin(), facts.repair.no_answer.end());
  for (const client::RepairRow& row : facts.repair.rows) {
    const auto own = std::ranges::find(dcs, row.holder_dc, &client::DcRow::name);
    const auto other = std::ranges::find(dcs, row.peer_dc, &client::DcRow::name);
    if (own == other || own == dcs.end() || other == dcs.end()) continue;
    if (!up.contains(row.peer) && !is_unreachable(*other)) continue;
    const bool is_known = row.behind_ms >= 0;
    add_lag(*own, {other->name, is_known ? row.behind_ms : row.known_ms, is_known});
    if (is_unreachable(*other) || silent.contains(row.peer))
      add_lag(*other, {own->name, row.last_sync_ms < 0 ? row.known_ms : row.last_sync_ms, false});
  }
  for (client::DcRow& dc : dcs)
    std::ranges::stable_sort(dc.behind, std::greater{}, &client::DcLag::ms);
}

}  // namespace

client::DcStatus dc_status(const Facts& facts) {
  client::DcStatus out;
  if (facts.status.dcs.empty()) return out;
  for (const std::string& name : facts.status.dcs) out.dcs.push_back(dc_row(facts, name));
  add_lags(facts, out.dcs);
  const auto self = std::ranges::find(facts.status.nodes, facts.self.node, &Member::node);
  if (self != facts.status.nodes.end()) out.seen_from = self->dc;
  std::ranges::set_union(facts.status.no_answer, facts.repair.no_answer,
                         std::back_inserter(out.no_answer));
  return out;
}

std::string lag_text(const client::DcLag& lag) {
  return (lag.is_known ? "" : "over ") +
         (lag.ms < to_millis(10s) ? fmt::format("{:.1f} s", static_cast<double>(lag.ms) / 1000)
                                  : span_text(lag.ms));
}

}  // namespace parley::api::doctor
