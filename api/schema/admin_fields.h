// The fields of the structs in admin_rows.h and users.h, in the order of their declaration (see
// field_list.h). The lists stand apart because those headers are installed.
#pragma once

#include "api/schema/admin_rows.h"
#include "api/schema/field_list.h"
#include "api/schema/users.h"

namespace parley::api {

PARLEY_FIELDS(client::StatusRow, address, status, node, rack, dc, load_bytes, owns, hints_for,
              tokens, faults, client_port, free_bytes, capacity_bytes);
PARLEY_FIELDS(client::WaitingRow, address, node, waits_for);
PARLEY_FIELDS(client::PurgeStatus, erased_to_ms, target_ms, running, held_up_by, reason, old_disks);
PARLEY_FIELDS(client::ClusterStatus, nodes, ring_digest, views_agree, cluster_name, cluster_id,
              no_answer, spreads_over_racks, waiting, purge, layout, missed_change);

PARLEY_FIELDS(client::RingRow, slot, node, address, rack);
PARLEY_FIELDS(client::RingInfo, digest, vnodes);
PARLEY_FIELDS(client::ReplicaAddress, address, node);
PARLEY_FIELDS(client::InspectRow, address, node, version, context, digest, tombstone, reachable,
              damaged, hints_pending, not_ready, expires_ms, is_serial, type);
PARLEY_FIELDS(client::InspectResult, replicas, diverged, exists);

PARLEY_FIELDS(client::WorkRow, op, level, ok, refused, unknown, seconds_sum, buckets);
PARLEY_FIELDS(decltype(client::NodeInfo::options)::value_type, name, value);
PARLEY_FIELDS(client::NodeInfo, node, address, version, cluster_name, cluster_id, storage_id,
              data_dir, client_port, peer_port, http_port, generation, uptime_ms, load_bytes, hints,
              rack, dc, ready, options, work);
PARLEY_FIELDS(client::GossipRow, node, address, liveness, generation, incarnation, last_heard_ms,
              rtt_ms, view_digest, ring_digest);
PARLEY_FIELDS(client::HintRow, holder, target, target_node, hints, sole_hints, bytes, oldest_ms);
PARLEY_FIELDS(client::RepairRow, holder, peer, last_sync_ms, keys_last, keys_total, running, equal);

PARLEY_FIELDS(client::KeyspaceInfo, name, id, conflict_rule, read_level, write_level,
              replication_factor, version, ttl_ms, later_factor, dropped_at_ms, is_truncated,
              feed_bytes);
PARLEY_FIELDS(client::KeyspaceList, keyspaces, trash, redis_compat);
PARLEY_FIELDS(client::KeyspaceSettings, replication_factor, conflict_rule, read_level, write_level,
              ttl_ms, feed_bytes);

PARLEY_FIELDS(client::SlotSum, sum, witness);
PARLEY_FIELDS(client::SlotSums, keyspace_id, slots);

PARLEY_FIELDS(client::RingOrder, word, nodes, rack, vnodes, ring);
PARLEY_FIELDS(client::RingPlanRow, address, node, serves, owns, owns_after, gains_bytes,
              loses_bytes);
PARLEY_FIELDS(client::RingPlanKeyspace, name, copies, copies_after, lost_most, lost_all);
PARLEY_FIELDS(client::RingPlan, address, node, state, others, copies, copies_after, moving, own,
              is_over, lost_some, lost_most, lost_all, ring, obstacle, racks, racks_after,
              has_layout, keyspaces);
PARLEY_FIELDS(client::RingChangeRow, address, node, gains, copied, has_all);
PARLEY_FIELDS(client::RingChange, kind, address, node, state, is_last, copied, left_ms, can_end,
              rows, no_answer, nodes, keyspace, factor, factor_after, has_layout);
PARLEY_FIELDS(client::RingEvent, at_ms, what, address, node, rack, vnodes, nodes, ring_digest);

PARLEY_FIELDS(client::ConflictRow, key, versions);
PARLEY_FIELDS(client::ConflictPage, rows, next, no_answer);

PARLEY_FIELDS(client::FaultSpec, kind, peer, direction, traffic, cut, drop, duplicate, reorder,
              corrupt, delay_ms, jitter_ms, bytes_per_second, skew_ms, for_ms, note);
PARLEY_FIELDS(client::FaultRow, id, fault, text, left_ms);

PARLEY_FIELDS(client::LatencyBucket, from_ms, to_ms, weight);
PARLEY_FIELDS(client::PeerLatencies, node, address, write_out, write_back, read_out, read_back);
PARLEY_FIELDS(client::NodeLatencies, node, address, mint, merge, read, peers);

PARLEY_FIELDS(client::User, name, read, write, observe, admin);
PARLEY_FIELDS(client::UserChange, members, pending);
PARLEY_FIELDS(client::NodeSecurity, address, fingerprints, insecure);

}  // namespace parley::api
