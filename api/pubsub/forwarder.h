// Forwarder: sends published messages to all other members that are up, in order and never twice.
// Each peer has a queue and at most one call in progress. Publishers wait for its answer, which
// keeps them from outrunning it, unless the peer is late. A driver.
#pragma once

#include <deque>
#include <map>

#include "api/pubsub/parcel.h"
#include "membership/view.h"
#include "runtime/rpc/rpc.h"

namespace parley::api::pubsub {

// What a publisher waits for.
struct Tally {
  std::function<void(std::size_t)> done;  // it must not publish
  std::size_t nodes_left = 1, matches = 0;

  void add(std::size_t of_one_node) {
    matches += of_one_node;
    if (--nodes_left == 0) done(matches);
  }
};
using TallyPtr = std::shared_ptr<Tally>;

class Forwarder {
 public:
  // A peer is late once a call has failed or taken this long, and until it is quick again. One in
  // another data centre is always late.
  static constexpr Duration kMaxWait = 250ms;

  // All queues end with the same messages, so `max_queue_bytes` also bounds them together.
  Forwarder(runtime::Loop& loop, runtime::Rpc& rpc, std::function<membership::ViewPtr()> view,
            MetricRegistry& metrics, std::size_t max_queue_bytes);

  // A late peer always has room, since it loses its oldest messages.
  bool has_room(const Message& message) const;
  void forward(const MessagePtr& message, const TallyPtr& tally);

 private:
  struct Entry {
    MessagePtr message;
    TallyPtr tally;  // null: nobody waits
  };
  struct Peer {
    explicit Peer(runtime::Loop& loop) : timer(loop) {}

    std::deque<Entry> queue;
    std::size_t bytes = 0;       // of the queue
    std::vector<TallyPtr> sent;  // one for each message of the call
    Generation generation = 0;
    bool is_late = false, is_remote = false;
    runtime::CallHandle call;
    runtime::Timer timer;

    Entry pop();
    void stop_waiting();
  };

  void send(const NodeId& node, Peer& peer);
  void answered(const NodeId& node, const Result<Bytes>& answer);

  runtime::Loop& loop_;
  const std::size_t max_queue_bytes_;
  runtime::Rpc& rpc_;
  const std::function<membership::ViewPtr()> view_;
  Counter failed_;
  std::uint64_t sequence_ = 0;
  std::map<NodeId, Peer> peers_;
};

}  // namespace parley::api::pubsub
