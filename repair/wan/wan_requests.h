// WanRequests: the queue in which requests from other data centres wait for their copies and
// listings. Only a few are served at once, so that a whole window of them neither overshoots the
// rate nor gets in front of clients and local repair. A driver.
#pragma once

#include <deque>

#include "base/lifetime.h"
#include "repair/wan/wan_throttle.h"

namespace parley::repair {

class WanRequests {
 public:
  WanRequests(runtime::Loop& loop, WanThrottle& throttle) : loop_(loop), throttle_(throttle) {}

  // `handler` runs in a later turn, and has to respond. The caller bounds the queue.
  void add(const runtime::RpcRequest& request, runtime::Responder respond,
           runtime::RpcHandler handler);

 private:
  struct Waiting {
    runtime::RpcRequest request;
    Bytes body;
    runtime::Responder respond;
    runtime::RpcHandler handler;
  };
  void start_next();
  void serve(Waiting& next);

  runtime::Loop& loop_;
  WanThrottle& throttle_;
  std::deque<Waiting> waiting_;
  std::size_t active_ = 0;
  Lifetime alive_;
};

}  // namespace parley::repair
