// The calls between nodes whose messages belong to membership (runtime/rpc/peer_call.h).
#pragma once

#include "membership/layout/layout_codec.h"
#include "membership/layout/room.h"
#include "membership/link_table.h"
#include "membership/membership_codec.h"
#include "runtime/rpc/peer_call.h"

namespace parley::membership {

using runtime::Admission, runtime::kNoBody, runtime::PeerCall, runtime::Verb;

template <typename Message>
inline constexpr runtime::Codec<Message> kLayoutCodec{encode<Message>, decode<Message>};

// Asks a node which cluster it is in, and whether the caller may join that.
inline constexpr PeerCall<JoinAsk, JoinAskReply> kJoinAsk{
    Verb::JoinAsk,
    Admission::Strangers,
    {encode_join_ask, decode_join_ask},
    {encode_join_ask_reply, decode_join_ask_reply}};

// Tells a node of another cluster with the same name that the caller looks for a member there.
inline constexpr PeerCall<Greeting, Done> kGreet{
    Verb::Greet, Admission::Strangers, {encode_greeting, decode_greeting}, kNoBody};

// Two members exchange the records that one of them lacks.
inline constexpr PeerCall<MemberSync, MemberSync> kMemberSync{
    Verb::MemberSync,
    Admission::Cluster,
    {encode_member_sync, decode_member_sync},
    {encode_member_sync, decode_member_sync}};

// Probes a member over TCP, in case it is only datagrams that are lost.
inline constexpr PeerCall<Claim, Claim> kTcpProbe{Verb::TcpProbe,
                                                  Admission::Cluster,
                                                  {encode_stream_probe, decode_stream_probe},
                                                  {encode_stream_probe, decode_stream_probe}};

// This is the cheapest call. It serves to read the clocks, which the header of every reply has.
inline constexpr PeerCall<Done, Done> kClock{Verb::Clock, Admission::Cluster, kNoBody, kNoBody};

// Has a member call the named members now. The reply names those that did not answer within half
// of the call's timeout. They are named by id, so nobody can make a node call any address.
inline constexpr PeerCall<std::vector<NodeId>, std::vector<NodeId>> kPeerLinks{
    Verb::PeerLinks,
    Admission::Members,
    {encode_node_ids, decode_node_ids},
    {encode_node_ids, decode_node_ids},
    6s};

// Asks for a node's free disk space and the sizes of its keyspaces.
inline constexpr PeerCall<Done, DiskUse> kDiskUse{
    Verb::DiskUse,
    Admission::Strangers,
    kNoBody,
    {[](const DiskUse& disk) { return disk.encode(); }, DiskUse::decode},
    500ms};

// This is either phase of Paxos for the next layout.
inline constexpr PeerCall<VoteRequest, VoteReply> kLayoutVote{
    Verb::LayoutVote, Admission::Members, kLayoutCodec<VoteRequest>, kLayoutCodec<VoteReply>, 5s};

// Tells a member of a layout that was chosen. It replies once that is on its disk.
inline constexpr PeerCall<LayoutNews, Done> kLayoutLearn{Verb::LayoutLearn, Admission::Cluster,
                                                         kLayoutCodec<LayoutNews>, kNoBody, 5s};

// Asks a member to put the caller into the layout. It replies once a layout lists the caller.
inline constexpr PeerCall<JoinRequest, Done> kLayoutJoin{Verb::LayoutJoin, Admission::Strangers,
                                                         kLayoutCodec<JoinRequest>, kNoBody, 3s};

// Asks how far a member has copied its data in one stage of a change.
inline constexpr PeerCall<ProgressRequest, Progress> kPeerProgress{
    Verb::PeerProgress, Admission::Members, kLayoutCodec<ProgressRequest>, kLayoutCodec<Progress>,
    2s};

}  // namespace parley::membership
