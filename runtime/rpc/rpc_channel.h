// This node's calls to one peer endpoint over one connection that it dials itself.
#pragma once

#include <functional>
#include <memory>
#include <set>
#include <string>
#include <unordered_map>
#include <vector>

#include "runtime/rpc/rpc_context.h"
#include "runtime/rpc/rpc_link.h"
#include "runtime/rpc/rpc_redial.h"
#include "runtime/rpc/rpc_timeouts.h"

namespace parley::runtime {

class RpcChannel final : public RpcLinkObserver, public std::enable_shared_from_this<RpcChannel> {
 public:
  RpcChannel(std::shared_ptr<RpcContext> context, std::shared_ptr<RpcTimeouts> timeouts,
             Endpoint to, Channel kind);

  using Callback = std::function<void(Result<Bytes>)>;
  // The call's number, for forget().
  std::uint64_t call(Verb verb, Bytes body, const CallOptions& options, Callback done);
  void forget(std::uint64_t id);
  void on_identity_changed();
  void on_peer_recovered();
  // kTendsPerSilence times per silence_timeout: heartbeats, silence, retries.
  void tend();
  // No callback comes after it.
  void stop();
  // Nothing would be lost by dropping it.
  bool is_idle() const;
  bool is_open_to(const NodeId& node) const {
    return link_ && !dialling_ && link_->peer().node == node;
  }
  bool has_failed_dial() const { return !last_failure_.empty(); }
  bool has_calls() const { return !calls_.empty(); }

 private:
  struct Call {
    Verb verb;
    Bytes body;  // until sent
    std::uint64_t ring_digest;
    NodeId callee;
    Instant deadline;
    Callback done;
    TimerId timeout = TimerId::None;
    bool admitted = false;  // else refused, and not told yet
    bool sent = false;
    Instant sent_at{};
  };

  void on_hello(RpcLink& link) override;
  void on_frame(RpcLink& link, const Frame& frame, Duration waited) override;
  void on_down(RpcLink& link, const Error& why) override;

  // Why the call cannot be taken at all; Done when it can.
  Status admit(const Call& call) const;
  // Over link_, which has greeted; unless somebody else than the one who is meant is at its end.
  void transmit(std::uint64_t id, Call& call, Instant now);
  void read_clocks(const Hello& peer, const FrameHeader& answer, const Call& call);
  void dial();
  // Dials anew if this attempt is slow, now or as soon as it turns out to be.
  void replace_slow_dial(std::uint64_t attempt);
  void on_dialled(std::uint64_t attempt, Result<std::unique_ptr<Connection>> outcome);
  void on_dial_failed(const std::string& why);
  void on_deadline(std::uint64_t id);
  void finish(std::uint64_t id, Result<Bytes> outcome);
  void finish_later(std::uint64_t id, const Error& error);
  std::vector<std::uint64_t> calls_that_were(bool sent) const;

  const std::shared_ptr<RpcContext> context_;
  const std::shared_ptr<RpcTimeouts> timeouts_;
  const Endpoint to_;
  const Channel kind_;

  std::shared_ptr<RpcLink> link_;  // established, or waiting for the peer's hello
  bool dialling_ = false;          // until the peer's hello
  std::uint64_t attempt_ = 0;
  Instant dial_began_{};
  Redial redial_;
  std::string last_failure_;
  ClockReading last_reading_;

  std::unordered_map<std::uint64_t, Call> calls_;
  std::size_t admitted_ = 0;         // of them; at most calls_most
  std::set<std::uint64_t> waiting_;  // not sent yet; in the order of the calls
  std::size_t waiting_bytes_ = 0;
};

}  // namespace parley::runtime
