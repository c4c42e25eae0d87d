// The request and the answer of Verb::PeerSubscriptions. Later versions may append to both. Pure.
#pragma once

#include "api/pubsub/subscriber.h"

namespace parley::api::pubsub {

Bytes encode_query(const Query& query);
Result<Query> decode_query(ByteView bytes);
Bytes encode_counts(const Counts& counts);
Result<Counts> decode_counts(ByteView bytes);

}  // namespace parley::api::pubsub
