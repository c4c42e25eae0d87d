// AppDoors: the ports for programs without Parley's library: HTTP, and the protocol of Redis.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>

#include "api/http/http_api.h"
#include "api/kv/connection_room.h"
#include "api/redis/redis_port.h"
#include "node/node_config.h"

namespace parley::node {

class AppDoors {
 public:
  struct World {
    const NodeConfig& config;
    api::KvWorld kv;
    api::ClusterAdmin& admin;
    std::function<api::ConnectionRoom()> room;
    runtime::KjPort& kj;
    runtime::Network& network;
    Logger log;
    MetricRegistry& metrics;
    std::function<Duration()> socket_wait = {};
  };
  explicit AppDoors(World world) : world_(std::move(world)) {}

  // Those that somebody asked for. InvalidArgument: a port is taken.
  Status open();
  // The node is on the ring: the HTTP API at its usual port, if nobody else wants that.
  // `given_up` is called if another node takes the port later.
  void open_usual(const membership::View& view, std::function<void()> given_up);
  bool serves_http() const { return http_ != nullptr && !has_given_up_; }
  // Null: it is not served.
  api::RedisPort* redis() const { return redis_.get(); }
  void drain();
  std::size_t calls_under_way() const;
  // Connections that the doors of this node take at most.
  static std::size_t connections_most(const NodeConfig& config);

 private:
  Status open_http(std::function<void()> given_up = {});
  std::size_t places() const;

  const World world_;
  std::unique_ptr<api::HttpApi> http_;     // null: not served
  std::unique_ptr<api::RedisPort> redis_;  // null: not served
  bool has_given_up_ = false;
};

}  // namespace parley::node
