#include "runtime/rpc/rpc.h"

#include <map>
#include <utility>
#include <vector>

#include "base/check.h"
#include "runtime/rpc/rpc_channel.h"
#include "runtime/rpc/rpc_context.h"
#include "runtime/rpc/rpc_server.h"
#include "runtime/rpc/rpc_timeouts.h"

namespace parley::runtime {
namespace {

class CallTicket final : public PendingCall {
 public:
  CallTicket(std::weak_ptr<RpcChannel> channel, std::uint64_t id)
      : channel_(std::move(channel)), id_(id) {}
  ~CallTicket() override {
    if (const auto channel = channel_.lock()) channel->forget(id_);
  }

 private:
  std::weak_ptr<RpcChannel> channel_;
  std::uint64_t id_;
};

class FramedRpc final : public Rpc {
 public:
  explicit FramedRpc(const std::shared_ptr<RpcContext>& context)
      : context_(context),
        timeouts_(std::make_shared<RpcTimeouts>(context->loop)),
        server_(std::make_shared<RpcServer>(context)),
        sweep_(context->loop) {
    context_->fence = shared_fence();
    fence().on_changed = [this] { repeat_hellos(); };
  }
  ~FramedRpc() override {
    context_->on_peer_broken = nullptr;
    context_->admits = nullptr;
    fence().on_changed = nullptr;
    context_->own_commits = [] { return 0; };
    context_->heard_commits = nullptr;
    sweep_.cancel();
    server_->stop();
    for (const auto& [key, channel] : std::exchange(channels_, {})) channel->stop();
    for (const auto& channel : std::exchange(draining_, {})) channel->stop();
    timeouts_->stop();
  }

  Status start() {
    if (auto listening = server_->listen(); !listening) return listening;
    schedule_sweep();
    return Done{};
  }

  CallHandle call(const Endpoint& to, Verb verb, Bytes body, const CallOptions& options,
                  std::function<void(Result<Bytes>)> done) override {
    auto& channel = channels_[{to, options.channel}];
    if (!channel) {
      channel = std::make_shared<RpcChannel>(context_, timeouts_, to, options.channel);
    }
    const std::uint64_t id = channel->call(verb, std::move(body), options, std::move(done));
    return std::make_unique<CallTicket>(channel, id);
  }

  void serve(Verb verb, Admission admission, RpcHandler handler) override {
    server_->serve(verb, admission, std::move(handler));
  }

  void admit_members(Admits admits) override {
    PARLEY_CHECK(!context_->admits);
    context_->admits = std::move(admits);
  }

  void listen_to_clocks(const HeardClock& heard) override { context_->heard_clock = heard; }
  void observe_dials(const DialObserver& observer) override { context_->on_dialled = observer; }

  void exchange_commits(std::function<std::uint64_t()> own, HeardCommits heard) override {
    PARLEY_CHECK(!context_->heard_commits);
    context_->own_commits = std::move(own);
    context_->heard_commits = std::move(heard);
  }

  void set_identity(const RpcIdentity& identity) override {
    context_->identity = identity;
    repeat_hellos();
  }

  void reconnect() override {
    for (const auto& [key, channel] : std::exchange(channels_, {})) draining_.push_back(channel);
  }

  std::size_t unsent_answer_bytes(const NodeId& peer) const override {
    return server_->unsent_answer_bytes(peer);
  }

  ConnectionState connection_to(const Endpoint& peer, const NodeId& node) const override {
    // A firewall may spare the connection that is open, and refuse the one that copies need.
    const auto bulk = channels_.find({peer, Channel::Bulk});
    if (bulk != channels_.end() && bulk->second->has_failed_dial()) return ConnectionState::Closed;
    const auto found = channels_.find({peer, Channel::Foreground});
    if (found == channels_.end()) return ConnectionState::Unused;
    return found->second->is_open_to(node) ? ConnectionState::Open : ConnectionState::Closed;
  }

  void peer_recovered(const Endpoint& peer) override {
    for (const auto kind : {Channel::Foreground, Channel::Bulk}) {
      const auto found = channels_.find({peer, kind});
      if (found != channels_.end()) found->second->on_peer_recovered();
    }
  }

  void on_peer_broken(std::function<void(NodeId, const Endpoint&)> observer) override {
    PARLEY_CHECK(!context_->on_peer_broken);
    context_->on_peer_broken = std::move(observer);
  }

 private:
  void repeat_hellos() {
    server_->on_identity_changed();
    for (const auto& [key, channel] : channels_) channel->on_identity_changed();
    for (const auto& channel : draining_) channel->on_identity_changed();
  }

  void schedule_sweep() {
    sweep_.after(context_->options.silence_timeout() / kTendsPerSilence, [this] { sweep(); });
  }

  void sweep() {
    schedule_sweep();
    std::erase_if(channels_, [](const auto& entry) { return entry.second->is_idle(); });
    for (const auto& channel : std::exchange(draining_, {})) {
      channel->has_calls() ? draining_.push_back(channel) : channel->stop();
    }
    // What follows may call back and so destroy this object: it uses copies only.
    const auto server = server_;
    std::vector<std::shared_ptr<RpcChannel>> channels = draining_;
    channels.reserve(draining_.size() + channels_.size());
    for (const auto& [key, channel] : channels_) channels.push_back(channel);
    for (const auto& channel : channels) channel->tend();
    server->tend();
  }

  const std::shared_ptr<RpcContext> context_;
  const std::shared_ptr<RpcTimeouts> timeouts_;
  const std::shared_ptr<RpcServer> server_;
  std::map<std::pair<Endpoint, Channel>, std::shared_ptr<RpcChannel>> channels_;
  std::vector<std::shared_ptr<RpcChannel>> draining_;
  Timer sweep_;
};

}  // namespace

Result<std::unique_ptr<Rpc>> make_rpc(const RpcOptions& options, const RpcIdentity& identity,
                                      const Endpoint& listen_at, Loop& loop, Network& network,
                                      Logger log, MetricRegistry& metrics,
                                      const Endpoint& reached_at, std::size_t unnamed_most) {
  const Endpoint& told = reached_at.address.empty() ? listen_at : reached_at;
  const auto context =
      std::make_shared<RpcContext>(options, identity, listen_at, told, loop, network, log, metrics);
  context->unnamed_most = unnamed_most;
  auto rpc = std::make_unique<FramedRpc>(context);
  if (const auto started = rpc->start(); !started) return started.error();
  return std::unique_ptr<Rpc>(std::move(rpc));
}

}  // namespace parley::runtime
