// Listeners: all ports of a node but that of its peers, and the descriptors that they share.
#pragma once

#include <functional>
#include <memory>

#include "api/capnp/client_listener.h"
#include "api/console/console_service.h"
#include "api/console/http_service.h"
#include "node/app_doors.h"
#include "node/load_conditions.h"
#include "node/node_security.h"
#include "runtime/metered_network.h"

namespace parley::node {

class Listeners {
 public:
  struct World {
    const NodeConfig& config;
    api::KvWorld kv;
    api::ClusterAdmin& admin;
    const NodeSecurity& security;
    std::function<membership::ViewPtr()> view;  // also while the node does not serve
    std::function<std::optional<std::string>()> not_ready;
    runtime::KjPort& kj;
    Logger log;
    MetricRegistry& metrics;
    const storage::Store& store;
    std::function<Duration()> socket_wait;
    const replication::RequestLog& requests;
  };
  explicit Listeners(World world) : world_(std::move(world)) {}

  // InvalidArgument: a port is taken. The other methods need its success.
  Status open();
  void open_usual(const membership::View& view, std::function<void()> given_up) {
    doors_->open_usual(view, std::move(given_up));
  }
  bool serves_http_api() const { return doors_->serves_http(); }
  api::RedisPort* redis() const { return doors_->redis(); }
  void drain();
  std::size_t calls_under_way() const;
  std::string metrics_text() const;
  void add_conditions(std::vector<client::NodeCondition>& to) { conditions_.append_to(to); }

 private:
  api::ConnectionRoom room() const;

  const World world_;
  LoadConditions conditions_{{world_.config, world_.kv.loop, world_.store,
                              [this] { return room(); }, world_.metrics, *world_.kv.budget,
                              world_.requests}};
  std::optional<Gauge> held_;
  std::optional<runtime::MeteredNetwork> network_;
  std::unique_ptr<api::ClientListener> clients_;
  std::unique_ptr<api::ConsoleService> console_;
  std::unique_ptr<api::HttpService> http_;
  std::unique_ptr<AppDoors> doors_;
};

}  // namespace parley::node
