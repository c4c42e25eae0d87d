// Findings about names, seeds and --dc labels that do not fit the layout.
#include <algorithm>
#include <utility>

#include "api/doctor/advice.h"
#include "api/doctor/rules.h"
#include "base/command_text.h"

namespace parley::api::doctor {
namespace {

constexpr const char* kNoDcLabel = "default";

std::string dc_flag_text(const std::string& label) {
  return label == kNoDcLabel ? "no --dc" : "--dc " + label;
}

}  // namespace

const Member* claimed_by(const Cluster& cluster, const client::WaitingRow& joiner) {
  const std::string prefix = joiner.node + " ";
  for (const Member* witness : cluster.reporting()) {
    for (const client::NodeCondition& condition : witness->conditions) {
      if (condition.id != "name_claimed" || !condition.detail.starts_with(prefix)) continue;
      const Member* member = cluster.find(condition.detail.substr(prefix.size()));
      if (member != nullptr && !is_given_up(cluster, *member)) return member;
    }
  }
  return nullptr;
}

Found name_claimed(const Cluster& cluster) {
  Cases cases;
  for (const client::WaitingRow& joiner : cluster.facts.status.waiting) {
    const Member* member = claimed_by(cluster, joiner);
    if (member == nullptr) continue;
    const std::string claim =
        "an empty node at " + joiner.address + " has the name of " + cluster.machine_label(*member);
    const std::string stop = "the node at " + joiner.address + ", or give it another --name.";
    if (is_up(*member)) {
      cases.push_back({joiner.address, claim + ", which runs at " + member->address,
                       "Stop " + stop +
                           " If it is to take that member's place, stop the member, and restart "
                           "the empty node with --replace " +
                           joiner.name + ".",
                       1});
    } else {
      cases.push_back({joiner.address,
                       claim + ", which is down, and waits for " + cluster.quote(joiner.waits_for),
                       "If that member still has its disk, start it, and stop " + stop});
    }
  }
  return of_nodes(std::move(cases));
}

Found seeds_missing(const Cluster& cluster) {
  Cases cases;
  for (const Member* member : cluster.reporting()) {
    for (const client::NodeCondition& one : member->conditions) {
      if (one.id != "seeds_missing" || is_given_up(cluster, *member)) continue;
      const bool has_found_flag = one.count > 0;
      const std::string name = cluster.machine_label(*member);
      cases.push_back({name,
                       name + (has_found_flag ? " runs with --found" : " has no seed but itself") +
                           ", so after the loss of its disk it may found a second cluster, and "
                           "serve that without any data",
                       "From now on, start " + name + " with --seed " + one.detail +
                           (has_found_flag ? " and without --found." : ".")});
    }
  }
  return of_nodes(std::move(cases));
}

// Without centres, the label of the most machines stands for the ring. With them, a row shows the
// member's centre, and the member reports a label that names another one.
Found dc_labels_mixed(const Cluster& cluster) {
  std::map<std::string, std::size_t> machines;
  for (const Machine& machine : cluster.machines())
    machines[machine.total.dc] += is_given_up(cluster, machine.total) ? 0 : 1;
  const auto most = std::ranges::max_element(
      machines, {}, [](const auto& one) { return std::pair(one.second, one.first == kNoDcLabel); });
  Cases cases;
  for (const Member& member : cluster.members()) {
    const auto told =
        std::ranges::find(member.conditions, "dc_labels_mixed", &client::NodeCondition::id);
    const std::string& label = told != member.conditions.end() ? told->detail : member.dc;
    const std::string& usual = cluster.has_dcs() ? member.dc : most->first;
    if (label == usual || is_given_up(cluster, member)) continue;
    const std::string name = cluster.machine_label(member);
    std::string summary = name + " has " + dc_flag_text(label);
    summary += cluster.has_dcs()
                   ? ", but is a member of " + usual
                   : ", but is in one ring with the nodes that have " + dc_flag_text(usual);
    std::string cure = "If it is at another site, run " + command_text("decommission", {name}) +
                       ", and likewise for each such node. Then ";
    if (!cluster.has_dcs()) {
      cure += "run " +
              command_text("dc add", {label == kNoDcLabel ? "NAME" : label},
                           {"--first", usual == kNoDcLabel ? "NAME" : usual}) +
              ", and ";
    }
    cases.push_back({name, summary + ", so replicas and levels take no account of its site",
                     cure +
                         "start them again with empty data directories. If only its label is "
                         "wrong, restart it with " +
                         dc_flag_text(usual) + "."});
  }
  return of_nodes(std::move(cases));
}

}  // namespace parley::api::doctor
