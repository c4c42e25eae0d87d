// Watch and Subscription: streams that go on at another node when theirs fails.
#pragma once

#include <memory>
#include <string>

#include "api/schema/requests.h"
#include "base/final_error.h"

namespace parley::client {

class Client;

// Follows the change feed of a keyspace: the latest state of every changed key at least once, and
// never an older state after a newer one.
//
// One thread at a time may call next(), which blocks. The other methods may be called from any
// thread, though not from a signal handler. The client must outlive its streams.
class Watch {
 public:
  // Sends nothing: the first next() begins the watch.
  explicit Watch(Client& client, WatchOptions options = {});
  // Ends the watch.
  ~Watch();
  Watch(const Watch&) = delete;
  Watch& operator=(const Watch&) = delete;

  // Returns the next events, or a page without any after `max_wait`. The first page does not wait:
  // every write that begins after it is reported. An error comes if no node has served the watch
  // within the timeout. Nothing is skipped then, and next() can be called again, which is of no use
  // if is_final() holds for the code.
  Result<FeedPage> next(Duration max_wait = 10s);
  // Ends a next() that waits, and every later one, at once with the error Refused.
  void stop();
  // Tells whether stop() has been called.
  bool is_stopped() const;

 private:
  class State;
  std::shared_ptr<State> state_;
};

// Receives what is published at any node, at most once. Threads may use it as they may a Watch.
class Subscription {
 public:
  // Sends nothing: the first next() subscribes, and does not wait for messages.
  Subscription(Client& client, SubscribeOptions options);
  // Ends the subscription.
  ~Subscription();
  Subscription(const Subscription&) = delete;
  Subscription& operator=(const Subscription&) = delete;

  // Returns the next messages, or a page without any after `max_wait`. It fails like Watch::next(),
  // but messages may be lost: see MessagePage::has_gap.
  Result<MessagePage> next(Duration max_wait = 10s);
  // Ends a next() that waits, and every later one, at once with the error Refused.
  void stop();
  // Tells whether stop() has been called.
  bool is_stopped() const;

 private:
  class State;
  std::shared_ptr<State> state_;
};

}  // namespace parley::client
