// Findings about whole data centres.
#include <algorithm>
#include <utility>

#include "api/doctor/advice.h"
#include "api/doctor/dc_status.h"
#include "api/doctor/rules.h"
#include "base/command_text.h"
#include "replication/level.h"

namespace parley::api::doctor {
namespace {

constexpr Duration kMaxDcLag = 15min;  // as in the alert

// The subjects of the cases are centres, and the finding concerns all their nodes.
Found of_centres(const Cluster& cluster, Cases cases) {
  Found out = of_nodes(std::move(cases));
  const std::vector<std::string> dcs = std::exchange(out.nodes, {});
  out.nodes =
      cluster.labels([&dcs](const Member& one) { return std::ranges::count(dcs, one.dc) > 0; });
  return out;
}

std::uint32_t machines_in(const Cluster& cluster, const client::DcRow& dc) {
  return static_cast<std::uint32_t>(
      std::ranges::count_if(cluster.machines(), [&](const Machine& one) {
        return one.total.dc == dc.name && !is_given_up(cluster, one.total);
      }));
}

std::string unreachable_dc_cure(const Cluster& cluster, const std::string& dc) {
  if (dc == cluster.facts.change.dc)
    return "Keep its nodes stopped, and follow its removal with `parley dc status`.";
  if (is_given_up(cluster, dc)) return emptied_dc_cure(cluster, dc);
  const auto runs = [&dc](const Member& one) { return one.dc == dc && is_up(one); };
  if (std::ranges::any_of(cluster.members(), runs))
    return "Its nodes run, so cure link_broken. It then catches up by itself.";
  return "Check the link, and ask a node there, as it may still serve. It catches up by itself. "
         "Only if it is lost for good, see the plan of " +
         dc_remove_command(cluster, dc) + ".";
}

// Clocks are counted like votes, so a centre without which there is no majority also decides
// whether other centres have a confirmed time.
std::string standby_clocks_text(const Cluster& cluster, const std::string& dc) {
  std::vector<std::string> names;
  for (const client::KeyspaceInfo& keyspace : cluster.facts.live_keyspaces) {
    if (std::ranges::count(keyspace.homes, dc) == 0) names.push_back("'" + keyspace.name + "'");
  }
  if (names.empty()) return "";
  return "; wrong clocks in " + dc + " would stop or misdate expiry, locks and batches in " +
         some_of(names) + ", although " + dc + " is no home there";
}

}  // namespace

Found dc_unreachable(const Cluster& cluster) {
  Cases cases;
  for (const client::DcRow& dc : cluster.centres().dcs) {
    if (!is_unreachable(dc)) continue;
    std::string summary = "the data centre " + dc.name + " is cut off or down";
    if (!dc.behind.empty()) summary += ", and " + lag_text(dc.behind.front()) + " behind";
    cases.push_back({dc.name, summary, unreachable_dc_cure(cluster, dc.name), dc.nodes});
  }
  return of_centres(cluster, std::move(cases));
}

// Other findings tell of a centre that is cut off or being filled.
Found dc_behind(const Cluster& cluster) {
  const std::vector<client::DcRow>& dcs = cluster.centres().dcs;
  const auto is_excused = [](const client::DcRow& dc) {
    return is_unreachable(dc) || !dc.filling.empty();
  };
  Cases cases;
  for (const client::DcRow& dc : dcs) {
    for (const client::DcLag& lag : dc.behind) {
      if (lag.ms <= to_millis(kMaxDcLag) || is_excused(dc) ||
          is_excused(*std::ranges::find(dcs, lag.dc, &client::DcRow::name)))
        continue;
      cases.push_back({dc.name,
                       "the data centre " + dc.name + " is " + lag_text(lag) + " behind " + lag.dc +
                           ", so its local reads may be that old",
                       "If the figure of `parley dc status` does not fall, check the link, or "
                       "raise repair.max_wan_rate. `parley repair status` names the nodes.",
                       lag.ms});
    }
  }
  return of_centres(cluster, std::move(cases));
}

Found two_homes(const Cluster& cluster) {
  Cases cases;
  for (const client::KeyspaceInfo& keyspace : cluster.facts.live_keyspaces) {
    const std::vector<std::string>& homes = keyspace.homes;
    if (homes.size() != 2 || is_given_up(cluster, homes[0]) || is_given_up(cluster, homes[1]))
      continue;
    const std::string& home = homes[homes[1] == cluster.centres().seen_from ? 1 : 0];
    cases.push_back({keyspace.name,
                     "'" + keyspace.name + "' has the two homes " + some_of(homes) +
                         ", so quorum and serial keys fail if either is cut off",
                     "Run " + command_text("keyspace alter", {keyspace.name}, {"--home", home}) +
                         ", or give it a third home."});
  }
  return of_keyspaces(std::move(cases));
}

Found dc_majority(const Cluster& cluster) {
  std::size_t all = 0;
  for (const client::DcRow& dc : cluster.centres().dcs) all += machines_in(cluster, dc);
  Cases cases;
  std::string clocks;
  for (const client::DcRow& dc : cluster.centres().dcs) {
    const std::uint32_t votes = machines_in(cluster, dc);
    if (votes == all || all - votes >= replication::majority_of(all)) continue;
    cases.push_back({dc.name,
                     "without the data centre " + dc.name +
                         " the members have no majority for changes of the ring or of keyspaces",
                     "Add " + cluster.machine_noun() +
                         "s with another --dc until each centre has less than half of them. "
                         "`parley dc add NAME` adds a centre, which needs no replicas.",
                     votes});
    clocks += standby_clocks_text(cluster, dc.name);
  }
  Found found = of_centres(cluster, std::move(cases));
  found.summary += clocks;
  return found;
}

// A single machine without replicas is there for its vote.
Found dc_unused(const Cluster& cluster) {
  if (cluster.facts.live_keyspaces.empty()) return {};
  Cases cases;
  for (const client::DcRow& dc : cluster.centres().dcs) {
    if (is_given_up(cluster, dc.name)) continue;
    if (dc.nodes == 0) {
      cases.push_back({dc.name, "the data centre " + dc.name + " has no nodes",
                       "Start some with --dc " + dc.name + ", or see the plan of " +
                           dc_remove_command(cluster, dc.name) + "."});
    } else if (machines_in(cluster, dc) > 1 && dc.keyspaces.empty() && dc.filling.empty()) {
      const client::KeyspaceInfo& example = cluster.facts.live_keyspaces.front();
      cases.push_back(
          {dc.name, "the data centre " + dc.name + " has no replicas, so it serves no local level",
           "Give it some, as with " +
               command_text("keyspace alter", {example.name},
                            {"--rf", factors_text(example.factors) + "," + dc.name + "=3"}) +
               "."});
    }
  }
  return of_centres(cluster, std::move(cases));
}

}  // namespace parley::api::doctor
