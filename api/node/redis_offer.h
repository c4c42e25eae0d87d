// RedisOffer: has this node's record offer its Redis port from when the node is ready until it
// stops, and passes views on to the port. A driver.
#pragma once

#include "api/node/node_config.h"
#include "api/redis/redis_port.h"
#include "membership/driver/gossiper.h"

namespace parley::api {

class RedisOffer {
 public:
  RedisOffer(const NodeConfig& config, runtime::Loop& loop, membership::Gossiper& gossiper,
             RedisPort& port)
      : config_(config), gossiper_(gossiper), port_(port), timer_(loop) {}

  // After the view or the node's readiness has changed.
  void update(bool is_ready);
  // A node that stops has to take writes as long as this holds.
  bool is_port_busy() const { return port_.calls_under_way() > 0; }

 private:
  void apply(bool is_ready);

  const NodeConfig& config_;
  membership::Gossiper& gossiper_;
  RedisPort& port_;
  bool is_offered_ = false;
  runtime::Timer timer_;
};

}  // namespace parley::api
