// Subscriber: the subscriptions of one client, and the messages that wait for it. Made by
// kv::Access::subscribe, and destroyed before that Access. Loop thread only.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <vector>

#include "api/pubsub/message.h"

namespace parley::api::pubsub {

// Patterns are those of base/glob.h. Shard channels are channels with a namespace of their own.
enum class Match : std::uint8_t { Channel, Pattern, Shard };

// A question about the subscriptions of one kind.
struct Query {
  Match match = Match::Channel;
  std::set<Bytes> names = {};  // empty: all that match `pattern`
  Bytes pattern = "*";
  std::set<KeyspaceId> scopes = {};  // rights ids of the subscribers; kv::Access sets them
  bool operator==(const Query&) const = default;
};
// Subscribers by channel or pattern. Names without any are left out.
using Counts = std::map<Bytes, std::size_t>;

struct Delivery {
  MessagePtr message;
  std::shared_ptr<const Bytes> pattern;  // null: the channel itself was subscribed to
};

struct SubscribeRequest {
  // Comes in a turn of its own when messages begin to wait, or the subscriber has failed. It may
  // destroy the subscriber. While messages are left waiting, it does not come for further ones.
  std::function<void()> wake;
  bool hears_all_databases = false;  // that its user may read, as in Redis
};

class Subscriber {
 public:
  virtual ~Subscriber() = default;

  // All or none. It holds at once, for the publishers of all nodes. A message comes once for each
  // subscription that it matches. Errors: TooLarge, Overloaded, and failure().
  virtual Status add(Match match, std::span<const Bytes> names) = 0;
  virtual void remove(Match match, const Bytes& name) = 0;
  virtual bool has(Match match, const Bytes& name) const = 0;
  virtual std::vector<Bytes> names(Match match) const = 0;
  virtual std::size_t subscriptions() const = 0;
  virtual std::size_t shard_subscriptions() const = 0;  // of those

  // The oldest messages, up to about `max_bytes` but at least one if any waits.
  virtual std::vector<Delivery> take(std::size_t max_bytes) = 0;
  // Of the oldest message; 0: none waits.
  virtual std::size_t next_bytes() const = 0;
  virtual std::size_t waiting() const = 0;
  // Why it was dropped, with its subscriptions and messages: Overloaded if it was too slow,
  // Unauthenticated, PermissionDenied, NotFound for its keyspace, or NotReady.
  virtual const std::optional<Error>& failure() const = 0;
};

}  // namespace parley::api::pubsub
