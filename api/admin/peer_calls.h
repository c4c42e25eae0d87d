// The calls that nodes make to each other for an operator (runtime/rpc/peer_call.h). All of them
// are for members only, apart from the last. docs/internals/formats.md has their bytes.
#pragma once

#include "api/admin/flat_codec.h"
#include "api/admin/partition_report.h"
#include "api/admin/slot_agreement.h"
#include "api/admin/snapshot_rules.h"
#include "api/schema/parley.capnp.h"
#include "api/schema/peer_admin.capnp.h"
#include "membership/peers.h"

namespace parley::api {

using membership::IfAbsent, membership::Local, runtime::kNoBody;

// A member that takes longer for a report is named as silent, so that the operator need not wait.
inline constexpr Duration kReportTimeout = 500ms;
inline constexpr std::size_t kMaxSlowRows = 1024;

template <typename Request, typename Reply>
constexpr runtime::PeerCall<Request, Reply> admin_call(runtime::Verb verb,
                                                       runtime::Codec<Request> request,
                                                       runtime::Codec<Reply> reply,
                                                       Duration max_timeout = runtime::kNoTimeout) {
  return {verb, runtime::Admission::Members, request, reply, max_timeout};
}

// These are the codecs and checks that do not follow from a schema.
Bytes encode_drop_request(const std::optional<NodeId>& target);
Result<std::optional<NodeId>> decode_drop_request(ByteView bytes);
Bytes encode_change_request(const RingOrder& order);
Result<RingOrder> decode_change_request(ByteView bytes);
Bytes encode_taken_request(const Done&);
Bytes encode_size_list(const std::vector<std::uint32_t>& numbers);
Result<std::vector<std::uint32_t>> decode_size_list(ByteView bytes);
Bytes encode_compaction_id(const std::uint64_t& id);
Result<std::uint64_t> decode_compaction_id(ByteView bytes);
Bytes encode_snapshot_request(const SnapshotRequest& request);
Result<SnapshotRequest> decode_snapshot_request(ByteView bytes);
Bytes encode_snapshot_marks(const SnapshotMarks& marks);
Result<SnapshotMarks> decode_snapshot_marks(ByteView bytes);
bool has_known_kinds(const std::vector<PeerRingEvent>& events);
bool has_valid_limit(const ConflictQuestion& question);
bool has_no_empty_key(const ConflictPart& part);

// Asks for a node's disk usage, clock and health.
inline constexpr auto kPeerLoad =
    admin_call(runtime::Verb::PeerLoad, kNoBody, kFlat<peer_schema::LoadReply, PeerLoad>);

// Asks for the hints that a node keeps, by target.
inline constexpr auto kPeerHints =
    admin_call(runtime::Verb::PeerHints, kNoBody,
               kFlat<peer_schema::HintsReply, std::vector<PeerHintTotal>>, kReportTimeout);

// Drops the hints for one target, or for all if none is given. The reply is their number.
inline constexpr auto kPeerDropHints = admin_call<std::optional<NodeId>>(
    runtime::Verb::PeerDropHints, {encode_drop_request, decode_drop_request},
    kFlat<peer_schema::DropReply, std::uint64_t>);

// Starts a round of repair. If the request is true, the reply waits, and counts the keys moved.
inline constexpr auto kPeerRepair =
    admin_call(runtime::Verb::PeerRepair, kFlat<peer_schema::RepairRequest, bool>,
               kFlat<peer_schema::RepairReply, std::uint64_t>);

// Asks what a node last found when it compared itself with each of the others.
inline constexpr auto kPeerRepairStatus =
    admin_call(runtime::Verb::PeerRepairStatus, kNoBody,
               kFlat<peer_schema::RepairStatusReply, std::vector<PeerSyncRow>>, kReportTimeout);

// Asks for a page of the keys that have several values on a node.
inline constexpr auto kPeerConflicts = admin_call(
    runtime::Verb::PeerConflicts,
    kFlat<peer_schema::ConflictsRequest, ConflictQuestion, kMaxPeerRows, has_valid_limit>,
    kFlat<peer_schema::ConflictsReply, ConflictPart, kMaxConflictRows, has_no_empty_key>);

// Orders a node to leave, to move or to stay. The reply says for people how far it is.
inline constexpr auto kPeerChange =
    admin_call<RingOrder>(runtime::Verb::PeerChange, {encode_change_request, decode_change_request},
                          kFlat<peer_schema::ChangeReply, std::string>);

// Asks how much a node has copied for the present step of a change. The request says nothing, but
// nodes of 0.6 expect a message.
inline constexpr auto kPeerTaken =
    admin_call<Done>(runtime::Verb::PeerTaken, {encode_taken_request, kNoBody.decode},
                     kFlat<peer_schema::TakenReply, PeerTaken>);

// Asks which changes of the ring a node remembers.
inline constexpr auto kPeerRingHistory =
    admin_call(runtime::Verb::PeerRingHistory, kNoBody,
               kFlat<peer_schema::RingHistoryReply, std::vector<PeerRingEvent>, kMaxRingEvents,
                     has_known_kinds>,
               kReportTimeout);

// These two ask for the sums of slots, and of intervals within slots, for a backup. The first come
// from memory, and the second from the disk. At worst, a slower owner's slots are read again.
using SumsCall = runtime::PeerCall<SumsQuestion, NodeSums>;
inline constexpr SumsCall kPeerSlotSums = admin_call<SumsQuestion, NodeSums>(
    runtime::Verb::PeerSlotSums, {encode_sums_question, decode_sums_question},
    {encode_node_sums, decode_node_sums}, kReportTimeout);
inline constexpr SumsCall kPeerIntervalSums = admin_call<SumsQuestion>(
    runtime::Verb::PeerIntervalSums, {encode_sums_question, decode_intervals_question},
    kPeerSlotSums.reply, 5s);

// The request has the numbers of keyspaces, and the reply has their sizes on that node.
inline constexpr runtime::Codec<std::vector<std::uint32_t>> kSizeList{encode_size_list,
                                                                      decode_size_list};
inline constexpr auto kPeerKeyspaceSizes =
    admin_call(runtime::Verb::PeerKeyspaceSizes, kSizeList, kSizeList, kReportTimeout);

// Asks for a node's largest partitions, and for those with the most requests.
inline constexpr auto kPeerPartitions = admin_call<Done, PartitionReport>(
    runtime::Verb::PeerPartitions, kNoBody, {encode_partition_report, decode_partition_report},
    kReportTimeout);

// Asks for the slow requests that a node has coordinated.
inline constexpr auto kPeerSlow = admin_call(
    runtime::Verb::PeerSlow, kNoBody,
    kFlat<schema::Admin::SlowRequestsResults, std::vector<client::SlowRequest>, kMaxSlowRows>,
    kReportTimeout);

// Clears the finding with this id. The reply says whether the node had it.
inline constexpr auto kPeerClear =
    admin_call<Bytes, bool>(runtime::Verb::PeerClear, runtime::kRawBytes,
                            {[](const bool& had) { return Bytes(had ? "1" : "0"); },
                             [](ByteView bytes) { return Result<bool>(bytes == "1"); }});

// Starts the compaction with this id, unless it has begun. The reply says how far it is.
inline constexpr auto kPeerCompact = admin_call<std::uint64_t>(
    runtime::Verb::PeerCompact, {encode_compaction_id, decode_compaction_id},
    kFlat<schema::CompactionRow, client::CompactionRow>);

// Lists, finishes or removes snapshots. The same verb takes one, but then has other replies.
inline constexpr auto kPeerSnapshot = admin_call<SnapshotRequest>(
    runtime::Verb::PeerSnapshot, {encode_snapshot_request, decode_snapshot_request},
    kFlat<schema::Admin::SnapshotsResults, std::vector<client::SnapshotRow>>);
inline constexpr auto kPeerCompleteSnapshot = admin_call<SnapshotRequest, SnapshotMarks>(
    kPeerSnapshot.verb, kPeerSnapshot.request, {encode_snapshot_marks, decode_snapshot_marks});
inline constexpr auto kPeerSnapshotStep =
    admin_call<SnapshotRequest>(kPeerSnapshot.verb, kPeerSnapshot.request, kNoBody);

// Two nodes compare their users. Both messages are a sealed UserMessage (users/user_service.h).
inline constexpr runtime::PeerCall<Bytes, Bytes> kPeerUsers{
    runtime::Verb::PeerUsers, runtime::Admission::Cluster, runtime::kRawBytes, runtime::kRawBytes};

}  // namespace parley::api
