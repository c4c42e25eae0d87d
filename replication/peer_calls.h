// The calls between nodes that serve clients' requests (runtime/rpc/peer_call.h). They have no
// timeout of their own, since the request's deadline applies. For speed, replica/replica_client.cpp
// and the handlers encode the messages themselves: a write, for one, is encoded once for all
// replicas.
#pragma once

#include "replication/feed/changes_codec.h"
#include "replication/replica/confirm_codec.h"
#include "replication/replica/replica_codec_lead.h"
#include "replication/replica/replica_codec_part.h"
#include "replication/scan/rows_codec.h"
#include "runtime/rpc/peer_call.h"

namespace parley::replication {

using runtime::Admission, runtime::PeerCall, runtime::Verb;

// Forwards a client's write to a replica, which coordinates it.
inline constexpr PeerCall<CoordinatePutRequest, WriteReply> kCoordinatePut{
    Verb::CoordinatePut,
    Admission::Members,
    {encode_coordinate_put_request, decode_coordinate_put_request},
    {encode_coordinate_put_reply, decode_coordinate_put_reply}};
// Nodes of 0.6 send this one for a write with an expiry. It is served in the same way.
inline constexpr PeerCall<CoordinatePutRequest, WriteReply> kCoordinateExpiry{
    Verb::CoordinateExpiry, Admission::Members, kCoordinatePut.request, kCoordinatePut.reply};

// Merges a version set into a replica.
inline constexpr PeerCall<StoreCopyRequest, StoreCopyReply> kStoreCopy{
    Verb::StoreCopy,
    Admission::Members,
    {encode_store_copy_request, decode_store_copy_request},
    {encode_store_copy_reply, decode_store_copy_reply}};
// This does the same, and then forwards the record to the other replicas in that data centre.
inline constexpr PeerCall<StoreCopyRequest, StoreCopyReply> kRelayCopy{
    Verb::RelayCopy, Admission::Members, kStoreCopy.request, kStoreCopy.reply};

// Reads a replica's version set, unless the caller has it already.
inline constexpr PeerCall<ReadCopyRequest, ReadCopyReply> kReadCopy{
    Verb::ReadCopy,
    Admission::Members,
    {encode_read_copy_request, decode_read_copy_request},
    {encode_read_copy_reply, decode_read_copy_reply}};

// Asks which of the caller's copies a replica has too.
inline constexpr PeerCall<ConfirmRequest, ConfirmReply> kConfirmCopies{
    Verb::ConfirmCopies,
    Admission::Members,
    {encode_confirm_request, decode_confirm_request},
    {encode_confirm_reply, decode_confirm_reply}};

// Describes a replica's state of one key, for `parley inspect`.
inline constexpr PeerCall<InspectCopyRequest, InspectCopyReply> kInspectCopy{
    Verb::InspectCopy,
    Admission::Members,
    {encode_inspect_copy_request, decode_inspect_copy_request},
    {encode_inspect_copy_reply, decode_inspect_copy_reply}};

// Keeps a version set for a replica that is absent.
inline constexpr PeerCall<StoreHintRequest, Done> kStoreHint{
    Verb::StoreHint,
    Admission::Members,
    {encode_store_hint_request, decode_store_hint_request},
    {[](const Done&) { return encode_store_hint_reply(); }, decode_store_hint_reply}};

// Asks for the hints that a node keeps for one key.
inline constexpr PeerCall<FindHintsRequest, FindHintsReply> kFindHints{
    Verb::FindHints,
    Admission::Members,
    {encode_find_hints_request, decode_find_hints_request},
    {encode_find_hints_reply, decode_find_hints_reply}};

// Has the leader of a key carry out a serial request.
inline constexpr PeerCall<LeadRequest, SerialReply> kLead{
    Verb::Lead,
    Admission::Members,
    {[](const LeadRequest& in) { return encode_lead_request(in.copy, in.serial); },
     decode_lead_request},
    {encode_lead_reply, decode_lead_reply}};

// Lists a replica's records in a range of tokens, or their digests. Scans use the bulk channel.
using ListCall = PeerCall<PartQuestion, CopyPart>;
inline constexpr ListCall kListCopies{Verb::ListCopies,
                                      Admission::Members,
                                      {encode_part_question, decode_part_question},
                                      {encode_copy_part, decode_copy_part}};
// This is the same for a keyspace with a separator.
inline constexpr ListCall kListRows{Verb::ListRows,
                                    Admission::Members,
                                    {encode_rows_request, decode_rows_request},
                                    {encode_rows_reply, decode_rows_reply}};

// Reads a node's log of changed keys, for a watch. The reply may wait for the next change.
inline constexpr PeerCall<ChangesRequest, ChangesReply> kListChanges{
    Verb::ListChanges,
    Admission::Members,
    {encode_changes_request, decode_changes_request},
    {encode_changes_reply, decode_changes_reply}};

}  // namespace parley::replication
