// MemberRpc: the gossiper's calls to other nodes, and its handlers for theirs. No callback runs
// after its end, and no handler runs while this node is stopping or doubts that it is the member.
#pragma once

#include <functional>
#include <string>
#include <utility>

#include "base/lifetime.h"
#include "membership/driver/local_member.h"
#include "runtime/rpc/handlers.h"
#include "runtime/rpc/open_calls.h"

namespace parley::membership {

// The boot that is at the other end of a connection.
inline Claim boot_of(const runtime::PeerBoot& peer) {
  return {peer.node, peer.generation, 0, Liveness::Alive, {}, peer.nonce};
}

inline Error no_member_yet() { return {ErrorCode::NotReady, "no member of a cluster yet", 100}; }

class MemberRpc {
 public:
  MemberRpc(runtime::Loop& loop, runtime::Rpc& rpc, const LocalMember& local,
            std::string cluster_name, std::function<bool()> is_in_doubt)
      : rpc_(rpc),
        local_(local),
        cluster_name_(std::move(cluster_name)),
        is_in_doubt_(std::move(is_in_doubt)),
        calls_(loop, rpc),
        handlers_(rpc) {}

  template <typename Call>
  void call(const Call& described, const runtime::Target& to, const typename Call::Request& request,
            typename Call::Respond done) {
    calls_.call(described, to, request, lifetime_.guard(std::move(done)));
  }

  template <typename Call, typename Handle>
  void serve(const Call& described, Handle handle) {
    auto serve = [this, handler = described.handler(std::move(handle))](
                     const runtime::RpcRequest& request, const runtime::Responder& respond) {
      if (local_.is_stopping || is_in_doubt_()) {
        return respond(Error{ErrorCode::NotReady, "the node takes no part now", 100});
      }
      handler(request, respond);
    };
    handlers_.serve_bytes(described.verb, described.admission, lifetime_.guard(std::move(serve)));
  }

  // Connections name this node's present cluster and boot from now on.
  void update_identity() {
    rpc_.set_identity(
        {local_.self.node, local_.self.generation, local_.cluster.id, cluster_name_, local_.nonce});
  }

 private:
  runtime::Rpc& rpc_;
  const LocalMember& local_;
  const std::string cluster_name_;
  const std::function<bool()> is_in_doubt_;
  runtime::OpenCalls calls_;
  runtime::Handlers handlers_;
  Lifetime lifetime_;
};

}  // namespace parley::membership
