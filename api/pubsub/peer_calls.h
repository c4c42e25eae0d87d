// The calls between nodes that serve publishers and subscribers (runtime/rpc/peer_call.h).
#pragma once

#include "api/pubsub/parcel.h"
#include "api/pubsub/query_codec.h"
#include "runtime/rpc/peer_call.h"

namespace parley::api::pubsub {

// Forwards published messages. For each, the reply has a u32 that counts its subscriptions there.
inline constexpr runtime::PeerCall<Parcel, Bytes> kPeerPublish{runtime::Verb::PeerPublish,
                                                               runtime::Admission::Members,
                                                               {encode_parcel, decode_parcel},
                                                               runtime::kRawBytes,
                                                               5s};

// Asks how many subscribers some channels have on a node.
inline constexpr runtime::PeerCall<Query, Counts> kPeerSubscriptions{
    runtime::Verb::PeerSubscriptions,
    runtime::Admission::Members,
    {encode_query, decode_query},
    {encode_counts, decode_counts},
    1s};

}  // namespace parley::api::pubsub
