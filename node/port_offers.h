// PortOffers: has this node's record offer its HTTP API and its Redis port, from when the node is
// ready until it stops. It also passes views on to the Redis port. A driver.
#pragma once

#include "membership/driver/gossiper.h"
#include "node/listeners.h"
#include "node/node_config.h"

namespace parley::node {

class PortOffers {
 public:
  PortOffers(const NodeConfig& config, runtime::Loop& loop, membership::Gossiper& gossiper,
             const Listeners& listeners)
      : config_(config), gossiper_(gossiper), listeners_(listeners), timer_(loop) {}

  // Call it after the view, the node's readiness or its ports have changed.
  void update(bool is_ready);
  // A node that stops has to take writes as long as this holds.
  bool is_redis_busy() const;

 private:
  void apply(bool is_ready);
  Bytes items_to_offer(const membership::View& view);

  const NodeConfig& config_;
  membership::Gossiper& gossiper_;
  const Listeners& listeners_;
  Bytes offered_;
  Bytes redis_item_;  // It is made once for each offer, so that the port keeps its rank.
  runtime::Timer timer_;
};

}  // namespace parley::node
