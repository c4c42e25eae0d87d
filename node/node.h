// Node builds and connects all floors, and is the only place that knows them all. When it serves is
// decided by start/start_machine.h. Constructor references outlive it. Loop thread only.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "api/schema/peer_admin.h"
#include "base/log.h"
#include "base/metric.h"
#include "base/random.h"
#include "membership/layout/proposer.h"
#include "node/node_config.h"
#include "runtime/kj/kj_port.h"
#include "runtime/loop.h"
#include "runtime/network.h"
#include "runtime/resolver.h"
#include "storage/store.h"

namespace parley::api {
class FaultDesk;
}

namespace parley::node {

struct NodeEvents {
  // Once, when this node is on the ring and serves; the line is for standard output.
  std::function<void(const std::string& line)> ready;
  // At most once: the node can go on no more or never could begin; nothing is served after.
  std::function<void(const Error&)> failed;
  // This comes instead of `failed` if another boot can go on, as after the node has marked its disk
  // as an old copy. The caller destroys this node and its store, and makes them again.
  std::function<void(const Error&)> restart;
  // At most once: the node has left its cluster for good, as its operator asked: stop() it.
  std::function<void()> left;
  // With allow_faults: stops the loop's thread for so long, as a pause fault asks.
  std::function<void(Duration)> stall;
  // As AsioWorld::socket_wait(). It may be empty.
  std::function<Duration()> socket_wait = {};
  // At most once, just before the node binds its HTTP port: a ProbePort has to give it up now.
  std::function<void()> opens_ports = {};
  // After either of these, the further nodes of that machine are to be started (see GossiperStart).
  std::function<void(std::uint64_t machine)> gathers = {};
  std::function<void(std::uint64_t machine, const std::vector<std::uint32_t>& seats)>
      replaces_machine = {};
};

class Node {
 public:
  virtual ~Node() = default;
  // Stops taking calls, lets those under way end, tells the peers goodbye; `done` at the latest
  // after serve.drain and a moment. Destroy the Node after it.
  virtual void stop(std::function<void()> done) = 0;
  // Why this node should get no clients now, as /readyz says it; nullopt: it should.
  virtual std::optional<std::string> not_ready() const = 0;
  // The metrics of this node alone; empty while it is starting.
  virtual std::string metrics_text() const { return {}; }
  // What an operator wants of this node, or if the order names some, of members that are lost.
  // `done`: the state then, one line for people. May be called at once.
  virtual void heed(const client::RingOrder& order,
                    std::function<void(Result<std::string>)> done) = 0;
  // Null while this node is starting.
  virtual membership::ViewPtr view() const = 0;
  virtual membership::LayoutProposer* layouts() = 0;
  // NodeConfig::keys has new contents. A node that began without a secret cannot get one.
  virtual void keys_changed() = 0;
  // For whoever runs the node, beside those who ask over RPC; null without allow_faults.
  virtual api::FaultDesk* fault_desk() = 0;
};

// Nothing is bound or sent before this boot's generation is durable: identity, ports and membership
// go on in later turns and report through `events`. `resolver`: for seeds that are names; null:
// there are none.
std::unique_ptr<Node> make_node(const NodeConfig& config, std::unique_ptr<storage::Store> store,
                                runtime::Loop& loop, runtime::Network& network, runtime::KjPort& kj,
                                Random random, Logger log, MetricRegistry& metrics,
                                NodeEvents events, runtime::Resolver* resolver = nullptr);

}  // namespace parley::node
