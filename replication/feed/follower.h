// Follower: one reader of a keyspace's change feed. It learns the latest state of every changed key
// at least once, and never an older state after a newer one. Nothing is read before it asks.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "replication/requests.h"
#include "runtime/throttle.h"

namespace parley::replication {

class Feed;

struct WatchRequest {
  Bytes prefix;
  // A position, which any node can go on from; "now" or empty; or "start", for a reset and a scan.
  std::string from;
};

struct FeedEvent {
  enum class Kind : std::uint8_t {
    Change,  // of a key, or its state in a scan
    Reset,   // changes may have been missed, so all keys follow
    Synced,  // that scan has ended: a key without a Change since the Reset is gone
  };
  Kind kind = Kind::Change;
  Bytes key = {};
  std::vector<ReadValue> values = {};  // none: deleted or expired
  Bytes context = {};                  // as in ReadReply
};

struct FeedPage {
  std::vector<FeedEvent> events;
  std::string position;                    // after all of them, in base64url
  runtime::Throttle::TicketPtr room = {};  // for its values; null if they are few
};

class Follower {
 public:
  virtual ~Follower() = default;
  // One call at a time. `done` comes in a later turn, unless this is destroyed first: with events,
  // or without any after `max_wait`. The first page does not wait, and tells where "now" is.
  // After an error nothing was skipped, and unless is_final() it can be called again.
  virtual void next(Duration max_wait, std::function<void(Result<FeedPage>)> done) = 0;
};

}  // namespace parley::replication
