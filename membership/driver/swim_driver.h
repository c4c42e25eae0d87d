// SwimDriver: moves datagrams, probes over streams and dials between Swim and the network. The
// driver of swim/swim.h.
//
// Only a member that is not stopping takes datagrams. Before that, a node hears no one but other
// processes with its own id. Damaged and foreign datagrams are counted and dropped.
#pragma once

#include <functional>
#include <memory>
#include <optional>

#include "membership/driver/clock_check.h"
#include "membership/driver/copy_guard.h"
#include "membership/driver/former_cluster_check.h"

namespace parley::membership {

SwimOptions swim_options(const MembershipOptions& options);

class SwimDriver {
 public:
  SwimDriver(const GossipWorld& world, runtime::Network& network, Swim& swim,
             const RecordExchange& exchange, CopyGuard& guard, FormerClusterCheck& former,
             ClockCheck& clocks, MetricRegistry& metrics);

  Status bind();
  void serve();
  // To be called at Swim::next_wake().
  void tick();
  // Sends the datagrams of `out`, and begins its probes and dials. A failed send may add to it.
  void send(SwimOutbox& out);
  // Probes this member out of turn. Callers are inside their own work, so it takes a later turn.
  void suspect_evidence(const NodeId& node);
  // Says goodbye once more, since a datagram may be lost. `done` comes after `timeout` at most.
  void repeat_goodbye(Duration timeout, std::function<void()> done);

 private:
  std::string bind_address() const;
  void on_datagram(const Endpoint& from, ByteView bytes);
  // False: the kernel refused it.
  bool send_datagram(const SwimOutbox::Send& send);
  void probe_over_stream(const SwimOutbox::StreamProbe& probe);
  void serve_stream_probe(const runtime::RpcRequest& request, const Claim& claim,
                          const std::function<void(Result<Claim>)>& respond);
  void log_lost_datagrams();
  void dial(const SwimOutbox::Knock& knock);

  const GossipWorld& world_;
  runtime::Network& network_;
  Swim& swim_;
  const RecordExchange& exchange_;
  CopyGuard& guard_;
  FormerClusterCheck& former_;
  ClockCheck& clocks_;

  Counter sent_, received_, foreign_, damaged_, malformed_, probe_failures_, send_failures_;
  std::optional<Instant> loss_logged_at_;
  std::unique_ptr<runtime::DatagramSocket> socket_;
  runtime::Timer goodbye_timer_;
  Lifetime lifetime_;
};

}  // namespace parley::membership
