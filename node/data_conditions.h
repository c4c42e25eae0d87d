// What a node reports for the rules in api/doctor/data_rules.cpp:
//
//   id             detail                                                count
//   records_lost   "salvage", "record" or "hint"                         how many of these
//   disk_replaced  nothing: one salvage stands for an empty or old disk
//   copies_lost    a keyspace of which some keys have lost all disks
//   stray_runs     the names of live keyspaces, a newline, the folder    its runs
//   folder_large   the snapshot's name or nothing, a newline, the path   the bytes that it holds
//   snapshots_held their number, a blank, the name of the largest        the bytes that all hold
//   node_crashing  the node's number, a blank, its last exit code        its crashes
#pragma once

#include <vector>

#include "api/schema/health_rows.h"
#include "membership/view.h"
#include "node/crashing_node.h"
#include "storage/store.h"

namespace parley::node {

// `view` may be null. `large_folder_bytes` is as the option.
void add_data_conditions(storage::Store& store, const membership::ViewPtr& view,
                         const std::vector<CrashingNode>& crashing,
                         std::uint64_t large_folder_bytes, std::vector<client::NodeCondition>& out);

}  // namespace parley::node
