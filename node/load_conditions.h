// LoadConditions: tells the doctors that this node's disk is slow, that its listeners have refused
// clients or requests, or that expiry is behind. It learns the last two from their metrics. A
// driver; loop thread only.
#pragma once

#include <array>
#include <functional>

#include "api/kv/client_budget.h"
#include "api/kv/connection_room.h"
#include "api/schema/health_rows.h"
#include "base/metric.h"
#include "base/recent_count.h"
#include "node/node_config.h"
#include "replication/request_log/request_log.h"
#include "runtime/loop.h"
#include "storage/store.h"

namespace parley::node {

class LoadConditions {
 public:
  struct World {
    const NodeConfig& config;
    runtime::Loop& loop;
    const storage::Store& store;
    std::function<api::ConnectionRoom()> room;
    MetricRegistry& metrics;
    const api::kv::ClientBudget& budget;
    const replication::RequestLog& requests;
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
  struct RefusedRequests {
    Events events;
    const char* finding;
    const char* detail;  // what was refused, a line break, and why
  };
  void read_counter(Events& events) const;
  void read_counters();
  double denied_total() const;
  std::string limit_text(Limit limit) const;

  const World world_;
  std::array<Refusals, 5> refusals_{
      {{{"client_connections_refused_total"}, "client port", Limit::Clients},
       {{"api_connections_refused_total"}, "HTTP API", Limit::Api},
       {{"redis_connections_refused_total"}, "Redis port", Limit::Api},
       {{"http_connections_refused_total"}, "port for metrics and probes", Limit::Monitors},
       {{"connections_evicted_total"}, "ports", Limit::Memory}}};
  Events at_ports_{"requests_refused_total"}, behind_ports_{"requests_overloaded_total"};
  std::array<RefusedRequests, 7> requests_{
      {{{"background_refused_total"},
        "requests_refused",
        "background request\nother clients needed the node"},
       {{"pubsub_subscribers_dropped_total"}, "clients_denied", "subscriber\ntoo slow to read"},
       {{"client_connections_given_up_total"},
        "clients_denied",
        "connection\ntoo slow to send or to read"},
       {{"client_messages_refused_total"}, "clients_denied", "message\ntoo large or malformed"},
       {{"tls_connections_refused_total"},
        "clients_denied",
        "connection\nTLS failed, or no login came within the limits"},
       {{"auth_logins_failed_total"}, "clients_denied", "login\nwrong password or user"},
       {{"auth_requests_denied_total"}, "clients_denied", "request\nno login or no right"}}};
  Events delayed_writes_{"expiry_delayed_writes_total"};
  const Gauge disk_latency_, refused_, denied_;
  runtime::Timer timer_;
};

}  // namespace parley::node
