// SubscriberCount: adds up the subscriptions in this data centre, by asking its nodes for each
// query. A peer is left out if it is down or silent, and a peer that refuses fails the
// query. It does not use Peers::ask_all(), since it has to charge each answer to its bound on
// memory as that arrives. A driver.
#pragma once

#include <list>

#include "api/pubsub/subscriptions.h"
#include "membership/view.h"
#include "runtime/rpc/handlers.h"
#include "runtime/throttle.h"

namespace parley::api::pubsub {

class SubscriberCount {
 public:
  static constexpr std::size_t kMaxMessageBytes = 4_MiB;
  using Then = std::function<void(Result<Counts>)>;

  // Queries in progress may hold `max_bytes` together.
  SubscriberCount(runtime::Loop& loop, runtime::Rpc& rpc, Subscriptions& local,
                  std::size_t max_bytes);

  // `done` may come inside the call. Errors: TooLarge and Overloaded.
  void count(const membership::View& view, const Query& query, Then done);

 private:
  struct Round {
    explicit Round(runtime::Loop& loop) : timer(loop) {}
    Then done;
    Counts counts;
    std::size_t nodes_left = 1, bytes = 0;
    std::list<runtime::CallHandle> calls;
    runtime::Throttle::TicketPtr turn;  // of this node's own part
    runtime::Timer timer;
  };
  using Place = std::list<Round>::iterator;

  void run(const Query& query, const std::vector<const membership::NodeRecord*>& peers, Then done);
  void serve(const runtime::RpcRequest& request, const runtime::Responder& respond);
  bool hold(Round& round, std::size_t bytes);
  void add(Place round, Result<Counts> part);

  runtime::Loop& loop_;
  runtime::Rpc& rpc_;
  Subscriptions& local_;
  std::size_t free_bytes_;
  runtime::Throttle throttle_;
  std::list<Round> rounds_;
  runtime::Handlers handlers_{rpc_};
};

}  // namespace parley::api::pubsub
