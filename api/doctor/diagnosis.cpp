#include "api/doctor/diagnosis.h"

#include <algorithm>

#include "api/doctor/advice.h"
#include "api/doctor/rules.h"

namespace parley::api::doctor {
namespace {

constexpr const char *kCritical = "critical", *kWarning = "warning", *kNotice = "notice";

struct RuleRow {
  const char* id;
  const char* severity;
  Rule* rule;
};

// The cure of such a rule changes the ring or a keyspace.
template <Rule* rule>
Found by_majority(const Cluster& cluster) {
  Found found = rule(cluster);
  if (!has_majority(cluster)) found.cure.insert(0, "First cure majority_down. ");
  return found;
}

// Monitoring relies on these ids: never rename one. Findings are listed in this order.
constexpr RuleRow kRules[] = {
    {"no_cluster", kCritical, no_cluster},
    {"layout_forked", kCritical, layout_forked},
    {"majority_down", kCritical, majority_down},
    {"keys_unavailable", kCritical, keys_unavailable},
    {"level_too_high", kCritical, by_majority<level_too_high>},
    {"records_lost", kCritical, records_lost},
    {"disk_full", kCritical, disk_full},
    {"disk_unwritable", kCritical, disk_unwritable},
    {"certificate_expired", kCritical, certificate_expired},
    {"dc_unreachable", kWarning, dc_unreachable},
    {"link_broken", kWarning, link_broken},
    {"member_refused", kWarning, member_refused},
    {"member_down", kWarning, member_down},
    {"member_silent", kWarning, member_silent},
    {"member_not_ready", kWarning, member_not_ready},
    {"node_crashing", kWarning, node_crashing},
    {"stray_runs", kWarning, stray_runs},
    {"faults_injected", kWarning, faults_injected},
    {"disk_low", kWarning, disk_low},
    {"folder_large", kWarning, folder_large},
    {"disk_slow", kWarning, disk_slow},
    {"clients_refused", kWarning, clients_refused},
    {"requests_refused", kWarning, requests_refused},
    {"expiry_behind", kWarning, expiry_behind},
    {"clock_off", kWarning, clock_off},
    {"certificate_expiring", kWarning, certificate_expiring},
    {"certificate_error", kWarning, certificate_error},
    {"versions_differ", kWarning, versions_differ},
    {"name_taken", kWarning, name_taken},
    {"name_claimed", kWarning, name_claimed},
    {"dc_labels_mixed", kWarning, by_majority<dc_labels_mixed>},
    {"change_waits", kWarning, change_waits},
    {"change_missed", kWarning, change_missed},
    {"join_waits", kWarning, join_waits},
    {"purge_waits", kWarning, purge_waits},
    {"old_disk_kept", kWarning, old_disk_kept},
    {"hints_only_copy", kWarning, hints_only_copy},
    {"hints_stuck", kWarning, hints_stuck},
    {"repair_behind", kWarning, repair_behind},
    {"dc_behind", kWarning, dc_behind},
    {"two_homes", kWarning, by_majority<two_homes>},
    {"node_loss", kWarning, by_majority<node_loss>},
    {"rack_loss", kWarning, by_majority<rack_loss>},
    {"partition_large", kWarning, partition_large},
    {"partition_hot", kWarning, partition_hot},
    {"key_hot", kWarning, key_hot},
    {"siblings_at_max", kWarning, siblings_at_max},
    {"tombstones_scanned", kWarning, tombstones_scanned},
    {"change_running", kNotice, change_running},
    {"hints_waiting", kNotice, hints_waiting},
    {"clients_denied", kNotice, clients_denied},
    {"can_go_back", kNotice, can_go_back},
    {"formats_pending", kNotice, formats_pending},
    {"racks_off", kNotice, by_majority<racks_off>},
    {"dc_majority", kNotice, by_majority<dc_majority>},
    {"dc_unused", kNotice, by_majority<dc_unused>},
    {"dc_left_out", kNotice, by_majority<dc_left_out>},
    {"seeds_missing", kNotice, seeds_missing},
    {"single_node", kNotice, single_node},
    {"sizes_unknown", kNotice, sizes_unknown},
};

bool is_critical(const client::Finding& finding) { return finding.severity == kCritical; }
bool is_alarm(const client::Finding& finding) { return finding.severity != kNotice; }

std::string overall_severity(const std::vector<client::Finding>& findings) {
  return !findings.empty() && is_alarm(findings.front()) ? findings.front().severity : "ok";
}

}  // namespace

client::Diagnosis diagnose(const Facts& facts) {
  const Cluster cluster(facts);
  client::Diagnosis out;
  out.cluster = facts.self.cluster_name;
  out.formats = facts.status.formats;
  out.seen_by = cluster.own_label();
  out.members = static_cast<std::uint32_t>(cluster.members().size());
  out.members_up = static_cast<std::uint32_t>(std::ranges::count_if(cluster.members(), is_up));
  if (cluster.shares_machines()) {
    out.machines = static_cast<std::uint32_t>(cluster.machines().size());
    out.machines_up = static_cast<std::uint32_t>(
        std::ranges::count_if(cluster.machines(), is_up, &Machine::total));
  }
  for (const RuleRow& row : kRules) {
    Found found = row.rule(cluster);
    if (found.summary.empty()) continue;
    const char* severity = found.spares_requests ? kWarning : row.severity;
    out.findings.push_back({row.id, found.ends_by_itself ? kNotice : severity,
                            std::move(found.summary), std::move(found.cure), std::move(found.nodes),
                            std::move(found.keyspaces)});
  }
  std::stable_partition(out.findings.begin(), out.findings.end(), is_alarm);
  std::stable_partition(out.findings.begin(), out.findings.end(), is_critical);
  out.severity = overall_severity(out.findings);
  return out;
}

std::vector<std::string> finding_ids() {
  std::vector<std::string> out;
  out.reserve(std::size(kRules));
  for (const RuleRow& row : kRules) out.emplace_back(row.id);
  return out;
}

void ignore(client::Diagnosis& diagnosis, const std::vector<std::string>& ids) {
  std::erase_if(diagnosis.findings,
                [&ids](const client::Finding& one) { return std::ranges::count(ids, one.id) > 0; });
  diagnosis.severity = overall_severity(diagnosis.findings);
}

}  // namespace parley::api::doctor
