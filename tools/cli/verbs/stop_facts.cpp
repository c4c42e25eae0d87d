#include "tools/cli/verbs/stop_facts.h"

#include <algorithm>
#include <future>

#include "api/doctor/cluster.h"
#include "membership/view.h"
#include "runtime/own_address.h"
#include "tools/cli/verbs/doctor_facts.h"
#include "tools/cli/verbs/one_node.h"

namespace parley::cli {
namespace {

using api::doctor::StopFacts;

constexpr std::size_t kMaxMembersAskedAtOnce = 32;

struct OwnAccount {
  client::ClusterStatus status;
  client::NodeInfo info;
  std::vector<client::HintRow> hints;
};

Result<std::unique_ptr<client::Client>> client_at(const CommandLine& line,
                                                  const client::StatusRow& row) {
  return client_of_member(line, to_text(Endpoint{row.address, row.client_port}), row.node);
}

Result<OwnAccount> ask_own_account(const CommandLine& line, const client::StatusRow& row) {
  const auto member = client_at(line, row);
  auto status = member ? (*member)->status() : member.error();
  auto hints = status ? (*member)->hints() : status.error();
  auto info = hints ? (*member)->info() : hints.error();
  if (!info) return info.error();
  return OwnAccount{std::move(*status), std::move(*info), std::move(hints->rows)};
}

// Each status compares the clocks with that of its own node, so a clock that is in both links them.
std::optional<std::int64_t> clock_ahead_of_node_asked(const client::ClusterStatus& own,
                                                      const client::ClusterStatus& asked) {
  for (const client::StatusRow& row : own.nodes) {
    const auto same = std::ranges::find(asked.nodes, row.node, &client::StatusRow::node);
    if (row.has_clock && same != asked.nodes.end() && same->has_clock)
      return same->clock_ahead_ms - row.clock_ahead_ms;
  }
  return std::nullopt;
}

// A firewall can refuse connections too, so the member must have said goodbye, or be on this
// machine.
bool proves_down(const Error& error, const client::StatusRow& row, const StopFacts& facts) {
  if (error.message.find("connection refused") == std::string::npos) return false;
  const auto seen = std::ranges::find(facts.gossip, row.node, &client::GossipRow::node);
  return (seen != facts.gossip.end() && seen->liveness == to_text(membership::Liveness::Left)) ||
         is_loopback_address(row.address) ||
         std::ranges::count(runtime::machine_addresses(), row.address) > 0;
}

// A node calls all members for its status, so that is a fresh check of its links.
void add_own_account(const OwnAccount& own, client::StatusRow& row, StopFacts& facts) {
  const auto itself = std::ranges::find(own.status.nodes, row.node, &client::StatusRow::node);
  if (itself == own.status.nodes.end()) return;
  if (own.status.layout > facts.status.layout) facts.ring = nullptr;
  const std::string address = node_address(row);
  const auto clock = clock_ahead_of_node_asked(own.status, facts.status);
  row = *itself;
  row.has_clock = clock.has_value();
  row.clock_ahead_ms = clock.value_or(0);
  api::doctor::copy_health(own.info, row);
  for (auto* silent : {&facts.status.no_answer, &facts.hints.no_answer})
    std::erase(*silent, address);
  std::ranges::copy_if(own.hints, std::back_inserter(facts.hints.rows),
                       [&](const client::HintRow& one) { return one.holder == address; });
  std::set<std::string> unreached;
  for (const client::StatusRow& other : facts.status.nodes) unreached.insert(other.node);
  for (const client::StatusRow& other : own.status.nodes) {
    if (has_answered(own.status, other) && other.status != "UJ") unreached.erase(other.node);
  }
  facts.reports.push_back({row.node, {unreached.begin(), unreached.end()}});
}

// Removes the reports that do not count, and returns the members that have none.
std::vector<client::StatusRow*> members_to_ask(StopFacts& facts) {
  const api::doctor::Cluster cluster(facts);
  std::erase_if(facts.reports, [&](const client::LinkReport& report) {
    return cluster.find(report.node) == nullptr || !cluster.reports(*cluster.find(report.node));
  });
  std::vector<client::StatusRow*> rows;
  for (client::StatusRow& row : facts.status.nodes) {
    if (std::ranges::count(facts.reports, row.node, &client::LinkReport::node) == 0)
      rows.push_back(&row);
  }
  return rows;
}

void ask_for_missing_reports(const CommandLine& line, StopFacts& facts) {
  const std::vector<client::StatusRow*> rows = members_to_ask(facts);
  std::vector<std::future<Result<OwnAccount>>> answers;
  for (std::size_t i = 0; i < rows.size(); ++i) {
    while (answers.size() < std::min(rows.size(), i + kMaxMembersAskedAtOnce)) {
      answers.push_back(
          std::async(std::launch::async, ask_own_account, std::cref(line), *rows[answers.size()]));
    }
    if (const auto own = answers[i].get())
      add_own_account(*own, *rows[i], facts);
    else if (proves_down(own.error(), *rows[i], facts))
      facts.closed.insert(rows[i]->node);
  }
  // A refusal proves nothing where the members' addresses lead elsewhere, as behind a tunnel.
  const auto self =
      std::ranges::find(facts.status.nodes, facts.self.node, &client::StatusRow::node);
  if (!facts.closed.empty() && (self == facts.status.nodes.end() || !client_at(line, *self)))
    facts.closed.clear();
}

}  // namespace

Result<StopFacts> gather_stop_facts(client::Client& client, const CommandLine& line,
                                    std::vector<client::LinkReport> reports) {
  auto known = facts_by_single_calls(client);
  if (!known) return known.error();
  StopFacts facts{std::move(*known), std::move(reports)};
  if (auto log = client.keyspace(std::string(membership::kSystemKeyspace)))
    facts.live_keyspaces.push_back(std::move(*log));
  else if (log.error().code != ErrorCode::NotFound)
    return log.error();
  if (const Status known_ring = add_ring(client, facts); !known_ring) return known_ring.error();
  if (auto gossip = client.gossip()) facts.gossip = std::move(*gossip);
  ask_for_missing_reports(line, facts);
  return facts;
}

}  // namespace parley::cli
