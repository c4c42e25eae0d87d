// What the parts of one Rpc share.
#pragma once

#include <map>
#include <memory>
#include <set>

#include "base/address.h"
#include "base/log.h"
#include "base/metric.h"
#include "runtime/loop.h"
#include "runtime/network.h"
#include "runtime/rpc/rpc.h"
#include "runtime/rpc/rpc_message.h"

namespace parley::runtime {

class RpcLink;
struct FrameHeader;

struct RpcMetrics {
  explicit RpcMetrics(MetricRegistry& registry);
  void count_call(Verb verb, const char* outcome);

  MetricFamily<Counter> calls;
  Counter expired;
  Counter foreign;
  Counter refused_streams;
  Counter overdue_streams;
  std::size_t outstanding_now = 0;  // calls without an answer yet
  std::size_t serving_now = 0;      // requests whose handler has not answered yet
  Gauge outstanding;
  Gauge serving;

 private:
  std::map<std::pair<Verb, const char*>, Counter*> known_;
};

// Held by all parts, so that a callback which destroys the Rpc pulls nothing from under them.
struct RpcContext {
  RpcContext(const RpcOptions& rpc_options, RpcIdentity own, Endpoint at, Endpoint told,
             Loop& the_loop, Network& the_network, Logger logger, MetricRegistry& registry)
      : options(rpc_options),
        identity(std::move(own)),
        listen_at(std::move(at)),
        reached_at(std::move(told)),
        dials_from(is_wildcard_address(listen_at.address) ? "" : listen_at.address),
        loop(the_loop),
        network(the_network),
        log(logger),
        metrics(registry) {}

  Hello hello(Channel channel) const {
    Hello own;
    own.node = identity.node;
    own.generation = identity.generation;
    own.cluster = identity.cluster;
    own.cluster_name = identity.cluster_name;
    own.listens_at = reached_at;
    own.channel = channel;
    own.silence_timeout = options.silence_timeout();
    own.nonce = identity.nonce;
    own.purge = fence->numbers();
    return own;
  }

  // Of the boot at the other end, if that is a member.
  void hear_commits(RpcLink& link, const FrameHeader& header) const;
  void hear_purge(const Hello& peer) const {
    const bool has_later_stage = peer.purge.stage > fence->numbers().stage;
    if (!fence->on_behind || (!has_later_stage && !fence->is_behind(peer.purge))) return;
    if (peer.cluster == identity.cluster && is_member(peer, false)) fence->on_behind(peer.purge);
  }
  void hear_hello(const Hello& peer) const {
    if (!fence->on_passed || !fence->lets_pass(peer.purge)) return;
    if (!peer.cluster.is_nil() && (identity.cluster.is_nil() || peer.cluster == identity.cluster))
      fence->on_passed(peer.node);
  }
  bool is_fenced_off(Verb verb, const Hello& peer) const {
    return !fence->lets_pass(peer.purge) && is_fenced(verb);
  }
  // A message for a client's request that the current purge has overtaken is sent again at once.
  ErrorCode fenced_code(Verb verb, const Hello& peer, ErrorCode otherwise) const {
    const bool is_late =
        peer.purge.mark == fence->numbers().mark || peer.purge.horizon == fence->numbers().horizon;
    const bool is_for_client =
        verb == Verb::StoreCopy || verb == Verb::ReadCopy || verb == Verb::ConfirmCopies;
    return is_late && is_for_client ? ErrorCode::WrongRing : otherwise;
  }
  bool is_member(const Hello& peer, bool asks) const {
    return !admits || admits(peer.boot(), asks);
  }

  const RpcOptions& options;
  RpcIdentity identity;
  const Endpoint listen_at, reached_at;
  const std::string dials_from;  // empty: any address
  Loop& loop;
  Network& network;
  Logger log;
  RpcMetrics metrics;
  std::uint64_t next_request_id = 1;
  std::size_t unnamed_most = kUnnamedMost;
  std::function<void(NodeId, const Endpoint&)> on_peer_broken;
  Rpc::DialObserver on_dialled;
  std::shared_ptr<Fence> fence;
  Rpc::Admits admits;
  std::function<std::uint64_t()> own_commits = [] { return 0; };
  Rpc::HeardCommits heard_commits;
  Rpc::HeardClock heard_clock;
};

// A greeted link broke: logs it and tells the observer.
void report_broken(const RpcContext& context, const RpcLink& link, const Error& why);

}  // namespace parley::runtime
