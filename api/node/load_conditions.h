// LoadConditions: tells the doctors that this node's disk is slow, that its listeners have turned
// clients away, or that expiry is behind. It learns the last two from their metrics. A driver; loop
// thread only.
#pragma once

#include <array>
#include <functional>

#include "api/node/node_config.h"
#include "api/schema/health_rows.h"
#include "api/server/listener/connection_room.h"
#include "base/metric.h"
#include "base/recent_count.h"
#include "runtime/loop.h"
#include "storage/store.h"

namespace parley::api {

class LoadConditions {
 public:
  struct World {
    const NodeConfig& config;
    runtime::Loop& loop;
    const storage::Store& store;
    std::function<ConnectionRoom()> room;
    MetricRegistry& metrics;
  };
  explicit LoadConditions(World world);

  void append_to(std::vector<client::NodeCondition>& conditions);

 private:
  enum class Limit : std::uint8_t { Clients, Api, Monitors, Memory };
  struct Events {
    const char* metric;
    std::uint64_t total = 0;
    RecentCount recent = {};
  };
  struct Refusals {
    Events events;
    const char* port;
    Limit limit;
  };
  void read_counter(Events& events) const;
  void read_counters();
  std::string limit_text(Limit limit) const;

  const World world_;
  std::array<Refusals, 5> refusals_{
      {{{"client_connections_refused_total"}, "client port", Limit::Clients},
       {{"api_connections_refused_total"}, "HTTP API", Limit::Api},
       {{"redis_connections_refused_total"}, "Redis port", Limit::Api},
       {{"http_connections_refused_total"}, "port for metrics and probes", Limit::Monitors},
       {{"connections_evicted_total"}, "ports", Limit::Memory}}};
  Events delayed_writes_{"expiry_delayed_writes_total"};
  const Gauge disk_latency_;
  runtime::Timer timer_;
};

}  // namespace parley::api
