// Subscriptions: the subscribers of this node, by channel and by pattern. It outlives them. A
// driver.
#pragma once

#include <map>

#include "api/pubsub/subscriber.h"
#include "base/glob.h"
#include "base/metric.h"
#include "runtime/loop.h"

namespace parley::api::pubsub {

// What a subscriber may hear. Rights change while it listens.
struct Permit {
  Scope scope;
  std::function<bool(const KeyspaceId&)> may_read;  // asked for each message
  std::function<Status()> check;                    // asked each second; an error drops it
};

class Subscriptions {
 public:
  // Of one subscriber. A name counts with 256 bytes more than it has.
  static constexpr std::size_t kMaxOwnNameBytes = 16_MiB;
  static constexpr std::size_t kMaxOwnBacklog = 32_MiB;
  static constexpr std::size_t kMaxSubscribers = 16384, kMaxPatterns = 1024;

  // `max_backlog` is of all subscribers, whose names may take half as much again.
  Subscriptions(runtime::Loop& loop, MetricRegistry& metrics, std::size_t max_backlog);

  Result<std::unique_ptr<Subscriber>> subscribe(Permit permit, SubscribeRequest wanted);

  struct Delivered {
    std::size_t matches = 0;
    std::size_t work = 0;  // as runtime::Throttle counts it
  };
  Delivered deliver(const MessagePtr& message);

  struct Counted {
    Counts counts;
    std::size_t work = 0;
  };
  Counted count(const Query& query);

 private:
  class Mailbox;
  using Mailboxes = std::map<std::uint64_t, Mailbox*>;
  struct Topic {
    Mailboxes mailboxes;
    std::shared_ptr<const Bytes> pattern;  // null for a channel, as is the next
    std::unique_ptr<const Glob> glob;
  };

  std::map<Bytes, Topic>& topics(Match match) {
    return match == Match::Channel ? channels_ : match == Match::Shard ? shards_ : patterns_;
  }
  MessagePtr counted(const MessagePtr& message);
  void drop_slow(Mailbox& mailbox);
  void check_permits();

  runtime::Loop& loop_;
  const std::size_t max_backlog_;
  Mailboxes mailboxes_;
  std::map<Bytes, Topic> channels_, patterns_, shards_;
  std::uint64_t last_id_ = 0;
  std::size_t name_bytes_ = 0;
  // A message counts once, however many it waits for. Whoever has taken it may outlive this.
  const std::shared_ptr<std::size_t> backlog_ = std::make_shared<std::size_t>();
  Counter dropped_;
  Gauge open_;
  runtime::Timer timer_;
};

}  // namespace parley::api::pubsub
