// The rest of decoded_values.h: the messages of Admin, and those between peers.
#pragma once

#include "api/schema/peer_admin.h"
#include "tests/unit/api/decoded_health_values.h"

namespace parley::samples::decoded {

inline Values status_row(const StatusRow& in) {
  return {{"address", in.address},
          {"status", in.status},
          {"node", in.node},
          {"rack", in.rack},
          {"dc", in.dc},
          {"loadBytes", in.load_bytes},
          {"owns", in.owns},
          {"hintsFor", in.hints_for},
          {"tokens", in.tokens},
          {"faults", in.faults},
          {"clientPort", in.client_port},
          {"freeBytes", in.free_bytes},
          {"capacityBytes", in.capacity_bytes},
          {"name", in.name},
          {"version", in.version},
          {"refusal", in.refusal},
          {"notReady", in.not_ready},
          {"askedName", in.asked_name},
          {"certificateExpiresMs", in.certificate_expires_ms},
          {"certificateError", in.certificate_error},
          {"clockAheadMs", in.clock_ahead_ms},
          {"hasClock", in.has_clock},
          {"machine", in.machine},
          {"seat", in.seat},
          {"peerPort", in.peer_port},
          {"brokenLinks", each(in.broken_links, broken_link)},
          {"conditions", each(in.conditions, node_condition)}};
}
inline Values waiting_row(const WaitingRow& in) {
  return {
      {"address", in.address}, {"node", in.node}, {"waitsFor", in.waits_for}, {"name", in.name}};
}
inline Values purge_status(const PurgeStatus& in) {
  return {{"erasedToMs", in.erased_to_ms}, {"targetMs", in.target_ms}, {"running", in.running},
          {"heldUpBy", in.held_up_by},     {"reason", in.reason},      {"oldDisks", in.old_disks}};
}
inline Values cluster_status(const ClusterStatus& in) {
  return {{"nodes", each(in.nodes, status_row)},
          {"ringDigest", in.ring_digest},
          {"viewsAgree", in.views_agree},
          {"clusterName", in.cluster_name},
          {"clusterId", in.cluster_id},
          {"noAnswer", in.no_answer},
          {"spreadsOverRacks", in.spreads_over_racks},
          {"waiting", each(in.waiting, waiting_row)},
          {"purge", purge_status(in.purge)},
          {"layout", in.layout},
          {"missedChange", in.missed_change},
          {"dcs", in.dcs},
          {"formats", in.formats},
          {"formatsHeldBy", in.formats_held_by}};
}
inline Values finding(const Finding& in) {
  return {{"id", in.id},     {"severity", in.severity}, {"summary", in.summary},
          {"cure", in.cure}, {"nodes", in.nodes},       {"keyspaces", in.keyspaces}};
}
inline Values diagnosis(const Diagnosis& in) {
  return {{"severity", in.severity},    {"cluster", in.cluster},
          {"seenBy", in.seen_by},       {"members", in.members},
          {"membersUp", in.members_up}, {"findings", each(in.findings, finding)},
          {"machines", in.machines},    {"machinesUp", in.machines_up},
          {"formats", in.formats}};
}
inline Values ring_row(const RingRow& in) {
  return {{"slot", in.slot},
          {"node", in.node},
          {"address", in.address},
          {"rack", in.rack},
          {"dc", in.dc}};
}
inline Values ring_info(const RingInfo& in) {
  return {{"digest", in.digest}, {"vnodes", each(in.vnodes, ring_row)}};
}
inline Values replica_address(const ReplicaAddress& in) {
  return {{"address", in.address}, {"node", in.node}, {"dc", in.dc}};
}
inline Values inspect_row(const InspectRow& in) {
  return {{"address", in.address},
          {"node", in.node},
          {"version", in.version},
          {"context", in.context},
          {"digest", in.digest},
          {"tombstone", in.tombstone},
          {"reachable", in.reachable},
          {"damaged", in.damaged},
          {"hintsPending", in.hints_pending},
          {"notReady", in.not_ready},
          {"expiresMs", in.expires_ms},
          {"isSerial", in.is_serial},
          {"type", camel(to_text(in.type))},
          {"dc", in.dc},
          {"satisfies", in.satisfies}};
}
inline Values session_read(const SessionRead& in) {
  return {{"level", in.level},
          {"replicas", in.replicas},
          {"isAnswered", in.is_answered},
          {"isSatisfied", in.is_satisfied},
          {"needsHint", in.needs_hint}};
}
inline Values inspect_result(const InspectResult& in) {
  return {{"replicas", each(in.replicas, inspect_row)},
          {"diverged", in.diverged},
          {"exists", in.exists},
          {"sessionReads", each(in.session_reads, session_read)}};
}
inline Values work_row(const WorkRow& in) {
  return {{"op", in.op},           {"level", in.level},     {"ok", in.ok},
          {"refused", in.refused}, {"unknown", in.unknown}, {"secondsSum", in.seconds_sum},
          {"buckets", in.buckets}};
}
inline Values option(const std::pair<std::string, std::string>& in) {
  return {{"name", in.first}, {"value", in.second}};
}
inline Values node_info(const NodeInfo& in) {
  return {{"node", in.node},
          {"address", in.address},
          {"version", in.version},
          {"clusterName", in.cluster_name},
          {"clusterId", in.cluster_id},
          {"storageId", in.storage_id},
          {"dataDir", in.data_dir},
          {"clientPort", in.client_port},
          {"peerPort", in.peer_port},
          {"httpPort", in.http_port},
          {"generation", in.generation},
          {"uptimeMs", in.uptime_ms},
          {"loadBytes", in.load_bytes},
          {"hints", in.hints},
          {"rack", in.rack},
          {"dc", in.dc},
          {"ready", in.ready},
          {"options", each(in.options, option)},
          {"work", each(in.work, work_row)},
          {"name", in.name},
          {"askedName", in.asked_name},
          {"certificateExpiresMs", in.certificate_expires_ms},
          {"certificateError", in.certificate_error},
          {"conditions", each(in.conditions, node_condition)}};
}
inline Values gossip_row(const GossipRow& in) {
  return {{"node", in.node},
          {"address", in.address},
          {"liveness", in.liveness},
          {"generation", in.generation},
          {"incarnation", in.incarnation},
          {"lastHeardMs", in.last_heard_ms},
          {"rttMs", in.rtt_ms},
          {"viewDigest", in.view_digest},
          {"ringDigest", in.ring_digest}};
}
inline Values key_interval(const KeyInterval& in) {
  return {{"after", {{"token", in.after.token}, {"key", in.after.key}}},
          {"last", {{"token", in.last.token}, {"key", in.last.key}}}};
}
inline Values hint_row(const HintRow& in) {
  return {{"holder", in.holder},     {"target", in.target},        {"targetNode", in.target_node},
          {"hints", in.hints},       {"soleHints", in.sole_hints}, {"bytes", in.bytes},
          {"oldestMs", in.oldest_ms}};
}
inline Values repair_row(const RepairRow& in) {
  return {{"holder", in.holder},      {"peer", in.peer},
          {"holderDc", in.holder_dc}, {"peerDc", in.peer_dc},
          {"behindMs", in.behind_ms}, {"lastSyncMs", in.last_sync_ms},
          {"keysLast", in.keys_last}, {"keysTotal", in.keys_total},
          {"running", in.running},    {"equal", in.equal},
          {"knownMs", in.known_ms}};
}
inline Values conflict_row(const ConflictRow& in) {
  return {{"key", in.key}, {"versions", in.versions}};
}
inline Values bucket(const LatencyBucket& in) {
  return {{"fromMs", in.from_ms}, {"toMs", in.to_ms}, {"weight", in.weight}};
}
inline Values peer_latencies(const PeerLatencies& in) {
  return {{"node", in.node},
          {"address", in.address},
          {"writeOut", each(in.write_out, bucket)},
          {"writeBack", each(in.write_back, bucket)},
          {"readOut", each(in.read_out, bucket)},
          {"readBack", each(in.read_back, bucket)}};
}
inline Values node_latencies(const NodeLatencies& in) {
  return {{"node", in.node},
          {"address", in.address},
          {"mint", each(in.mint, bucket)},
          {"merge", each(in.merge, bucket)},
          {"read", each(in.read, bucket)},
          {"peers", each(in.peers, peer_latencies)}};
}

// --- Keyspaces and users ---

inline Values dc_factor(const DcFactor& in) { return {{"dc", in.dc}, {"factor", in.factor}}; }
inline Values keyspace_info(const KeyspaceInfo& in) {
  return {{"name", in.name},
          {"id", in.id},
          {"conflictRule", in.conflict_rule},
          {"readLevel", level(in.read_level)},
          {"writeLevel", level(in.write_level)},
          {"replicationFactor", in.replication_factor},
          {"version", in.version},
          {"ttlMs", in.ttl_ms},
          {"laterFactor", in.later_factor},
          {"droppedAtMs", in.dropped_at_ms},
          {"isTruncated", in.is_truncated},
          {"feedBytes", in.feed_bytes},
          {"factors", each(in.factors, dc_factor)},
          {"homes", in.homes},
          {"laterFactors", each(in.later_factors, dc_factor)},
          {"laterHomes", in.later_homes},
          {"separator", in.separator}};
}
inline Values keyspace_list(const KeyspaceList& in) {
  return {{"keyspaces", each(in.keyspaces, keyspace_info)},
          {"trash", each(in.trash, keyspace_info)},
          {"redisCompat", in.redis_compat}};
}
inline Values keyspace_settings(const KeyspaceSettings& in) {
  return {{"replicationFactor", in.replication_factor},
          {"conflictRule", in.conflict_rule},
          {"readLevel", level(in.read_level)},
          {"writeLevel", level(in.write_level)},
          {"ttlMs", in.ttl_ms.value_or(-1)},
          {"feedBytes", in.feed_bytes ? Values(*in.feed_bytes) : Values(-1)},
          {"factors", each(in.factors, dc_factor)},
          {"homes", in.homes},
          {"separator", in.separator}};
}
inline Values user(const User& in) {
  return {{"name", in.name},
          {"read", in.read},
          {"write", in.write},
          {"observe", in.observe},
          {"admin", in.admin},
          {"droppedRead", in.dropped_read},
          {"droppedWrite", in.dropped_write}};
}
inline Values user_change(const UserChange& in) {
  return {{"members", in.members}, {"pending", in.pending}};
}
inline Values node_security(const NodeSecurity& in) {
  return {{"address", in.address}, {"fingerprints", in.fingerprints}, {"insecure", in.insecure}};
}

// --- Changes of the ring ---

inline Values ring_order(const RingOrder& in) {
  using enum RingWord;
  const auto word = named(in.word, {{Tell, "tell"},
                                    {Leave, "leave"},
                                    {Stay, "stay"},
                                    {TellRemoval, "tellRemoval"},
                                    {Remove, "remove"},
                                    {Keep, "keep"},
                                    {TellShift, "tellShift"},
                                    {Shift, "shift"},
                                    {TellJoin, "tellJoin"},
                                    {Recover, "recover"},
                                    {Undo, "undo"},
                                    {TellRacks, "tellRacks"},
                                    {EnableRacks, "enableRacks"},
                                    {AbortRacks, "abortRacks"}});
  return {{"word", word},    {"nodes", in.nodes}, {"rack", in.rack}, {"vnodes", in.vnodes},
          {"ring", in.ring}, {"racks", in.racks}, {"dc", in.dc}};
}
inline Values plan_row(const RingPlanRow& in) {
  return {{"address", in.address},        {"node", in.node},
          {"serves", in.serves},          {"owns", in.owns},
          {"ownsAfter", in.owns_after},   {"gainsBytes", in.gains_bytes},
          {"losesBytes", in.loses_bytes}, {"rack", in.rack}};
}
inline Values plan_keyspace(const RingPlanKeyspace& in) {
  return {{"name", in.name},
          {"copies", in.copies},
          {"copiesAfter", in.copies_after},
          {"lostMost", in.lost_most},
          {"lostAll", in.lost_all},
          {"levelWarning", in.level_warning},
          {"levelsFail", in.levels_fail}};
}
inline Values ring_plan(const RingPlan& in) {
  return {{"address", in.address},
          {"node", in.node},
          {"state", in.state},
          {"others", each(in.others, plan_row)},
          {"copies", in.copies},
          {"copiesAfter", in.copies_after},
          {"moving", in.moving},
          {"own", plan_row(in.own)},
          {"isOver", in.is_over},
          {"lostSome", in.lost_some},
          {"lostMost", in.lost_most},
          {"lostAll", in.lost_all},
          {"ring", in.ring},
          {"obstacle", in.obstacle},
          {"racks", in.racks},
          {"racksAfter", in.racks_after},
          {"hasLayout", in.has_layout},
          {"keyspaces", each(in.keyspaces, plan_keyspace)},
          {"dc", in.dc}};
}
inline Values change_row(const RingChangeRow& in) {
  return {{"address", in.address},
          {"node", in.node},
          {"gains", in.gains},
          {"copied", in.copied},
          {"hasAll", in.has_all}};
}
inline Values ring_change(const RingChange& in) {
  using enum RingChangeKind;
  const auto kind = named(in.kind, {{None, "none"},
                                    {Join, "join"},
                                    {Leave, "leave"},
                                    {Removal, "removal"},
                                    {Shift, "shift"},
                                    {Rebuild, "rebuild"},
                                    {Factor, "factor"},
                                    {Racks, "racks"}});
  return {{"kind", kind},
          {"address", in.address},
          {"node", in.node},
          {"state", in.state},
          {"isLast", in.is_last},
          {"copied", in.copied},
          {"leftMs", in.left_ms},
          {"canEnd", in.can_end},
          {"rows", each(in.rows, change_row)},
          {"nodes", each(in.nodes, replica_address)},
          {"keyspace", in.keyspace},
          {"factor", in.factor},
          {"factorAfter", in.factor_after},
          {"hasLayout", in.has_layout},
          {"waitsFor", in.waits_for},
          {"dc", in.dc},
          {"factors", each(in.factors, dc_factor)},
          {"homes", in.homes},
          {"laterFactors", each(in.later_factors, dc_factor)},
          {"laterHomes", in.later_homes}};
}
inline Values ring_event(const RingEvent& in) {
  using enum RingEventKind;
  const auto what = named(
      in.what, {{Joined, "joined"}, {Left, "left"}, {Removed, "removed"}, {Shifted, "shifted"}});
  return {{"atMs", in.at_ms},      {"what", what},
          {"address", in.address}, {"node", in.node},
          {"rack", in.rack},       {"vnodes", in.vnodes},
          {"nodes", in.nodes},     {"ringDigest", in.ring_digest},
          {"name", in.name}};
}

// --- Data centres ---

inline Values dc_lag(const DcLag& in) {
  return {{"dc", in.dc}, {"ms", in.ms}, {"isKnown", in.is_known}};
}
inline Values dc_row(const DcRow& in) {
  return {{"name", in.name},
          {"state", in.state},
          {"nodes", in.nodes},
          {"nodesUp", in.nodes_up},
          {"loadBytes", in.load_bytes},
          {"rttMs", in.rtt_ms},
          {"hints", in.hints},
          {"behind", each(in.behind, dc_lag)},
          {"keyspaces", in.keyspaces},
          {"homeOf", in.home_of},
          {"machines", in.machines},
          {"machinesUp", in.machines_up},
          {"filling", in.filling}};
}
inline Values dc_status(const DcStatus& in) {
  return {{"dcs", each(in.dcs, dc_row)}, {"seenFrom", in.seen_from}, {"noAnswer", in.no_answer}};
}
inline Values dc_removal(const DcRemoval& in) {
  const auto action =
      named(in.action,
            {{DcAction::Plan, "plan"}, {DcAction::Begin, "begin"}, {DcAction::Abort, "abort"}});
  return {{"dc", in.dc},
          {"action", action},
          {"homes", in.homes},
          {"acceptsLoss", in.accepts_loss},
          {"onlyIfUp", in.only_if_up}};
}
inline Values dc_plan(const DcPlan& in) {
  return {{"dc", in.dc},
          {"nodes", in.nodes},
          {"down", in.down},
          {"keyspaces", each(in.keyspaces, keyspace_info)},
          {"obstacle", in.obstacle},
          {"state", in.state},
          {"isOver", in.is_over}};
}

// --- Faults ---

inline Values fault(const FaultSpec& in) {
  Values out = {{"forMs", in.for_ms}, {"note", in.note}};
  if (in.kind == "link") {
    out["link"] = {{"peer", in.peer},
                   {"direction", in.direction},
                   {"traffic", in.traffic},
                   {"cut", in.cut},
                   {"drop", in.drop},
                   {"duplicate", in.duplicate},
                   {"reorder", in.reorder},
                   {"corrupt", in.corrupt},
                   {"delayMs", in.delay_ms},
                   {"jitterMs", in.jitter_ms},
                   {"bytesPerSecond", in.bytes_per_second}};
  }
  if (in.kind == "slow_disk")
    out["slowDisk"] = {{"delayMs", in.delay_ms}, {"jitterMs", in.jitter_ms}};
  if (in.kind == "skew") out["skewMs"] = in.skew_ms;
  if (in.kind == "pause") out["pause"] = nullptr;
  return out;
}
inline Values fault_row(const FaultRow& in) {
  return {{"id", in.id}, {"fault", fault(in.spec)}, {"text", in.text}, {"leftMs", in.left_ms}};
}

// --- Between peers ---

inline Values hint_total(const api::PeerHintTotal& in) {
  return {{"target", in.target.view()},
          {"hints", in.hints},
          {"soleHints", in.sole_hints},
          {"bytes", in.bytes},
          {"oldestMs", in.oldest_ms}};
}
inline Values sync_row(const api::PeerSyncRow& in) {
  return {{"peer", in.peer.view()},     {"lastSyncMs", in.last_sync_ms}, {"keysLast", in.keys_last},
          {"keysTotal", in.keys_total}, {"running", in.running},         {"equal", in.equal},
          {"knownMs", in.known_ms},     {"behindMs", in.behind_ms}};
}
inline Values change_request(const RingOrder& in) {
  return {{"what", in.word}, {"rack", in.rack}, {"vnodes", in.vnodes}};
}
inline Values taken(const api::PeerTaken& in) {
  return {{"hasAll", in.has_all},
          {"gains", in.gains},
          {"filled", in.filled},
          {"keeps", in.keeps},
          {"keptFilled", in.kept_filled},
          {"sinceMs", to_millis(in.since)},
          {"filledFirst", in.filled_first},
          {"isFull", in.is_full},
          {"brokenLinks", each(in.broken_links, broken_link)}};
}
inline Values peer_event(const api::PeerRingEvent& in) {
  return {{"atMs", in.at.millis},   {"what", in.what},
          {"node", in.node.view()}, {"address", in.address},
          {"rack", in.rack},        {"vnodes", in.vnodes},
          {"nodes", in.nodes},      {"ringDigest", in.ring_digest}};
}
inline Values load(const api::PeerLoad& in) {
  return {{"bytes", in.bytes_on_disk},
          {"faults", in.faults},
          {"waiting", each(in.waiting, waiting_row)},
          {"freeBytes", in.free_bytes},
          {"capacityBytes", in.capacity_bytes},
          {"wallMs", in.wall.millis},
          {"version", in.version},
          {"notReady", in.not_ready},
          {"askedName", in.asked_name},
          {"certificateExpiresMs", in.certificate_expires_ms},
          {"certificateError", in.certificate_error},
          {"brokenLinks", each(in.broken_links, broken_link)},
          {"conditions", each(in.conditions, node_condition)}};
}
inline Values conflict_question(const api::ConflictQuestion& in) {
  return {{"keyspace", in.keyspace.view()},
          {"after", in.after},
          {"rowsMost", in.max_rows},
          {"timeMs", to_millis(in.max_time)}};
}
inline Values found_conflict(const api::FoundConflict& in) {
  return {{"key", in.key}, {"set", in.set}};
}
inline Values conflict_part(const api::ConflictPart& in) {
  return {
      {"rows", each(in.rows, found_conflict)}, {"scannedTo", in.scanned_to}, {"ended", in.ended}};
}

}  // namespace parley::samples::decoded
