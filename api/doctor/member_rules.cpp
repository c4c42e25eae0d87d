// Findings about who is there, and what each member runs.
#include <algorithm>
#include <array>
#include <cstdio>

#include "api/doctor/rules.h"
#include "base/amount_text.h"
#include "replication/level.h"

namespace parley::api::doctor {
namespace {

// Orders 0.9.0 before 0.10.0.
std::array<unsigned, 3> version_numbers(const std::string& version) {
  std::array<unsigned, 3> out = {};
  std::sscanf(version.c_str(), "%4u.%4u.%4u", out.data(), &out[1], &out[2]);
  return out;
}

std::string down_text(const Cluster& cluster, const Member& member) {
  const auto& gossip = cluster.facts.gossip;
  const auto heard = std::ranges::find(gossip, member.node, &client::GossipRow::node);
  std::string text = cluster.label(member) + " is down";
  if (heard == gossip.end()) return text;
  if (heard->liveness == "left") text += " after a clean stop";
  if (heard->last_heard_ms >= 0) text += ", last heard " + span_text(heard->last_heard_ms) + " ago";
  return text;
}

}  // namespace

Found no_cluster(const Cluster& cluster) {
  if (!cluster.members().empty()) return {};
  const std::string self = name_or_address(cluster.facts.self);
  return {self + " does not take part in a cluster yet: " + cluster.quote(cluster.facts.self.ready),
          "Start the nodes that it waits for, and check its --seed and --secret-file. To see the "
          "rest of the cluster, run `parley doctor -e ADDRESS` with another node.",
          {self}};
}

Found layout_forked(const Cluster& cluster) {
  const std::string& id = cluster.facts.forked_with;
  if (id.empty()) return {};
  const Member* member = cluster.find(id);
  const std::string self = cluster.own_label();
  const std::string other = member != nullptr ? cluster.label(*member) : id;
  return {self + " and " + other +
              " have different layouts of one number, so changes are refused and requests may miss "
              "writes",
          "Stop the nodes that ran on old copies of their disks, and replace them. Keep their "
          "directories for an export.",
          {self, other}};
}

Found majority_down(const Cluster& cluster) {
  std::size_t all = 0;
  std::vector<std::string> down;
  for (const Member& member : cluster.members()) {
    if (cluster.joins(member)) continue;
    ++all;
    if (!is_up(member)) down.push_back(cluster.label(member));
  }
  if (down.empty() || all - down.size() >= replication::majority_of(all)) return {};
  Found out{"the node asked sees only " + std::to_string(all - down.size()) + " of " +
                counted(all, "member") + " up, which is no majority",
            "Ask another node too, as this one may be cut off. Start the others. Only if they are "
            "lost for good, see the plan of `parley recover NODE...`.",
            down};
  for (const client::DcRow& dc : cluster.centres().dcs) {
    if (dc.name == cluster.centres().seen_from)
      out.spares_requests = dc.nodes_up >= replication::majority_of(dc.nodes);
  }
  if (out.spares_requests) out.summary += " for changes of the ring or of keyspaces";
  return out;
}

Found member_refused(const Cluster& cluster) {
  Cases cases;
  for (const Member& member : cluster.members()) {
    if (member.refusal.empty()) continue;
    const std::string name = cluster.label(member);
    cases.push_back(
        {name, name + " and the node asked refuse each other: " + cluster.quote(member.refusal),
         "Give both the same --secret-file. Each logs its fingerprints as security.keys."});
  }
  return of_nodes(std::move(cases));
}

Found member_down(const Cluster& cluster) {
  Cases cases;
  for (const Member& member : cluster.members()) {
    if (is_up(member) || !member.refusal.empty() || cluster.is_in_unreachable_dc(member)) continue;
    const std::string name = cluster.label(member);
    if (cluster.is_changed_by(client::RingChangeKind::Removal, member)) {
      cases.push_back({name, down_text(cluster, member),
                       "Keep it stopped, and follow its removal with `parley topology status`.",
                       -1});
      continue;
    }
    cases.push_back({name, down_text(cluster, member),
                     "Start it, or check its network. If it is lost, start an empty node with " +
                         (member.name.empty() ? "--replace " + name : "--name " + member.name) +
                         (cluster.has_dcs() ? " --dc " + member.dc : "") +
                         ", or run `parley remove " + name + "`."});
  }
  return of_nodes(std::move(cases));
}

Found member_silent(const Cluster& cluster) {
  Cases cases;
  for (const Member& member : cluster.members()) {
    if (!is_up(member) || !cluster.is_silent(member) || !member.refusal.empty()) continue;
    const std::string name = cluster.label(member);
    cases.push_back({name, name + " counts as up, but did not answer, so it was not checked",
                     "Ask again. If it lasts, check that node's load, and that its peer port is "
                     "open for TCP."});
  }
  return of_nodes(std::move(cases));
}

Found member_not_ready(const Cluster& cluster) {
  Cases cases;
  for (const Member* member : cluster.reporting()) {
    if (cluster.joins(*member) || (member->not_ready.empty() && cluster.serves(*member))) continue;
    const std::string name = cluster.label(*member);
    const std::string why = member->not_ready.empty() ? "it rebuilds its data" : member->not_ready;
    const std::string at = to_text(Endpoint{member->address, member->client_port});
    cases.push_back({name, name + " is not ready: " + cluster.quote(why),
                     "Bring back any node that it waits for, and stop no other meanwhile. Follow "
                     "it with `parley info -e " +
                         at + "`."});
  }
  return of_nodes(std::move(cases));
}

Found versions_differ(const Cluster& cluster) {
  if (cluster.members().empty()) return {};
  const auto version_of = [](const Member& member) { return version_numbers(member.version); };
  const Member& newest = *std::ranges::max_element(cluster.members(), {}, version_of);
  const std::string wanted = cluster.quote(newest.version);
  Cases cases;
  for (const Member& member : cluster.members()) {
    if (member.version.empty() || version_of(member) == version_of(newest)) continue;
    const std::string name = cluster.label(member);
    cases.push_back({name,
                     name + " runs version " + cluster.quote(member.version) +
                         ", so the cluster cannot use what is new in " + wanted,
                     "Install " + wanted + " there and restart it, one node at a time."});
  }
  return of_nodes(std::move(cases));
}

// A name that no member has is taken by itself.
Found name_taken(const Cluster& cluster) {
  Cases cases;
  for (const Member* member : cluster.reporting()) {
    if (member->asked_name.empty() || member->asked_name == member->name) continue;
    const auto holder = std::ranges::find_if(cluster.members(), [&](const Member& other) {
      return other.name == member->asked_name && (!cluster.has_dcs() || other.dc == member->dc);
    });
    if (holder == cluster.members().end()) continue;
    const std::string name = cluster.label(*member);
    cases.push_back({name,
                     name + " was started with the name " + holder->name +
                         ", which belongs to the member at " + holder->address,
                     "Restart it with another --name. With an empty disk it would replace that "
                     "member."});
  }
  return of_nodes(std::move(cases));
}

// A fault may be the very reason why a member is down, so its last report counts here.
Found faults_injected(const Cluster& cluster) {
  Cases cases;
  for (const Member& member : cluster.members()) {
    if (member.faults == 0) continue;
    const std::string name = cluster.label(member);
    cases.push_back({name, name + " has " + counted(member.faults, "fault") + " put on it",
                     "`parley fault list` shows the faults, and `parley fault heal` ends them."});
  }
  return of_nodes(std::move(cases));
}

Found not_checked(const Cluster& cluster) {
  Cases cases;
  for (const Member* member : cluster.reporting()) {
    if (member->has_clock) continue;
    const std::string name = cluster.label(*member);
    cases.push_back({name, "the clock and certificate of " + name + " were not checked",
                     "That needs version 0.4.0 there and on the node asked. Until then, check "
                     "them on the machine."});
  }
  return of_nodes(std::move(cases));
}

}  // namespace parley::api::doctor
