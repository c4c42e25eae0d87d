// The rules behind diagnosis.h. Each has the name of its finding.
#pragma once

#include "api/doctor/cluster.h"
#include "api/doctor/found.h"

namespace parley::api::doctor {

using Rule = Found(const Cluster& cluster);

// member_rules.cpp
Rule no_cluster, layout_forked, majority_down, member_refused, member_down, member_silent,
    member_not_ready, versions_differ, can_go_back, formats_pending, name_taken, faults_injected;
// link_rules.cpp
Rule link_broken;
// identity_rules.cpp
Rule name_claimed, seeds_missing, dc_labels_mixed;
// The member at another address whose name this node has, or null.
const Member* claimed_by(const Cluster& cluster, const client::WaitingRow& joiner);
// machine_rules.cpp
Rule disk_full, disk_low, clock_off, certificate_expired, certificate_expiring, certificate_error;
Rule disk_unwritable;
// data_rules.cpp
Rule records_lost, stray_runs, folder_large, node_crashing;
// background_rules.cpp
Rule change_waits, change_running, change_missed, join_waits, purge_waits, old_disk_kept,
    hints_only_copy, hints_stuck, hints_waiting, repair_behind;
// partition_rules.cpp
Rule partition_large, partition_hot, key_hot, siblings_at_max, tombstones_scanned, sizes_unknown;
// load_rules.cpp
Rule disk_slow, clients_refused, requests_refused, clients_denied, expiry_behind;
// dc_rules.cpp
Rule dc_unreachable, dc_behind, two_homes, dc_majority, dc_unused;
// left_out_rules.cpp
Rule dc_left_out;
// level_rules.cpp
Rule keys_unavailable, level_too_high, node_loss, rack_loss, racks_off, single_node;

}  // namespace parley::api::doctor
