// Request and response between nodes over framed streams (docs/internals/protocol.md).
//
// Per peer endpoint one foreground and one bulk connection, dialled on demand from this node's own
// listen address, kept alive by heartbeats, dropped after 3 s of silence, redialled with back-off.
// What one turn produces for a peer leaves in one write. Every frame carries the cluster id, the
// sender's ring digest, the remaining milliseconds of its deadline and checksums of header and
// body. A request whose deadline has passed (time spent in socket buffers while this process was
// stopped included) is dropped before its handler runs.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/log.h"
#include "base/metric.h"
#include "base/option.h"
#include "base/result.h"
#include "runtime/loop.h"
#include "runtime/network.h"
#include "runtime/rpc/fence.h"
#include "runtime/rpc/verb.h"

namespace parley::runtime {

enum class Channel : std::uint8_t { Foreground, Bulk };

struct RpcOptions : OptionGroup {
  RpcOptions() : OptionGroup("rpc") {}
  DurationOption silence_timeout{
      *this,
      "silence_timeout",
      3s,
      {500ms, 60s},
      "A connection to a peer is closed if nothing arrives for this long. If the peer has a "
      "longer timeout, that one applies."};
  DurationOption dial_timeout{*this,
                              "dial_timeout",
                              1s,
                              {50ms, 30s},
                              "An attempt to connect to a peer fails after this time."};
  DurationOption max_redial_delay{
      *this,
      "max_redial_delay",
      2s,
      {50ms, 60s},
      "The pause between two attempts to connect to a peer grows up to this time."};
  CountOption max_frame_bytes{
      *this,
      "max_frame_bytes",
      32_MiB,
      {64_KiB, 64_MiB},
      "A larger frame is refused without being read, and its connection is closed."};
  CountOption max_unsent_bytes{
      *this,
      "max_unsent_bytes",
      64_MiB,
      {1_MiB, 1024_MiB},
      "New calls to a peer fail while more than this many bytes wait to be sent to it."};
  CountOption max_calls{
      *this,
      "max_calls",
      16384,
      {16, 1048576},
      "Each of the two connections to a peer may have this many calls in progress. Further "
      "calls are refused as overloaded."};
};

// Who this node is towards peers. The cluster is nil until the node has founded or joined one.
struct RpcIdentity {
  NodeId node;
  Generation generation = 0;
  ClusterId cluster;
  std::string cluster_name;
  // This boot of the node has drawn it, so that others can tell it from the boot of a copied disk.
  std::uint64_t nonce = 0;
};

// A process as its hello names it.
struct PeerBoot {
  NodeId node;
  Generation generation = 0;
  std::uint64_t nonce = 0;  // 0: not told
  Endpoint listens_at;
};

// What a peer's clocks showed at some moment between a call and its answer.
struct ClockReading {
  NodeId node;
  Generation generation = 0;
  WallTime wall;                   // 0: not told
  std::uint32_t monotonic_ms = 0;  // wraps
  Instant asked{};
};

struct CallOptions {
  Duration timeout = 1s;
  Channel channel = Channel::Foreground;
  std::uint64_t ring_digest = 0;  // of the ring the request's plan was made from; 0: no plan
  // Who is meant. Addresses change hands: another node there is told nothing, and the call ends as
  // Unreachable. Nil: whoever is there.
  NodeId callee{};
};

struct RpcRequest {
  NodeId from;  // as said in the connection's hello
  Endpoint remote;
  ByteView body;  // only during the handler call
  Instant deadline;
  std::uint64_t ring_digest = 0;
  PeerBoot caller;  // This boot asks. It is set only for Admission::Cluster.
  // `deadline` may be too early or far too late. This is a tight upper bound (base/send_time.h).
  Instant latest_deadline = {};
};

// Copyable; call it at most once, in this turn or later, also after the connection is gone (then
// it does nothing). A handler that never answers lets the caller run into its deadline.
using Responder = std::function<void(Result<Bytes>)>;
using RpcHandler = std::function<void(const RpcRequest&, Responder)>;

// Destroying it (or cancel()) drops the callback; the request may still be executed.
class PendingCall {
 public:
  virtual ~PendingCall() = default;
};
using CallHandle = std::unique_ptr<PendingCall>;

enum class Admission : std::uint8_t {
  Members,    // of this cluster, in the boot that admit_members() considers current
  Cluster,    // whoever says this cluster's id
  Strangers,  // also a nil cluster id
};

// Closed: there is no connection, although somebody has wanted one lately.
enum class ConnectionState : std::uint8_t { Unused, Closed, Open };

class Rpc {
 public:
  virtual ~Rpc() = default;

