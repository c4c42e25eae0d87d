// The Redis port in the virtual world, before a coordinator of one value a key.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "api/redis/redis_port.h"
#include "tests/unit/api/fake_cluster.h"
#include "tests/unit/api/http_world.h"
#include "tests/unit/api/kv_parts.h"
#include "tests/unit/api/view_with_layout.h"

namespace parley::fake {

struct RedisWorld {
  World world{3};
  Node& node = world.node("127.0.0.1");
  Node& outside = world.node("127.0.0.9");
  const Endpoint at{"127.0.0.1", 7403};
  MetricRegistry registry;
  runtime::KjPort kj{node.loop()};
  Coordinator coordinator{node.loop()};
  ClusterAdmin admin{node.loop()};
  api::ServeOptions options;
  std::shared_ptr<membership::View> view = fake::empty_view();
  KvParts kv_parts{node.loop(), coordinator, [this] { return view; }};
  std::unique_ptr<api::RedisPort> port;

  explicit RedisWorld(std::size_t connections = 8, api::RedisPortOptions port_options = {}) {
    view->keyspaces.emplace_back().name = "default";
    auto opened = api::open_redis_port(at, kv_parts.world(options, "joining"), admin, connections,
                                       node.network(), {}, registry, port_options);
    REQUIRE(opened.ok());
    port = std::move(*opened);
  }
  std::unique_ptr<Visitor> visit() { return fake::visit(world, outside, at); }
  // What one connection hears for these lines.
  std::string ask(const std::string& lines) {
    const auto visitor = visit();
    visitor->connection->send(lines);
    world.run_for(200ms);
    return visitor->received;
  }
  // Each key has so many values from now on.
  void hold(const std::vector<replication::ReadValue>& values) {
    coordinator.on_read = [values, this](auto, auto done) {
      replication::ReadReply reply;
      reply.outcome = replication::Outcome::Ok;
      reply.found = !values.empty();
      reply.values = values;
      reply.context = "seen";
      node.loop().post([done, reply] { done(reply); });
    };
  }
};

// A command as a client library sends it.
inline std::string resp(const std::vector<Bytes>& words) {
  std::string out = "*" + std::to_string(words.size()) + "\r\n";
  for (const Bytes& word : words) {
    out += "$" + std::to_string(word.size()) + "\r\n" + word + "\r\n";
  }
  return out;
}

}  // namespace parley::fake
