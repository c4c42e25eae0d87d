#include "runtime/rpc/verb.h"

namespace parley::runtime {

const char* to_text(Verb verb) {
  switch (verb) {
    case Verb::Hello: return "hello";
    case Verb::Heartbeat: return "heartbeat";
    case Verb::JoinAsk: return "join_ask";
    case Verb::JoinGrant: return "join_grant";
    case Verb::JoinDone: return "join_done";
    case Verb::MemberSync: return "member_sync";
    case Verb::TcpProbe: return "tcp_probe";
    case Verb::KeyspaceSet: return "keyspace_set";
    case Verb::PeerPublish: return "peer_publish";
    case Verb::PeerSubscriptions: return "peer_subscriptions";
    case Verb::PeerLinks: return "peer_links";
    case Verb::PeerSlow: return "peer_slow";
    case Verb::PeerClear: return "peer_clear";
    case Verb::PeerKeyspaceSizes: return "peer_keyspace_sizes";
    case Verb::LayoutVote: return "layout_vote";
    case Verb::LayoutLearn: return "layout_learn";
    case Verb::LayoutJoin: return "layout_join";
    case Verb::PeerCompact: return "peer_compact";
    case Verb::PeerSnapshot: return "peer_snapshot";
    case Verb::DiskUse: return "disk_use";
    case Verb::Clock: return "clock";
    case Verb::PeerProgress: return "peer_progress";
    case Verb::PeerSlotSums: return "peer_slot_sums";
    case Verb::PeerIntervalSums: return "peer_interval_sums";
    case Verb::PeerPartitions: return "peer_partitions";
    case Verb::CoordinatePut: return "coordinate_put";
    case Verb::StoreCopy: return "store_copy";
    case Verb::ReadCopy: return "read_copy";
    case Verb::StoreHint: return "store_hint";
    case Verb::FindHints: return "find_hints";
    case Verb::InspectCopy: return "inspect_copy";
    case Verb::CoordinateExpiry: return "coordinate_expiry";
    case Verb::Lead: return "lead";
    case Verb::ListCopies: return "list_copies";
    case Verb::ListRows: return "list_rows";
    case Verb::RelayCopy: return "relay_copy";
    case Verb::ListChanges: return "list_changes";
    case Verb::Purge: return "purge";
    case Verb::SyncIntervals: return "sync_intervals";
    case Verb::SyncCompare: return "sync_compare";
    case Verb::SyncList: return "sync_list";
    case Verb::SyncFetch: return "sync_fetch";
    case Verb::SyncStore: return "sync_store";
    case Verb::DeliverHints: return "deliver_hints";
    case Verb::PeerHints: return "peer_hints";
    case Verb::PeerDropHints: return "peer_drop_hints";
    case Verb::PeerRepair: return "peer_repair";
    case Verb::PeerRepairStatus: return "peer_repair_status";
    case Verb::PeerLoad: return "peer_load";
    case Verb::PeerChange: return "peer_change";
    case Verb::PeerTaken: return "peer_taken";
    case Verb::PeerConflicts: return "peer_conflicts";
    case Verb::PeerRingHistory: return "peer_ring_history";
    case Verb::PeerUsers: return "peer_users";
  }
  return "unknown";
}

}  // namespace parley::runtime
