// Broker: publish and subscribe on one node. Every message goes to every member, so a subscription
// holds at once and nobody has to be told of it. Nothing is stored or sent again. Protocols reach
// it through kv::Access. A message that gets no turn by its deadline is dropped. It is forwarded
// only in its turn, so that its publisher can be told that nobody got it. A driver.
#pragma once

#include <list>

#include "api/pubsub/forwarder.h"
#include "api/pubsub/subscriber_count.h"
#include "api/pubsub/subscriptions.h"
#include "base/lifetime.h"
#include "runtime/throttle.h"

namespace parley::api::pubsub {

class Broker {
 public:
  // Its queues are shorter if `client_bytes`, which is serve.max_client_bytes, is low.
  Broker(runtime::Loop& loop, runtime::Rpc& rpc, std::function<membership::ViewPtr()> view,
         MetricRegistry& metrics, std::size_t client_bytes = SIZE_MAX);

  // As kv::Access::publish.
  void publish(Message&& message, Instant deadline, std::function<void(Result<std::size_t>)> done);
  Subscriptions& subscriptions() { return subscriptions_; }
  SubscriberCount& subscriber_count() { return subscriber_count_; }
  runtime::Throttle& throttle() { return throttle_; }

 private:
  struct Waiting {
    explicit Waiting(runtime::Loop& loop) : deadline(loop) {}
    std::function<void(bool)> then;
    runtime::Throttle::TicketPtr turn;
    runtime::Timer deadline;
  };

  void receive(const runtime::RpcRequest& request, const runtime::Responder& respond);
  // `then` may come inside the call; with false at the deadline.
  void in_turn(std::size_t bytes, Instant deadline, std::function<void(bool)> then);
  std::size_t deliver(const MessagePtr& message);

  runtime::Loop& loop_;
  const std::size_t max_queue_bytes_;
  Counter published_;
  Subscriptions subscriptions_;
  SubscriberCount subscriber_count_;
  Forwarder forwarder_;
  runtime::Throttle throttle_;  // since a message may meet many patterns and subscribers
  std::list<Waiting> waiting_;
  std::size_t throttled_bytes_ = 0;
  std::map<NodeId, std::pair<Generation, std::uint64_t>> last_parcels_;
  runtime::Handlers handlers_;
  Lifetime alive_;
};

}  // namespace parley::api::pubsub
