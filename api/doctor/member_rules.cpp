// Findings about who is there, and what each member runs.
#include <algorithm>
#include <array>
#include <cstdio>
#include <tuple>

#include "api/doctor/advice.h"
#include "api/doctor/rules.h"
#include "base/amount_text.h"
#include "base/command_text.h"

namespace parley::api::doctor {
namespace {

// Orders 0.9.0 before 0.10.0.
std::array<unsigned, 3> version_numbers(const std::string& version) {
  std::array<unsigned, 3> out = {};
  std::sscanf(version.c_str(), "%4u.%4u.%4u", out.data(), &out[1], &out[2]);
  return out;
}

// Whether the node that gave the status knows newer formats than those in use. If the facts do not
// say which node that was, all members must know them.
bool knows_newer_formats(const Cluster& cluster) {
  const auto is_newer = [in_use = version_numbers(cluster.facts.status.formats)](const auto& one) {
    const auto version = version_numbers(one.version);
    return std::tie(version[0], version[1]) > std::tie(in_use[0], in_use[1]);
  };
  if (!cluster.facts.self.version.empty()) return is_newer(cluster.facts.self);
  const auto known = cluster.select([](const Member& one) { return !one.version.empty(); });
  return !known.empty() &&
         std::ranges::all_of(known, [&is_newer](const Member* one) { return is_newer(*one); });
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

// One node of a machine is never to be replaced or removed by name, which could mean all of them.
std::string down_cure(const Cluster& cluster, const Member& member) {
  const std::string name = cluster.machine_label(member);
  if (member.seat != 0) {
    return "Its machine restarts it. If it stays down, read the lines with process=" +
           std::to_string(member.seat) + " in the log of " + name + ", and check that port " +
           std::to_string(member.peer_port) + " is open for TCP and UDP.";
  }
  if (!has_majority(cluster))
    return "Start it, or check its network. It cannot be removed without a majority.";
  return "Start it, or check its network. If it is lost, start an empty " + cluster.machine_noun() +
         " with " + (member.name.empty() ? "--replace " + name : "--name " + member.name) +
         (cluster.has_dcs() ? " --dc " + member.dc : "") + ", or run " +
         command_text("remove", {name}) + " to plan its removal.";
}

// The refusal of one node explains why its whole machine is down.
bool is_refused(const Cluster& cluster, const Member& member) {
  if (is_given_up(cluster, member)) return false;
  const auto has_refusal = [](const Member* node) { return !node->refusal.empty(); };
  const Machine& machine = cluster.machine_of(member);
  return is_up(machine.total) ? has_refusal(&member)
                              : std::ranges::any_of(machine.nodes, has_refusal);
}

// Members that refuse this node are not lost, nor is a node whose machine runs.
std::string majority_cure(const Cluster& cluster, const std::vector<const Member*>& absent) {
  const std::string ask = "Ask another node too, as this one may be cut off. ";
  std::vector<std::string> names;
  for (const Member* member : absent) {
    if (is_refused(cluster, *member)) return ask + "First cure member_refused.";
    if (member->seat != 0) return ask + "First cure member_down.";
    names.push_back(cluster.label(*member));
  }
  return ask + start_advice(cluster) +
         "Only after a loss for good, and never in a cut, see the plan of " +
         command_text("recover", names) + ".";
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
  if (has_majority(cluster)) return {};
  const Votes votes = count_votes(cluster, [](const Member&) { return true; });
  const auto is_absent = [&cluster](const Member& one) {
    return !is_up(one) && !cluster.joins(one) && !is_given_up(cluster, one);
  };
  const std::string all = cluster.shares_machines()
                              ? counted(votes.all, "machine") + " with most nodes"
                              : counted(votes.all, "member");
  Found out{"the node asked sees only " + std::to_string(votes.up) + " of " + all +
                " up, which is no majority",
            majority_cure(cluster, cluster.select(is_absent)), cluster.labels(is_absent)};
  const auto is_local = [&](const Member& one) { return one.dc == cluster.centres().seen_from; };
  out.spares_requests = cluster.has_dcs() && count_votes(cluster, is_local).is_majority();
  if (out.spares_requests) out.summary += " for changes of the ring or of keyspaces";
  return out;
}

Found member_refused(const Cluster& cluster) {
  Cases cases;
  for (const Member& member : cluster.members()) {
    if (member.refusal.empty() || is_given_up(cluster, member)) continue;
    const std::string name = cluster.machine_label(member);
    cases.push_back(
        {name, name + " and the node asked refuse each other: " + cluster.quote(member.refusal),
         "Give both the same --secret-file. Each logs its fingerprints as security.keys."});
  }
  return of_nodes(std::move(cases));
}

Found member_down(const Cluster& cluster) {
  const auto is_down = [&cluster](const Member& one) {
    return !is_up(one) && !is_refused(cluster, one) && !cluster.is_in_unreachable_dc(one);
  };
  Cases cases;
  for (const Member* member : cluster.select(is_down)) {
    const std::string name = cluster.label(*member), text = down_text(cluster, *member);
    if (is_given_up(cluster, *member)) {
      cases.push_back({name, text,
                       "Keep it stopped, and follow its removal with `parley topology status`.",
                       -1});
    } else {
      cases.push_back({name, text, down_cure(cluster, *member), member->seat == 0 ? 1 : 0});
    }
  }
  return of_nodes(std::move(cases));
}

Found member_silent(const Cluster& cluster) {
  const auto is_silent = [&cluster](const Member& one) {
    return is_up(one) && cluster.is_silent(one) && one.refusal.empty() &&
           !cluster.is_out_of_reach(one);
  };
  Cases cases;
  for (const std::string& name : cluster.labels(is_silent)) {
    cases.push_back({name, name + " counts as up, but did not answer, so it was not checked",
                     "Ask again. If it lasts, check that node's load, and that its peer port is "
                     "open for TCP."});
  }
  return of_nodes(std::move(cases));
}

Found member_not_ready(const Cluster& cluster) {
  const auto is_not_ready = [&cluster](const Member& one) {
    return cluster.reports(one) && !cluster.joins(one) &&
           (!one.not_ready.empty() || !cluster.serves(one));
  };
  Cases cases;
  for (const Member* member : cluster.select(is_not_ready)) {
    const std::string name = cluster.label(*member);
    const std::string why = member->not_ready.empty() ? "it rebuilds its data" : member->not_ready;
    const std::string at = to_text(Endpoint{member->address, member->client_port});
    cases.push_back({name, name + " is not ready: " + cluster.quote(why),
                     start_advice(cluster) +
                         "Stop no other node meanwhile, and follow this one with " +
                         command_text("info", {}, {"-e", at}) + "."});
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
    if (is_given_up(cluster, member)) continue;
    const std::string name = cluster.machine_label(member);
    const bool is_locked_out = version_of(member) < version_numbers(cluster.facts.status.formats);
    cases.push_back({name,
                     name + " runs version " + cluster.quote(member.version) +
                         (is_locked_out ? ", which cannot read the formats that the cluster uses"
                                        : ", so the cluster cannot use what is new in " + wanted),
                     "Install " + wanted + " there and restart it, one " + cluster.machine_noun() +
                         " at a time."});
  }
  return of_nodes(std::move(cases));
}

Found can_go_back(const Cluster& cluster) {
  const client::ClusterStatus& status = cluster.facts.status;
  if (status.formats_held_by.empty()) return {};
  const auto holders = cluster.labels_at(status.formats_held_by);
  return {
      "every node can still go back to " + cluster.quote(status.formats) +
          ", because of the version or the flag --compatible-with of " + some_of(holders),
      "To turn the newer formats on for good, run the new version without that flag on every node.",
      holders};
}

Found formats_pending(const Cluster& cluster) {
  const client::ClusterStatus& status = cluster.facts.status;
  if (status.formats.empty() || !status.formats_held_by.empty() || !knows_newer_formats(cluster))
    return {};
  const std::string in_use = cluster.quote(status.formats);
  return {"all members are upgraded from " + in_use +
              ", so newer formats come on once all are up and agree",
          start_advice(cluster) + "Take no node back to " + in_use +
              ". If this lasts, check that the peer ports are open for UDP."};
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
    const std::string name = cluster.machine_label(*member);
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
  for (const Machine& machine : cluster.machines()) {
    const Member& member = machine.total;
    if (member.faults == 0 || is_given_up(cluster, member)) continue;
    const std::string name = cluster.machine_label(member);
    cases.push_back({name, name + " has " + counted(member.faults, "fault") + " put on it",
                     "`parley fault list` shows the faults, and `parley fault heal` ends them."});
  }
  return of_nodes(std::move(cases));
}

}  // namespace parley::api::doctor
