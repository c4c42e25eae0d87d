// The fields of the structs in admin_rows.h and users.h, in the order of their declaration (see
// field_list.h). The lists stand apart because those headers are installed.
#pragma once

#include "api/schema/admin_rows.h"
#include "api/schema/field_list.h"
#include "api/schema/users.h"

namespace parley::client::wire {

PARLEY_FIELDS(BrokenLink, node, peer, reason);
PARLEY_FIELDS(NodeCondition, id, detail, count);

PARLEY_FIELDS(StopQuestion, nodes, ignore);
PARLEY_FIELDS(LinkReport, node, unreached);
PARLEY_FIELDS(StopVerdict, can_stop, nodes, reasons, warnings, reports);

PARLEY_FIELDS(SlowRequest, at_ms, duration_us, node, op, keyspace, level, outcome, caller,
              waited_for, token, key, key_bytes);

PARLEY_FIELDS(CompactionRow, node, is_done, done_bytes, total_bytes, disk_bytes, waits_for, refusal,
              unchanged);
PARLEY_FIELDS(SnapshotRow, name, node, path, is_finished, made_at_ms, bytes, held_bytes);

PARLEY_FIELDS(StatusRow, address, status, node, rack, dc, load_bytes, owns, hints_for, tokens,
              faults, client_port, free_bytes, capacity_bytes, name, version, refusal, not_ready,
              asked_name, certificate_expires_ms, certificate_error, clock_ahead_ms, has_clock,
              machine, seat, peer_port, broken_links, conditions);
PARLEY_FIELDS(WaitingRow, address, node, waits_for, name);
PARLEY_FIELDS(PurgeStatus, erased_to_ms, target_ms, running, held_up_by, reason, old_disks);
PARLEY_FIELDS(ClusterStatus, nodes, ring_digest, views_agree, cluster_name, cluster_id, no_answer,
              spreads_over_racks, waiting, purge, layout, missed_change, dcs, formats,
              formats_held_by);
PARLEY_FIELDS(Finding, id, severity, summary, cure, nodes, keyspaces);
PARLEY_FIELDS(Diagnosis, severity, cluster, seen_by, members, members_up, findings, machines,
              machines_up, formats);

PARLEY_FIELDS(RingRow, slot, node, address, rack, dc);
PARLEY_FIELDS(RingInfo, digest, vnodes);
PARLEY_FIELDS(ReplicaAddress, address, node, dc);
PARLEY_FIELDS(InspectRow, address, node, version, context, digest, tombstone, reachable, damaged,
              hints_pending, not_ready, expires_ms, is_serial, type, dc, satisfies);
PARLEY_FIELDS(SessionRead, level, replicas, is_answered, is_satisfied, needs_hint);
PARLEY_FIELDS(InspectResult, replicas, diverged, exists, session_reads);

PARLEY_FIELDS(WorkRow, op, level, ok, refused, unknown, seconds_sum, buckets);
PARLEY_FIELDS(decltype(NodeInfo::options)::value_type, name, value);
PARLEY_FIELDS(NodeInfo, node, address, version, cluster_name, cluster_id, storage_id, data_dir,
              client_port, peer_port, http_port, generation, uptime_ms, load_bytes, hints, rack, dc,
              ready, options, work, name, asked_name, certificate_expires_ms, certificate_error,
              conditions);
PARLEY_FIELDS(GossipRow, node, address, liveness, generation, incarnation, last_heard_ms, rtt_ms,
              view_digest, ring_digest);
PARLEY_FIELDS(HintRow, holder, target, target_node, hints, sole_hints, bytes, oldest_ms);
PARLEY_FIELDS(RepairRow, holder, peer, last_sync_ms, keys_last, keys_total, running, equal,
              known_ms, holder_dc, peer_dc, behind_ms);

PARLEY_FIELDS(DcFactor, dc, factor);
PARLEY_FIELDS(KeyspaceInfo, name, id, conflict_rule, read_level, write_level, replication_factor,
              version, ttl_ms, later_factor, dropped_at_ms, is_truncated, feed_bytes, separator,
              factors, homes, later_factors, later_homes);
PARLEY_FIELDS(KeyspaceList, keyspaces, trash, redis_compat);
PARLEY_FIELDS(KeyspaceSettings, replication_factor, conflict_rule, read_level, write_level, ttl_ms,
              feed_bytes, separator, factors, homes);

PARLEY_FIELDS(DcLag, dc, ms, is_known);
PARLEY_FIELDS(DcRow, name, state, nodes, nodes_up, load_bytes, rtt_ms, hints, behind, keyspaces,
              home_of, filling, machines, machines_up);
PARLEY_FIELDS(DcStatus, dcs, seen_from, no_answer);
PARLEY_FIELDS(DcRemoval, dc, action, homes, accepts_loss, only_if_up);
PARLEY_FIELDS(DcPlan, dc, nodes, down, keyspaces, obstacle, state, is_over);

PARLEY_FIELDS(SlotSum, sum, witness);
PARLEY_FIELDS(SlotSums, keyspace_id, slots);
PARLEY_FIELDS(KeyBound, token, key);
PARLEY_FIELDS(KeyInterval, after, last);
PARLEY_FIELDS(IntervalSums, keyspace_id, sums);

PARLEY_FIELDS(RingOrder, word, nodes, rack, vnodes, ring, racks, dc);
PARLEY_FIELDS(RingPlanRow, address, node, serves, owns, owns_after, gains_bytes, loses_bytes, rack);
PARLEY_FIELDS(RingPlanKeyspace, name, copies, copies_after, lost_most, lost_all, level_warning,
              levels_fail);
PARLEY_FIELDS(RingPlan, address, node, state, others, copies, copies_after, moving, own, is_over,
              lost_some, lost_most, lost_all, ring, obstacle, racks, racks_after, has_layout,
              keyspaces, dc);
PARLEY_FIELDS(RingChangeRow, address, node, gains, copied, has_all);
PARLEY_FIELDS(RingChange, kind, address, node, state, is_last, copied, left_ms, can_end, rows,
              no_answer, nodes, keyspace, factor, factor_after, has_layout, waits_for, dc, factors,
              later_factors, homes, later_homes);
PARLEY_FIELDS(RingEvent, at_ms, what, address, node, rack, vnodes, nodes, ring_digest, name);

PARLEY_FIELDS(ConflictRow, key, versions);
PARLEY_FIELDS(ConflictPage, rows, next, no_answer);

PARLEY_FIELDS(FaultSpec, kind, peer, direction, traffic, cut, drop, duplicate, reorder, corrupt,
              delay_ms, jitter_ms, bytes_per_second, skew_ms, for_ms, note);
PARLEY_FIELDS(FaultRow, id, fault, text, left_ms);

PARLEY_FIELDS(LatencyBucket, from_ms, to_ms, weight);
PARLEY_FIELDS(PeerLatencies, node, address, write_out, write_back, read_out, read_back);
PARLEY_FIELDS(NodeLatencies, node, address, mint, merge, read, peers);

PARLEY_FIELDS(User, name, read, write, observe, admin, dropped_read, dropped_write);
PARLEY_FIELDS(UserChange, members, pending);
PARLEY_FIELDS(NodeSecurity, address, fingerprints, insecure);

}  // namespace parley::client::wire
