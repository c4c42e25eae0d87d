// Handlers: registers an object's handlers with the Rpc, and removes them when it is destroyed.
// Declare it after the members that the handlers use, so that it is destroyed before them.
#pragma once

#include <map>
#include <utility>

#include "runtime/rpc/peer_call.h"

namespace parley::runtime {

class Handlers {
 public:
  explicit Handlers(Rpc& rpc) : rpc_(rpc) {}
  ~Handlers() {
    for (const auto& [verb, handler] : handlers_) rpc_.serve(verb, Admission::Members, nullptr);
  }
  Handlers(const Handlers&) = delete;
  Handlers& operator=(const Handlers&) = delete;

  // PeerCall::handler() lists the forms that `handle` may have.
  template <typename Call, typename Handle>
  void serve(const Call& call, Handle handle) {
    serve_bytes(call.verb, call.admission, call.handler(std::move(handle)));
  }

  // This is for handlers that work on the bytes themselves. A verb has only one handler.
  void serve_bytes(Verb verb, Admission admission, RpcHandler handler) {
    const bool is_new = handlers_.emplace(verb, handler).second;
    PARLEY_CHECK(is_new);
    rpc_.serve(verb, admission, std::move(handler));
  }

  // The verb must have been registered here.
  const RpcHandler& of(Verb verb) const {
    PARLEY_CHECK(handlers_.contains(verb));
    return handlers_.at(verb);
  }

 private:
  Rpc& rpc_;
  std::map<Verb, RpcHandler> handlers_;
};

}  // namespace parley::runtime
