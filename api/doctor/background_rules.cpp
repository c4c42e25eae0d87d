// Findings about the cluster's own work: changes, purges, hints and repair.
#include <algorithm>

#include "api/doctor/advice.h"
#include "api/doctor/rules.h"
#include "base/amount_text.h"

namespace parley::api::doctor {
namespace {

using client::RingChangeKind;

constexpr Duration kMaxHintDelay = 10min;
constexpr Duration kMaxRepairAge = 1h;  // as in the alert

std::vector<std::string> movers_of(const Cluster& cluster) {
  return cluster.labels([&cluster](const Member& one) {
    return cluster.is_changed_by(cluster.facts.change.kind, one);
  });
}

std::string change_text(const Cluster& cluster) {
  const client::RingChange& change = cluster.facts.change;
  if (!change.dc.empty()) return "the removal of the data centre " + change.dc;
  if (change.homes != change.later_homes) return "the change of home of '" + change.keyspace + "'";
  const std::string movers = some_of(movers_of(cluster));
  switch (change.kind) {
    case RingChangeKind::Join: return "the join of " + movers;
    case RingChangeKind::Leave: return "the decommission of " + movers;
    case RingChangeKind::Removal: return "the removal of " + movers;
    case RingChangeKind::Shift: return "the change of weight or rack of " + movers;
    case RingChangeKind::Rebuild: return "the rebuild of " + movers;
    case RingChangeKind::Factor: return "the change of factor of '" + change.keyspace + "'";
    case RingChangeKind::Racks: return "the change that turns racks on";
    case RingChangeKind::None: break;
  }
  return "a change";
}

// What waits behind a change is no trouble of its own.
bool has_change(const Cluster& cluster) {
  return cluster.facts.change.kind != RingChangeKind::None;
}

struct HintSum {
  std::string name;  // of the target
  std::uint64_t hints = 0, sole_hints = 0;
  std::int64_t oldest_ms = 0;
};

// By target, in the order of the members. If all nodes of a machine serve, or none does, their
// hints are summed under its first node.
std::map<const Member*, HintSum> hint_sums(const Cluster& cluster) {
  std::map<const Member*, HintSum> out;
  for (const client::HintRow& row : cluster.facts.hints.rows) {
    const Member* target = cluster.find(row.target_node);
    if (target == nullptr || row.hints == 0) continue;
    const Machine& machine = cluster.machine_of(*target);
    const bool is_whole = std::ranges::all_of(machine.nodes, [&](const Member* node) {
      return cluster.serves(*node) == cluster.serves(*target);
    });
    HintSum& sum = out[is_whole ? machine.nodes.front() : target];
    sum.name = cluster.label(is_whole ? machine.total : *target);
    sum.hints += row.hints;
    sum.sole_hints += row.sole_hints;
    sum.oldest_ms = std::max(sum.oldest_ms, row.oldest_ms);
  }
  return out;
}

std::string hints_text(const std::string& target, const HintSum& sum) {
  return "other nodes keep " + counted(sum.hints, "hint") + " for " + target +
         ", the oldest from " + span_text(sum.oldest_ms) + " ago";
}

std::string delivery_advice(const Cluster& cluster, const Member& target) {
  if (is_given_up(cluster, target)) return "Keep it stopped, and let its removal end.";
  return is_up(target) ? "They are delivered once it serves."
                       : "Start or replace it, and they are delivered.";
}

std::string join_advice(const Cluster& cluster) {
  std::string start = start_advice(cluster);
  if (has_change(cluster)) return start + "Let the change end: see `parley topology status`. ";
  if (!start.empty()) return start;
  return "Check its flags, and that it and all members reach each other's peer ports by TCP and "
         "UDP. ";
}

}  // namespace

Found change_waits(const Cluster& cluster) {
  const client::RingChange& change = cluster.facts.change;
  if (change.waits_for.empty()) return {};
  Found out{change_text(cluster) + " stands still: " + cluster.quote(change.state)};
  out.nodes = cluster.labels_at(change.waits_for);
  if (const std::string dc = emptied_dc(cluster); !dc.empty()) {
    out.summary = change_text(cluster) + " stands still: no node is left for the replicas in " + dc;
    out.cure = emptied_dc_cure(cluster, dc);
    return out;
  }
  out.cure = "It goes on once the other findings about " + some_of(out.nodes) + " are cured.";
  // An abort would make members again of those that `parley recover` has named.
  if (change.can_end && has_majority(cluster) && cluster.facts.lost.empty())
    out.cure += " `parley topology abort` takes it back.";
  return out;
}

Found change_running(const Cluster& cluster) {
  const client::RingChange& change = cluster.facts.change;
  if (!has_change(cluster) || !change.waits_for.empty()) return {};
  return {change_text(cluster) + " is under way: " + cluster.quote(change.state),
          "Wait. `parley topology status` shows how far it is.", movers_of(cluster)};
}

Found change_missed(const Cluster& cluster) {
  Cases cases;
  for (const std::string& name : cluster.labels_at(cluster.facts.status.missed_change)) {
    cases.push_back(
        {name, name + " has missed a change, and has yet to catch up",
         start_advice(cluster) +
             "The level all is refused for some keys until it has caught up, or is removed."});
  }
  return of_nodes(std::move(cases));
}

Found join_waits(const Cluster& cluster) {
  Cases cases;
  for (const client::WaitingRow& row : cluster.facts.status.waiting) {
    if (claimed_by(cluster, row) != nullptr) continue;
    // Its centre is not known here, and members of other centres may have the same name.
    const std::string name = cluster.has_dcs() ? row.address : name_or_address(row);
    cases.push_back({name, name + " is to join, and waits for " + cluster.quote(row.waits_for),
                     join_advice(cluster) + "If it is not meant to join, stop it."});
  }
  Found out = of_nodes(std::move(cases));
  out.ends_by_itself = has_change(cluster);
  return out;
}

// A purge that runs always waits for its slowest member.
Found purge_waits(const Cluster& cluster) {
  const client::PurgeStatus& purge = cluster.facts.status.purge;
  if (purge.held_up_by.empty()) return {};
  const Member* member = cluster.find_at(purge.held_up_by);
  const bool is_machine_down = member != nullptr && !is_up(cluster.machine_of(*member).total);
  const std::string name =
      is_machine_down ? cluster.machine_label(*member) : cluster.label_at(purge.held_up_by);
  return {
      .summary = "the purge of tombstones waits for " + name + ": " + cluster.quote(purge.reason),
      .cure =
          "That costs only disk space. Once the reason is gone, it goes on by itself, or "
          "at once with `parley purge --wait`.",
      .nodes = {name},
      .ends_by_itself = purge.running || has_change(cluster)};
}

Found old_disk_kept(const Cluster& cluster) {
  Cases cases;
  for (const std::string& name : cluster.labels_at(cluster.facts.status.purge.old_disks)) {
    cases.push_back({name, name + " has kept a disk from before a purge: deleted keys may return",
                     "Delete them again; purge.old_disk_kept in its log names the keyspaces. This "
                     "finding ends after a week."});
  }
  return of_nodes(std::move(cases));
}

Found hints_only_copy(const Cluster& cluster) {
  Cases cases;
  for (const auto& [target, sum] : hint_sums(cluster)) {
    if (cluster.serves(*target) || sum.sole_hints == 0) continue;
    const std::string& name = sum.name;
    cases.push_back({name,
                     counted(sum.sole_hints, "write") + " for " + name + " may exist only in hints",
                     delivery_advice(cluster, *target) +
                         " Until then, keep the disks of the holders that `parley hints` lists."});
  }
  return of_nodes(std::move(cases));
}

Found hints_stuck(const Cluster& cluster) {
  Cases cases;
  for (const auto& [target, sum] : hint_sums(cluster)) {
    if (!cluster.serves(*target) || sum.oldest_ms <= to_millis(kMaxHintDelay)) continue;
    const std::string& name = sum.name;
    cases.push_back({name, hints_text(name, sum) + ", although it is up",
                     "If the numbers of `parley hints` do not fall, check its disk and its links "
                     "to the holders.",
                     sum.oldest_ms});
  }
  return of_nodes(std::move(cases));
}

Found hints_waiting(const Cluster& cluster) {
  Cases cases;
  for (const auto& [target, sum] : hint_sums(cluster)) {
    if (cluster.serves(*target)) continue;
    const std::string& name = sum.name;
    cases.push_back(
        {name, hints_text(name, sum), delivery_advice(cluster, *target), sum.oldest_ms});
  }
  return of_nodes(std::move(cases));
}

Found repair_behind(const Cluster& cluster) {
  const auto is_absent = [&cluster](const std::string& address) {
    const Member* member = cluster.find_at(address);
    return member != nullptr && (!is_up(*member) || member->status.ends_with('J'));
  };
  const auto age_of = [](const client::RepairRow& row) {
    return row.last_sync_ms < 0 ? row.known_ms : row.last_sync_ms;
  };
  std::map<std::string, const client::RepairRow*> oldest;  // of each holder
  for (const client::RepairRow& row : cluster.facts.repair.rows) {
    if (age_of(row) <= to_millis(kMaxRepairAge) || is_absent(row.holder) || is_absent(row.peer))
      continue;
    const client::RepairRow*& worst = oldest[row.holder];
    if (worst == nullptr || age_of(row) > age_of(*worst)) worst = &row;
  }
  Cases cases;
  for (const auto& [holder, row] : oldest) {
    const std::string name = cluster.machine_label_at(holder);
    cases.push_back({name,
                     name + " has not compared its copies with " +
                         cluster.machine_label_at(row->peer) + " for " + span_text(age_of(*row)),
                     "Run `parley repair --wait --timeout 60s`. If that fails, check the link "
                     "between the two, and their logs.",
                     age_of(*row)});
  }
  return of_nodes(std::move(cases));
}

}  // namespace parley::api::doctor
