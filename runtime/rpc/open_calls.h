// OpenCalls: holds the handles of calls until they are answered. Its end drops their callbacks.
#pragma once

#include <map>
#include <memory>
#include <utility>

#include "runtime/rpc/peer_call.h"

namespace parley::runtime {

class OpenCalls {
 public:
  OpenCalls(Loop& loop, Rpc& rpc) : loop_(loop), rpc_(rpc) {}

  template <typename Call>
  void call(const Call& described, const Target& to, const typename Call::Request& request,
            typename Call::Respond done) {
    call(to.at, described.verb, described.request.encode(request), described.options(to),
         described.decoding(std::move(done)));
  }

  void call(const Endpoint& to, Verb verb, Bytes body, const CallOptions& options,
            std::function<void(Result<Bytes>)> done) {
    const std::uint64_t id = ++made_;
    calls_[id] = rpc_.call(to, verb, std::move(body), options,
                           [this, id, done = std::move(done)](Result<Bytes> answer) {
                             // It is still on the stack: it dies in a later turn.
                             loop_.post([over = std::shared_ptr<PendingCall>(
                                             std::move(calls_.extract(id).mapped()))] {});
                             done(std::move(answer));
                           });
  }

 private:
  Loop& loop_;
  Rpc& rpc_;
  std::uint64_t made_ = 0;
  std::map<std::uint64_t, CallHandle> calls_;
};

}  // namespace parley::runtime
