// Findings about the keyspaces' default levels: whether they are served now, and would be after the
// loss of a machine or rack. They are judged by the real owners of each range of the ring.
#include <algorithm>

#include "api/doctor/advice.h"
#include "api/doctor/failing_requests.h"
#include "api/doctor/rules.h"
#include "base/command_text.h"

namespace parley::api::doctor {
namespace {

using replication::DefaultLevels;
using replication::failing_defaults;

// A quorum of fewer replicas, nodes or racks survives no loss.
constexpr std::size_t kMinRedundant = 3;

std::string in_centre(const Placement::Centre& centre) {
  return centre.name.empty() ? "" : " in " + centre.name;
}

// A keyspace in one of its centres, where the requests arrive and the nodes are lost.
struct Keyspace {
  const client::KeyspaceInfo* info = nullptr;
  DefaultLevels levels;
  membership::Distribution distribution;
  ring::DcId dc = ring::kFirstDc;
  const Placement::Centre* centre = nullptr;

  std::size_t copies() const { return distribution.factors.of(dc); }
  const Placement::RackShare& fullest_rack() const { return centre->rack_shares[copies() - 1]; }
  ring::Factors here(std::size_t lost) const { return ring::Factors::only(dc, lost); }
  bool survives(std::size_t lost, const DefaultLevels& at) const {
    return failing_defaults(at, distribution, dc, here(lost)).empty();
  }
  bool survives(std::size_t lost) const { return survives(lost, levels); }
  // Empty if no requests fail.
  std::string failing(ring::Factors down) const { return failing({down, down}, levels); }
  std::string failing(const Placement::Absence& owners, const DefaultLevels& at) const {
    const std::string requests = failing_requests(at, distribution, dc, owners);
    return requests.empty() ? "" : requests + " in '" + info->name + "'";
  }
  bool has_writer(const Placement::Absence& owners) const {
    return doctor::has_writer(levels.write, distribution, dc, owners);
  }
  // A sender that is no such owner forwards the write to one, whose own links then decide.
  bool is_written_by_forwarding(const Placement::Absence& owners) const {
    for (const ring::DcId one : counted_dcs(levels.write, distribution, dc, owners.down)) {
      if (owners.with_broken_links.of(one) > 0) return false;
    }
    return has_writer(owners) &&
           failing_defaults({levels.write, levels.write}, distribution, dc, owners.down).empty();
  }
};

std::vector<Keyspace> keyspaces_of(const Cluster& cluster) {
  const Placement& placement = cluster.placement();
  std::vector<Keyspace> out;
  for (const client::KeyspaceInfo& info : cluster.facts.live_keyspaces) {
    const auto read = replication::parse_level(info.read_level);
    const auto write = replication::parse_level(info.write_level);
    if (!read || !write) continue;
    const membership::Distribution copies{placement.copies_of(info), placement.homes_of(info)};
    for (const ring::DcId dc : copies.factors.dcs())
      out.push_back({&info, {*read, *write}, copies, dc, &placement.centres()[dc]});
  }
  return out;
}

// A centre that is cut off may well serve its own clients, so it is judged only if no other is
// left.
bool is_judged(const Placement& placement, const Keyspace& keyspace) {
  bool any_serves = false;
  for (const ring::DcId dc : keyspace.distribution.factors.dcs())
    any_serves = any_serves || placement.centres()[dc].serves;
  return keyspace.centre->serves || !any_serves;
}

// The command that sets those levels to a majority that would fail. Empty if none would.
std::string lowering(const Keyspace& keyspace, std::size_t lost) {
  std::vector<std::string> options;
  const auto lower = [&](const std::string& flag, const replication::Level& level) {
    if (keyspace.survives(lost, {level, level})) return;
    const bool stays_local = !keyspace.centre->name.empty() && is_local_level(level);
    options.insert(options.end(), {flag, stays_local ? "local_quorum" : "quorum"});
  };
  lower("--read", keyspace.levels.read);
  lower("--write", keyspace.levels.write);
  if (options.empty()) return "";
  options.insert(options.begin(), {"-k", keyspace.info->name});
  return command_text("consistency set", {}, options);
}

// Levels come first, as a factor cannot fall below a level that is a number.
std::string three_copies(Keyspace keyspace) {
  if (keyspace.info->later_factor != 0) return "Let the change of its replicas end first.";
  keyspace.distribution.factors.set(keyspace.dc, kMinRedundant);
  std::vector<client::DcFactor> factors = keyspace.info->factors;
  for (client::DcFactor& one : factors) {
    if (one.dc == keyspace.centre->name) one.factor = kMinRedundant;
  }
  const std::string levels = lowering(keyspace, 1);
  return "Run " + levels + (levels.empty() ? "" : " and ") +
         command_text("keyspace alter", {keyspace.info->name},
                      {"--rf", factors.empty() ? "3" : factors_text(factors)}) +
         ".";
}

std::string node_loss_cure(const Cluster& cluster, const Keyspace& keyspace) {
  if (keyspace.centre->own_ring->copies(kMinRedundant) < kMinRedundant)
    return "Add a third " + cluster.machine_noun() + in_centre(*keyspace.centre) +
           ": start an empty parleyd" + with_dc_flag(cluster, keyspace.centre->name) +
           ", and give it a member as its --seed.";
  if (keyspace.copies() < kMinRedundant) return three_copies(keyspace);
  return "Run " + lowering(keyspace, 1) + ".";
}

bool has_one_machine(const ring::Ring& whole) {
  const std::vector<std::uint64_t>& ids = whole.machine_ids();
  return std::ranges::adjacent_find(ids, std::not_equal_to{}) == ids.end();
}

// The command is refused unless every member has a rack.
std::string racks_off_cure(const Cluster& cluster) {
  std::vector<std::string> racks;
  for (const Machine& machine : cluster.machines()) {
    if (machine.total.rack == "default") racks.push_back(cluster.label(machine.total) + "=RACK");
  }
  return command_text("enable-racks", racks) + " shows the plan that turns racks on.";
}

// A machine of the centre's largest rack, which can best spare one.
std::string machine_to_move(const Cluster& cluster, const Placement::Centre& centre) {
  std::map<std::string, std::size_t> sizes;
  std::size_t largest = 0;
  std::string name;
  for (const Machine& machine : cluster.machines()) {
    const Member& one = machine.total;
    if ((cluster.has_dcs() && one.dc != centre.name) || ++sizes[one.rack] <= largest) continue;
    largest = sizes[one.rack];
    name = cluster.label(one);
  }
  return name;
}

std::string new_machines(const Cluster& cluster, const Keyspace& keyspace) {
  return cluster.machine_noun() + "s" + with_dc_flag(cluster, keyspace.centre->name);
}

std::string rack_loss_cure(const Cluster& cluster, const Keyspace& keyspace) {
  const std::size_t lost = keyspace.fullest_rack().copies;
  if (!keyspace.centre->spreads) return racks_off_cure(cluster);
  if (failing_defaults({}, keyspace.copies(), lost).empty())
    return "Run " + lowering(keyspace, lost) + ".";
  if (keyspace.centre->racks.size() < kMinRedundant)
    return "Add " + new_machines(cluster, keyspace) + " in a third --rack, or move some there; " +
           command_text("rack", {machine_to_move(cluster, *keyspace.centre), "RACK"}) +
           " shows the plan.";
  return three_copies(keyspace) + " Or add " + new_machines(cluster, keyspace) +
         " in further racks.";
}

std::string share_of_keys(std::size_t slots) {
  return std::to_string((slots * 100 + kSlotCount - 1) / kSlotCount) + "% of the keys";
}

struct FailingKeys {
  std::size_t slots = 0;
  std::string requests;  // that fail with the fewest absent
};

FailingKeys failing_keys(const Placement& placement, const Keyspace& keyspace) {
  FailingKeys out;
  for (const auto& [owners, count] : placement.absences(keyspace.distribution.factors)) {
    DefaultLevels levels = keyspace.levels;
    if (keyspace.is_written_by_forwarding(owners)) levels.write = {replication::Level::Kind::Any};
    const std::string failing = keyspace.failing(owners, levels);
    if (!failing.empty()) out.slots += count;
    if (out.requests.empty()) out.requests = failing;
  }
  return out;
}

// Adds a case if requests for some keys fail. `where` ends its summary.
void add_failing(const Placement& placement, const Keyspace& keyspace, const std::string& where,
                 Cases& cases) {
  const auto [slots, requests] = failing_keys(placement, keyspace);
  if (slots == 0 || !keyspace.survives(0)) return;
  cases.push_back({keyspace.info->name, requests + " fail for " + share_of_keys(slots) + where, "",
                   static_cast<std::int64_t>(slots)});
}

bool has_local_level(const Keyspace& keyspace) {
  return is_local_level(keyspace.levels.read) || is_local_level(keyspace.levels.write);
}

// Members of one centre that have the same broken links fare alike. Each such group costs a walk of
// the ring, so only those with the most broken links are judged. Returns the ids of the ends of
// the links that matter.
std::set<std::string> add_failing_behind_links(const Cluster& cluster, Cases& cases) {
  constexpr std::size_t kMaxGroups = 16;
  using Key = std::tuple<std::size_t, std::string, std::string>;
  std::map<Key, std::set<const Member*>, std::greater<>> groups;
  for (const Member* member : cluster.reporting()) {
    std::string ids;
    for (const client::BrokenLink& link : member->broken_links) ids += link.node;
    if (!ids.empty() && cluster.serves(*member) && !cluster.joins(*member))
      groups[{member->broken_links.size(), member->dc, ids}].insert(member);
  }
  while (groups.size() > kMaxGroups) groups.erase(std::prev(groups.end()));
  std::set<std::string> concerned;
  for (const auto& group : groups) {
    const Member& first = **group.second.begin();
    const Placement placement(cluster, first);
    const auto names =
        cluster.labels([&group](const Member& one) { return group.second.contains(&one); });
    const std::size_t before = cases.size();
    const auto& centres = placement.centres();
    const auto own = std::ranges::find(centres, first.dc, &Placement::Centre::name);
    for (Keyspace keyspace : keyspaces_of(cluster)) {
      // The levels count from the senders' centre, even if it has no replicas.
      if (own != centres.end()) keyspace.dc = static_cast<ring::DcId>(own - centres.begin());
      if (failing_keys(placement, keyspace).slots >
          failing_keys(cluster.placement(), keyspace).slots)
        add_failing(placement, keyspace, " through " + some_of(names), cases);
    }
    if (cases.size() == before) continue;
    for (const Member* member : group.second) concerned.insert(member->node);
    for (const client::BrokenLink& link : first.broken_links) concerned.insert(link.node);
  }
  return concerned;
}

// Returns the ids of the members that refuse stamps, if some keys have no other owner left.
std::set<std::string> add_failing_by_clocks(const Cluster& cluster, Cases& cases) {
  std::set<std::string> concerned;
  Member sender;
  for (const Member* member : cluster.reporting()) {
    if (!refuses_stamps(*member)) continue;
    concerned.insert(member->node);
    sender.broken_links.emplace_back().node = member->node;
  }
  if (concerned.empty()) return {};
  const Placement placement(cluster, sender);
  const std::size_t before = cases.size();
  for (const Keyspace& keyspace : keyspaces_of(cluster)) {
    if (!needs_stamps(*keyspace.info)) continue;
    const auto dcs = counted_dcs(keyspace.levels.write, keyspace.distribution, keyspace.dc, {});
    const auto without_owner = [&](const Placement& where) {
      std::size_t slots = 0;
      for (const auto& [owners, count] : where.absences(keyspace.distribution.factors)) {
        if (!keyspace.has_writer(owners)) slots += count;
      }
      return slots;
    };
    const std::size_t slots = without_owner(placement) - without_owner(cluster.placement());
    if (slots == 0) continue;
    cases.push_back({keyspace.info->name,
                     "writes in '" + keyspace.info->name + "' fail for " + share_of_keys(slots) +
                         ", which have no replica with a right clock" +
                         (dcs.size() == 1 ? in_centre(placement.centres()[*dcs.begin()]) : ""),
                     "", static_cast<std::int64_t>(slots)});
  }
  return cases.size() > before ? concerned : std::set<std::string>();
}

}  // namespace

Found keys_unavailable(const Cluster& cluster) {
  const Placement& placement = cluster.placement();
  Cases cases;
  for (const Keyspace& keyspace : keyspaces_of(cluster)) {
    if (!is_judged(placement, keyspace)) continue;
    std::string where = has_local_level(keyspace) ? in_centre(*keyspace.centre) : "";
    if (!where.empty() && !keyspace.centre->serves) where += ", unless that centre is only cut off";
    add_failing(placement, keyspace, where, cases);
  }
  const std::set<std::string> link_ends = add_failing_behind_links(cluster, cases);
  const std::set<std::string> clocks = add_failing_by_clocks(cluster, cases);
  Found out = of_keyspaces(std::move(cases));
  out.nodes = cluster.labels([&](const Member& one) {
    return link_ends.contains(one.node) || clocks.contains(one.node) ||
           (one.tokens > 0 && !cluster.serves(one));
  });
  out.cure =
      absent_owners_cure(cluster) + (link_ends.empty() ? "" : "Repair the broken links. ") +
      (clocks.empty() ? "" : "Synchronize the clocks by NTP. ") +
      "Until then, keys that have a replica left are " + (clocks.empty() ? "served" : "read") +
      " at the level one" + (link_ends.empty() ? "" : " through that replica") +
      (cluster.has_dcs() ? ", and at local_quorum in a centre that has most of its own." : ".");
  return out;
}

Found level_too_high(const Cluster& cluster) {
  Cases cases;
  for (const Keyspace& keyspace : keyspaces_of(cluster)) {
    if (keyspace.survives(0) || is_given_up(cluster, keyspace.centre->name)) continue;
    cases.push_back(
        {keyspace.info->name,
         keyspace.failing({}) + " fail, as its keys have only " +
             counted(keyspace.copies(), "replica") + in_centre(*keyspace.centre),
         "Add " + new_machines(cluster, keyspace) + ", or run " + lowering(keyspace, 0) + "."});
  }
  return of_keyspaces(std::move(cases));
}

Found node_loss(const Cluster& cluster) {
  Cases cases;
  for (const Keyspace& keyspace : keyspaces_of(cluster)) {
    if (is_given_up(cluster, keyspace.centre->name)) continue;
    if (has_one_machine(*cluster.facts.ring) || !keyspace.survives(0) || keyspace.survives(1))
      continue;
    cases.push_back({keyspace.info->name,
                     keyspace.failing(keyspace.here(1)) + " do not survive the loss of one " +
                         cluster.machine_noun() + in_centre(*keyspace.centre),
                     node_loss_cure(cluster, keyspace)});
  }
  return of_keyspaces(std::move(cases));
}

// A centre with one rack has not asked to survive its loss.
Found rack_loss(const Cluster& cluster) {
  Cases cases;
  for (const Keyspace& keyspace : keyspaces_of(cluster)) {
    if (is_given_up(cluster, keyspace.centre->name)) continue;
    const Placement::RackShare& share = keyspace.fullest_rack();
    if (keyspace.centre->racks.size() < 2 || !keyspace.survives(1) ||
        keyspace.survives(share.copies))
      continue;
    cases.push_back({keyspace.info->name,
                     keyspace.failing(keyspace.here(share.copies)) +
                         " do not survive the loss of the rack " + share.rack +
                         in_centre(*keyspace.centre) + ", which has " +
                         std::to_string(share.copies) + " of " +
                         counted(keyspace.copies(), "replica") + " of some keys",
                     rack_loss_cure(cluster, keyspace)});
  }
  return of_keyspaces(std::move(cases));
}

Found racks_off(const Cluster& cluster) {
  if (cluster.facts.change.kind == client::RingChangeKind::Racks) return {};
  for (const Placement::Centre& centre : cluster.placement().centres()) {
    if (centre.spreads || centre.racks.size() < 2) continue;
    return {"replicas are not spread over racks" + in_centre(centre) +
                ", although the members name several",
            racks_off_cure(cluster)};
  }
  return {};
}

Found single_node(const Cluster& cluster) {
  if (cluster.machines().size() != 1) return {};
  return {"the cluster has one " + cluster.machine_noun() + ", so each key has one copy",
          "If the data matters, add two " + cluster.machine_noun() +
              "s, or run `parley backup DIR` regularly."};
}

}  // namespace parley::api::doctor
