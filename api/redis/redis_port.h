// RedisPort: a port that speaks RESP, for programs that were written for Redis. A driver; loop
// thread only, with a KjPort on it.
#pragma once

#include <cstddef>
#include <memory>

#include "api/kv/access.h"
#include "api/server/admin/cluster_admin.h"
#include "base/log.h"
#include "base/metric.h"
#include "runtime/network.h"

namespace parley::api {

class RedisPort {
 public:
  virtual ~RedisPort() = default;  // ends every connection
  // New commands are answered that this node is stopping.
  virtual void drain() = 0;
  virtual std::size_t calls_under_way() const = 0;
};

// All references outlive it. Error InvalidArgument when the address cannot be bound.
Result<std::unique_ptr<RedisPort>> open_redis_port(const Endpoint& at, KvWorld world,
                                                   ClusterAdmin& admin,
                                                   std::size_t connections_most,
                                                   runtime::Network& network, const Logger& log,
                                                   MetricRegistry& metrics);

}  // namespace parley::api
