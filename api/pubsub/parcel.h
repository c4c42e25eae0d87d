// Parcel: the request of Verb::PeerPublish. Its answer has the number of subscriptions that each
// message has matched. Later versions may append to both. Pure.
#pragma once

#include <vector>

#include "api/pubsub/message.h"

namespace parley::api::pubsub {

inline constexpr std::size_t kMaxParcelMessages = 1024;

struct Parcel {
  Generation generation = 0;   // of the sender
  std::uint64_t sequence = 0;  // it grows within a generation
  std::vector<MessagePtr> messages = {};
};

Bytes encode_parcel(const Parcel& parcel);
Result<Parcel> decode_parcel(ByteView bytes);

}  // namespace parley::api::pubsub
