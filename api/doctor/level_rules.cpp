// Findings about the keyspaces' default levels: whether they are served now, and would be after the
// loss of one node or rack. They are judged by the real owners of each range of the ring.
#include <algorithm>

#include "api/doctor/rules.h"
#include "replication/default_levels.h"

namespace parley::api::doctor {
namespace {

using replication::DefaultLevels;
using replication::failing_defaults;

// A quorum of fewer replicas, nodes or racks survives no loss.
constexpr std::size_t kMinRedundant = 3;

struct Keyspace {
  std::string name;
  std::size_t factor = 0;
  DefaultLevels levels;
  const Spread* spread = nullptr;

  bool survives(std::size_t lost) const {
    return failing_defaults(levels, spread->copies, lost).empty();
  }
  std::string failing(std::size_t lost) const {
    return failing_defaults(levels, spread->copies, lost) + " in '" + name + "'";
  }
};

std::vector<Keyspace> keyspaces_of(const Cluster& cluster) {
  std::vector<Keyspace> out;
  for (const client::KeyspaceInfo& info : cluster.facts.live_keyspaces) {
    const auto read = replication::parse_level(info.read_level);
    const auto write = replication::parse_level(info.write_level);
    const Spread* spread = cluster.spread_of(info);
    if (read && write && spread != nullptr)
      out.push_back({info.name, info.replication_factor, {*read, *write}, spread});
  }
  return out;
}

// The command that sets those levels to quorum that would fail. Empty if none would.
std::string lowering(const Keyspace& keyspace, std::size_t copies, std::size_t lost) {
  const auto& [read, write] = keyspace.levels;
  std::string flags;
  if (!failing_defaults({read, read}, copies, lost).empty()) flags += " --read quorum";
  if (!failing_defaults({write, write}, copies, lost).empty()) flags += " --write quorum";
  return flags.empty() ? "" : "`parley consistency set -k " + keyspace.name + flags + "`";
}

// Levels come first, as a factor cannot fall below a level that is a number.
std::string three_copies(const Keyspace& keyspace) {
  const std::string levels = lowering(keyspace, kMinRedundant, 1);
  return "Run " + levels + (levels.empty() ? "" : " and ") + "`parley keyspace alter " +
         keyspace.name + " --rf 3`.";
}

std::string node_loss_cure(const Cluster& cluster, const Keyspace& keyspace) {
  if (cluster.facts.ring->nodes().size() < kMinRedundant)
    return "Add a third node: start an empty parleyd with a member as its --seed.";
  if (keyspace.factor < kMinRedundant) return three_copies(keyspace);
  return "Run " + lowering(keyspace, keyspace.spread->copies, 1) + ".";
}

constexpr const char* kEnableRacks = "`parley enable-racks` shows the plan that turns racks on.";

std::string rack_loss_cure(const Cluster& cluster, const Keyspace& keyspace) {
  const Spread& spread = *keyspace.spread;
  if (!cluster.facts.status.spreads_over_racks) return kEnableRacks;
  if (failing_defaults({}, spread.copies, spread.max_in_rack).empty())
    return "Run " + lowering(keyspace, spread.copies, spread.max_in_rack) + ".";
  if (cluster.racks().size() < kMinRedundant)
    return "Add nodes with a third --rack, or move some there with `parley rack NODE RACK`.";
  return three_copies(keyspace) + " Or add nodes in further racks.";
}

}  // namespace

Found keys_unavailable(const Cluster& cluster) {
  Cases cases;
  for (const Keyspace& keyspace : keyspaces_of(cluster)) {
    if (!keyspace.survives(0)) continue;
    std::size_t slots = 0, min_absent = 0;
    for (std::size_t absent = keyspace.spread->copies; !keyspace.survives(absent); --absent) {
      slots += keyspace.spread->slots_by_absent[absent];
      if (keyspace.spread->slots_by_absent[absent] > 0) min_absent = absent;
    }
    if (slots == 0) continue;
    const std::size_t percent = (slots * 100 + kSlotCount - 1) / kSlotCount;
    cases.push_back(
        {keyspace.name,
         keyspace.failing(min_absent) + " fail for " + std::to_string(percent) + "% of the keys",
         "", static_cast<std::int64_t>(slots)});
  }
  Found out = of_keyspaces(std::move(cases));
  for (const Member& member : cluster.members()) {
    if (member.tokens > 0 && !cluster.serves(member)) out.nodes.push_back(cluster.label(member));
  }
  out.cure = "Bring back " + some_of(out.nodes) +
             ". Until then, keys that have a replica left are served at the level one.";
  return out;
}

Found level_too_high(const Cluster& cluster) {
  Cases cases;
  for (const Keyspace& keyspace : keyspaces_of(cluster)) {
    if (keyspace.survives(0)) continue;
    const std::size_t copies = keyspace.spread->copies;
    cases.push_back(
        {keyspace.name,
         keyspace.failing(0) + " fail, as its keys have only " + counted(copies, "replica"),
         "Add nodes, or run " + lowering(keyspace, copies, 0) + "."});
  }
  return of_keyspaces(std::move(cases));
}

Found node_loss(const Cluster& cluster) {
  Cases cases;
  for (const Keyspace& keyspace : keyspaces_of(cluster)) {
    if (cluster.facts.ring->nodes().size() == 1 || !keyspace.survives(0) || keyspace.survives(1))
      continue;
    cases.push_back({keyspace.name, keyspace.failing(1) + " do not survive the loss of one node",
                     node_loss_cure(cluster, keyspace)});
  }
  return of_keyspaces(std::move(cases));
}

// A cluster with one rack has not asked to survive its loss.
Found rack_loss(const Cluster& cluster) {
  if (cluster.racks().size() < 2) return {};
  Cases cases;
  for (const Keyspace& keyspace : keyspaces_of(cluster)) {
    const Spread& spread = *keyspace.spread;
    if (!keyspace.survives(1) || keyspace.survives(spread.max_in_rack)) continue;
    cases.push_back({keyspace.name,
                     keyspace.failing(spread.max_in_rack) +
                         " do not survive the loss of the rack " + spread.rack + ", which has " +
                         std::to_string(spread.max_in_rack) + " of " +
                         counted(spread.copies, "replica") + " of some keys",
                     rack_loss_cure(cluster, keyspace)});
  }
  return of_keyspaces(std::move(cases));
}

Found racks_off(const Cluster& cluster) {
  if (cluster.facts.status.spreads_over_racks || cluster.racks().size() < 2) return {};
  if (cluster.facts.change.kind == client::RingChangeKind::Racks) return {};
  return {"replicas are not spread over racks, although the members name several", kEnableRacks};
}

Found single_node(const Cluster& cluster) {
  if (cluster.members().size() != 1) return {};
  return {"the cluster has one node, so each key has one copy",
          "If the data matters, add two nodes, or run `parley backup DIR` regularly."};
}

}  // namespace parley::api::doctor
