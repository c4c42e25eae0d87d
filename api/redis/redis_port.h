// RedisPort: a port that speaks RESP, for programs that were written for Redis. A driver; loop
// thread only, with a KjPort on it.
#pragma once

#include <cstddef>
#include <memory>

#include "api/admin/cluster_admin.h"
#include "api/kv/access.h"
#include "base/log.h"
#include "base/metric.h"
#include "runtime/network.h"
#include "runtime/shared_cache.h"

namespace parley::api {

class RedisPort {
 public:
  virtual ~RedisPort() = default;  // ends every connection
  // Ends RedisPortOptions::is_starting.
  virtual void set_ready() = 0;
  // Tells clients in Sentinel mode if the master has changed.
  virtual void view_changed(const membership::View& view) = 0;
  // Stops listening, and closes each connection once all that it has sent is answered. The master
  // first serves on for a moment, while its clients move.
  virtual void drain() = 0;
  // After drain(), it is 0 only when no further command will begin.
  virtual std::size_t calls_under_way() const = 0;
};

struct RedisPortOptions {
  bool is_cluster = false;
  bool is_starting = false;  // commands wait briefly for set_ready(), instead of failing
  // The connections of one client may lead to all nodes of a machine, which so share these two.
  runtime::SharedCache* scripts = nullptr;
  runtime::SharedCache* cursors = nullptr;
};

// All references outlive it. Error InvalidArgument when the address cannot be bound.
Result<std::unique_ptr<RedisPort>> open_redis_port(const Endpoint& at, const KvWorld& world,
                                                   ClusterAdmin& admin,
                                                   std::size_t connections_most,
                                                   runtime::Network& network, const Logger& log,
                                                   MetricRegistry& metrics,
                                                   RedisPortOptions options = {});

}  // namespace parley::api
