#include "api/doctor/advice.h"

#include <algorithm>
#include <utility>

#include "api/doctor/found.h"
#include "base/command_text.h"
#include "replication/level.h"

namespace parley::api::doctor {
namespace {

bool has_lost_vote(const Cluster& cluster, const Member& member) {
  return std::ranges::count(cluster.facts.lost, member.node) > 0;
}

bool is_expected_back(const Cluster& cluster, const Member& member) {
  return !is_up(member) && !is_given_up(cluster, member);
}

}  // namespace

bool is_given_up(const Cluster& cluster, const Member& member) {
  return has_lost_vote(cluster, member) ||
         cluster.is_changed_by(client::RingChangeKind::Removal, member);
}

bool is_given_up(const Cluster& cluster, const std::string& dc) {
  if (!cluster.has_dcs()) return false;
  if (cluster.facts.change.dc == dc) return true;
  const auto stays = [&](const Member& one) { return one.dc == dc && !is_given_up(cluster, one); };
  return std::ranges::count(cluster.members(), dc, &Member::dc) > 0 &&
         std::ranges::none_of(cluster.members(), stays);
}

bool Votes::is_majority() const { return up >= replication::majority_of(all); }

// As in membership/machine_majority.h, a machine has its one vote while most of its voters are up.
Votes count_votes(const Cluster& cluster, const MemberTest& counts) {
  Votes machines;
  for (const Machine& machine : cluster.machines()) {
    Votes nodes;
    for (const Member* node : machine.nodes) {
      if (!counts(*node) || cluster.joins(*node) || has_lost_vote(cluster, *node)) continue;
      ++nodes.all;
      if (is_up(*node)) ++nodes.up;
    }
    if (nodes.all == 0) continue;
    ++machines.all;
    if (nodes.is_majority()) ++machines.up;
  }
  return machines;
}

// A status does not tell who has lost a vote. But those who have agreed on a removal are a
// majority.
bool has_majority(const Cluster& cluster) {
  const auto is_missed = [&cluster](const Member& one) {
    return is_expected_back(cluster, one) && !cluster.joins(one);
  };
  return std::ranges::none_of(cluster.members(), is_missed) ||
         count_votes(cluster, [](const Member&) { return true; }).is_majority();
}

std::string start_advice(const Cluster& cluster) {
  const auto down = cluster.labels(std::bind_front(is_expected_back, std::cref(cluster)));
  if (down.empty()) return "";
  return "Start " + some_of(down) + ", or check " + (down.size() == 1 ? "its" : "their") +
         " network. ";
}

std::string with_dc_flag(const Cluster& cluster, const std::string& dc) {
  return cluster.has_dcs() ? " with --dc " + dc : "";
}

// The next home is the running centre that has the most copies of those keyspaces.
std::string dc_remove_command(const Cluster& cluster, const std::string& dc) {
  std::vector<std::string> options;
  std::pair<std::uint32_t, std::uint32_t> best;
  for (const client::DcRow& other : cluster.centres().dcs) {
    if (other.name == dc || other.nodes_up == 0) continue;
    std::pair<std::uint32_t, std::uint32_t> merit;
    for (const client::KeyspaceInfo& keyspace : cluster.facts.live_keyspaces) {
      if (keyspace.homes == std::vector{dc})
        merit = {merit.first + factor_in(keyspace.factors, other.name), other.nodes_up};
    }
    if (merit <= best) continue;
    best = merit;
    options = {"--home", other.name};
  }
  return command_text("dc remove", {dc}, options);
}

std::string emptied_dc(const Cluster& cluster) {
  for (const client::DcRow& dc : cluster.centres().dcs) {
    const bool has_replicas = !dc.keyspaces.empty() || !dc.filling.empty();
    if (has_replicas && dc.name != cluster.facts.change.dc && is_given_up(cluster, dc.name))
      return dc.name;
  }
  return "";
}

std::string emptied_dc_cure(const Cluster& cluster, const std::string& dc) {
  return "Keep the nodes of " + dc +
         " stopped, and give that centre up: " + dc_remove_command(cluster, dc) +
         " shows the plan.";
}

std::string absent_owners_cure(const Cluster& cluster) {
  const auto absent = [&cluster](bool given_up) {
    return some_of(cluster.labels([&](const Member& one) {
      return one.tokens > 0 && !cluster.serves(one) && is_given_up(cluster, one) == given_up;
    }));
  };
  const std::string awaited = absent(false), removed = absent(true), dc = emptied_dc(cluster);
  std::string out = awaited.empty() ? "" : "Bring back " + awaited + ". ";
  if (!dc.empty())
    out += emptied_dc_cure(cluster, dc) + " ";
  else if (!removed.empty())
    out += "Keep " + removed + " stopped, and let the removal end. ";
  return out;
}

}  // namespace parley::api::doctor