  // `done` comes exactly once unless the handle is destroyed, never inside the call.
  // Errors: Unreachable (provably nothing sent: no connection could be made), NoAnswer (sent, but
  // no answer before the timeout or the connection broke), Overloaded (here or there), or the
  // callee's own error code and message. Keep the handle for as long as you want the answer.
  [[nodiscard]] virtual CallHandle call(const Endpoint& to, Verb verb, Bytes body,
                                        const CallOptions& options,
                                        std::function<void(Result<Bytes>)> done) = 0;

  // One handler per verb, for the life of the Rpc or until it is replaced by nullptr.
  virtual void serve(Verb verb, Admission admission, RpcHandler handler) = 0;

  // Is this caller the member whose id it says, or another process with a copy of its disk? `asks`:
  // it has sent a request to Admission::Members; else it only says how much it has stored. Set
  // once; without it all are.
  using Admits = std::function<bool(const PeerBoot&, bool asks)>;
  virtual void admit_members(Admits admits) = 0;

  // Every frame says how many commits this node's store has (`own`, 0: not told), and `heard` is
  // told what members said, whenever it is more than before. Set once.
  using HeardCommits = std::function<void(const PeerBoot&, std::uint64_t commits)>;
  virtual void exchange_commits(std::function<std::uint64_t()> own, HeardCommits heard) = 0;

  // `heard` is told of members' answers before their callers are: of each one to Verb::Clock, of
  // each that shows a jump, and otherwise of a few a second.
  using HeardClock = std::function<void(const ClockReading&)>;
  virtual void listen_to_clocks(const HeardClock& /*heard*/) {}

  // Founding or joining a cluster; open connections are redone.
  virtual void set_identity(const RpcIdentity& identity) = 0;

  // Further calls go over new connections. The present ones close when their calls have ended.
  virtual void reconnect() {}
  // Of the answers to this peer's foreground calls.
  virtual std::size_t unsent_answer_bytes(const NodeId& /*peer*/) const { return 0; }
  // Open: the hello on the foreground connection has named `node`, and no bulk dial is failing.
  virtual ConnectionState connection_to(const Endpoint& /*peer*/, const NodeId& /*node*/) const {
    return ConnectionState::Unused;
  }
  // SWIM heard from this peer again: forget the back-off and dial at once if calls wait.
  virtual void peer_recovered(const Endpoint& peer) = 0;

  // Called when an established connection to or from a peer breaks, with the node at its end: a
  // reason to probe it now. Set once.
  virtual void on_peer_broken(std::function<void(NodeId, const Endpoint&)> observer) = 0;

  // `observer` is told the cluster of each other node that answers a dial, or why the two refuse
  // each other's secret. Other failures are not told. It must make no call.
  using DialObserver = std::function<void(const Endpoint&, const Result<ClusterId>&)>;
  virtual void observe_dials(const DialObserver& /*observer*/) {}

  Fence& fence() { return *fence_; }

 protected:
  const std::shared_ptr<Fence>& shared_fence() const { return fence_; }
  void share_fence_of(const Rpc& wrapped) { fence_ = wrapped.fence_; }

 private:
  std::shared_ptr<Fence> fence_ = std::make_shared<Fence>();
};

// Connections of others that have not said who they are, as peers do at once. Past so many the
// oldest of them is closed for the next one, unless it has only just come; past twice as many it is
// closed even then.
inline constexpr std::size_t kUnnamedMost = 128;

// `listen_at` is served too; error InvalidArgument when it cannot be bound. `reached_at` is what
// peers are told, where that is something else.
Result<std::unique_ptr<Rpc>> make_rpc(const RpcOptions& options, const RpcIdentity& identity,
                                      const Endpoint& listen_at, Loop& loop, Network& network,
                                      Logger log, MetricRegistry& metrics,
                                      const Endpoint& reached_at = {},
                                      std::size_t unnamed_most = kUnnamedMost);

}  // namespace parley::runtime
