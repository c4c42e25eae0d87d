// BackgroundQueue: the background requests of all listeners wait here, in order, until
// BackgroundWindow has room for them. Those that need another data centre have a queue and a window
// of their own, so that a silent centre holds up no local one. A driver; loop thread only.
#pragma once

#include <deque>
#include <functional>
#include <utility>

#include "api/kv/background_window.h"
#include "base/lifetime.h"
#include "base/metric.h"
#include "replication/coordinator.h"
#include "runtime/loop.h"

namespace parley::api::kv {

class BackgroundQueue {
 public:
  static constexpr std::size_t kMaxWaitingCost = 4096, kScanCost = BackgroundWindow::kShared;
  static constexpr std::size_t cost_of(std::size_t bytes) { return 1 + bytes / 32_KiB; }

  // `capacity`: how many requests the coordinator takes at once.
  BackgroundQueue(runtime::Loop& loop, replication::Coordinator& coordinator, std::size_t capacity,
                  MetricRegistry& metrics, std::function<membership::ViewPtr()> view);

  void note_foreground() { window_.note_foreground(); }
  bool is_shared() const { return window_.is_shared(loop_.now()); }
  // So much is running or waiting that to refuse more starves nobody.
  bool has_min_share() const { return local_.cost() + wan_.cost() >= BackgroundWindow::kMin; }
  // The error for a request that gives way, which is counted.
  Error refuse();

  // Makes that call of the coordinator in its turn. It is refused as Overloaded, in a later turn,
  // if the queue is full or half of its time has passed.
  template <typename Request, typename Reply>
  void submit(void (replication::Coordinator::*call)(Request, std::function<void(Reply)>),
              Request request, std::size_t cost, std::function<void(Reply)> done) {
    const Instant deadline = request.deadline;
    Lane* lane = crosses_wan(request) ? &wan_ : &local_;
    add(*lane, cost, deadline,
        [this, lane, call, cost, request = std::move(request),
         done = std::move(done)](bool runs) mutable {
          if (!runs) return done(refusal_of<Reply>(request));
          (coordinator_.*call)(std::move(request),
                               alive_.guard([this, lane, cost, begun = loop_.now(),
                                             done = std::move(done)](Reply reply) {
                                 finished(*lane, cost, begun);
                                 done(std::move(reply));
                               }));
        });
  }

 private:
  struct Waiting {
    std::size_t cost = 0;
    Instant until;
    std::function<void(bool runs)> then;
  };

  struct Lane {
    Instant paused_until;
    std::deque<Waiting> waiting = {};
    std::size_t running = 0, running_cost = 0, waiting_cost = 0;
    bool is_starting = false;

    std::size_t cost() const { return running_cost + waiting_cost; }
  };

  bool crosses_wan(const KeyspaceId& keyspace, const replication::Level& level) const;
  bool crosses_wan(const replication::ApplyRequest& request) const;
  bool crosses_wan(const replication::BatchRequest& request) const;
  bool crosses_wan(const auto& request) const {
    return crosses_wan(request.keyspace, request.level);
  }
  template <typename Reply>
  Reply refusal_of(const auto& request) {
    Reply reply;
    reply.outcome = replication::Outcome::NotWritten;
    reply.error = refuse();
    if constexpr (requires { request.level; }) reply.level = request.level;
    if constexpr (requires { reply.op; }) reply.op = request.op;
    return reply;
  }
  void add(Lane& lane, std::size_t cost, Instant deadline, std::function<void(bool)> then);
  void refuse_later(std::function<void(bool)> then);
  void finished(Lane& lane, std::size_t cost, Instant begun);
  std::size_t window(const Lane& lane);
  void start_some(Lane& lane);
  void tick();

  runtime::Loop& loop_;
  replication::Coordinator& coordinator_;
  const std::size_t capacity_;
  BackgroundWindow window_{loop_.now()};
  const std::function<membership::ViewPtr()> view_;
  Lane local_{loop_.now()}, wan_{loop_.now()};
  Counter refused_;
  Gauge waiting_gauge_;
  runtime::Timer timer_{loop_};
  Lifetime alive_;
};

}  // namespace parley::api::kv
