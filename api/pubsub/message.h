// Messages of publish and subscribe, and their limits. Plain values.
#pragma once

#include <memory>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/result.h"
#include "base/units.h"

namespace parley::api::pubsub {

inline constexpr std::size_t kMaxChannelBytes = 1_KiB;
inline constexpr std::size_t kMaxPayloadBytes = 1_MiB;

// The keyspace that a message or a subscriber belongs to.
struct Scope {
  KeyspaceId rights_id;
  bool is_database = false;  // of the Redis port
  bool operator==(const Scope&) const = default;
};

struct Message {
  Bytes channel, payload;
  Scope scope = {};         // kv::Access sets it
  bool is_sharded = false;  // only subscriptions of Match::Shard get it
  bool operator==(const Message&) const = default;

  std::size_t size() const { return sizeof(Message) + channel.size() + payload.size(); }
};
using MessagePtr = std::shared_ptr<const Message>;

inline Status check_size(const Message& message) {
  if (message.channel.size() <= kMaxChannelBytes && message.payload.size() <= kMaxPayloadBytes) {
    return Done{};
  }
  return Error{ErrorCode::TooLarge, "a message has at most 1 MiB, and its channel's name 1 KiB"};
}

}  // namespace parley::api::pubsub
