// The verbs: the kinds of request that nodes send each other. Hello and Heartbeat belong to the
// connection, and each of the others is described in a file named peer_calls.h (peer_call.h).
//
// The numbers travel: never renumber, only add. The upper byte says what the receiver has to know
// for this request, a bit each, and none is defined yet. A receiver that does not know a bit
// refuses the request as an unknown verb, instead of carrying out half of it.
#pragma once

#include <cstdint>

namespace parley::runtime {

// Each row has a name, a number, and the label for logs and metrics. The numbers in the gaps may
// have been used, and stay free.
#define PARLEY_VERBS(X)                           \
  X(Hello, 1, "hello")                            \
  X(Heartbeat, 2, "heartbeat")                    \
  X(JoinAsk, 16, "join_ask")                      \
  X(Greet, 18, "greet")                           \
  X(MemberSync, 19, "member_sync")                \
  X(TcpProbe, 20, "tcp_probe")                    \
  X(LayoutVote, 22, "layout_vote")                \
  X(LayoutLearn, 23, "layout_learn")              \
  X(LayoutJoin, 24, "layout_join")                \
  X(Clock, 25, "clock")                           \
  X(DiskUse, 26, "disk_use")                      \
  X(SavedRecords, 27, "saved_records")            \
  X(CoordinatePut, 32, "coordinate_put")          \
  X(StoreCopy, 33, "store_copy")                  \
  X(ReadCopy, 34, "read_copy")                    \
  X(StoreHint, 35, "store_hint")                  \
  X(FindHints, 36, "find_hints")                  \
  X(InspectCopy, 37, "inspect_copy")              \
  X(ConfirmCopies, 38, "confirm_copies")          \
  X(ListCopies, 40, "list_copies")                \
  X(CoordinateExpiry, 41, "coordinate_expiry")    \
  X(Lead, 42, "lead")                             \
  X(ListRows, 43, "list_rows")                    \
  X(RelayCopy, 44, "relay_copy")                  \
  X(SyncListSets, 46, "sync_list_sets")           \
  X(SyncIntervals, 47, "sync_intervals")          \
  X(SyncCompare, 48, "sync_compare")              \
  X(SyncList, 49, "sync_list")                    \
  X(SyncFetch, 50, "sync_fetch")                  \
  X(SyncStore, 51, "sync_store")                  \
  X(DeliverHints, 52, "deliver_hints")            \
  X(Purge, 53, "purge")                           \
  X(PeerHints, 64, "peer_hints")                  \
  X(PeerDropHints, 65, "peer_drop_hints")         \
  X(PeerRepair, 66, "peer_repair")                \
  X(PeerRepairStatus, 67, "peer_repair_status")   \
  X(PeerLoad, 68, "peer_load")                    \
  X(PeerChange, 69, "peer_change")                \
  X(PeerTaken, 70, "peer_taken")                  \
  X(PeerConflicts, 72, "peer_conflicts")          \
  X(PeerRingHistory, 73, "peer_ring_history")     \
  X(PeerUsers, 74, "peer_users")                  \
  X(PeerProgress, 75, "peer_progress")            \
  X(PeerSlotSums, 76, "peer_slot_sums")           \
  X(ListChanges, 77, "list_changes")              \
  X(PeerPublish, 78, "peer_publish")              \
  X(PeerKeyspaceSizes, 79, "peer_keyspace_sizes") \
  X(PeerIntervalSums, 80, "peer_interval_sums")   \
  X(PeerPartitions, 81, "peer_partitions")        \
  X(PeerSubscriptions, 82, "peer_subscriptions")  \
  X(PeerLinks, 83, "peer_links")                  \
  X(PeerSlow, 84, "peer_slow")                    \
  X(PeerClear, 85, "peer_clear")                  \
  X(PeerCompact, 86, "peer_compact")              \
  X(PeerSnapshot, 87, "peer_snapshot")

#define PARLEY_VERB_NUMBER(name, number, label) name = (number),
enum class Verb : std::uint16_t { PARLEY_VERBS(PARLEY_VERB_NUMBER) };
#undef PARLEY_VERB_NUMBER

// Whether the request or its answer speaks of a replica's records.
constexpr bool is_fenced(Verb verb) {
  return verb > Verb::CoordinatePut && verb < Verb::Purge && verb != Verb::CoordinateExpiry;
}

// A label for logs and metrics.
const char* to_text(Verb verb);

}  // namespace parley::runtime
