// The HTTP API in the virtual world, before a coordinator of one value a key.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "api/http/http_api.h"
#include "api/json/result_json.h"
#include "membership/layout/layout.h"
#include "tests/unit/api/fake_cluster.h"
#include "tests/unit/api/http_world.h"
#include "tests/unit/api/kv_parts.h"

namespace parley::fake {

struct ApiWorld {
  World world{3};
  Node& node = world.node("127.0.0.1");
  Node& outside = world.node("127.0.0.9");
  const Endpoint at{"127.0.0.1", 7404};
  MetricRegistry registry;
  runtime::KjPort port{node.loop()};
  Coordinator coordinator{node.loop()};
  ClusterAdmin admin{node.loop()};
  api::ServeOptions options;
  bool ready = true;
  KvParts kv_parts{node.loop(), coordinator, [this] { return view(); }};
  std::shared_ptr<api::kv::ClientBudget> budget;
  std::unique_ptr<api::HttpApi> api;

  int given_up = 0;
  Duration socket_wait{0};

  explicit ApiWorld(std::size_t connections = 16, bool asked = true) {
    api::HttpApiTerms terms{connections, [] { return 1000; }};
    terms.socket_wait = [this] { return socket_wait; };
    if (!asked) terms.given_up = [this] { ++given_up; };
    const api::KvWorld kv = kv_parts.world(options, "joining");
    budget = kv.budget;
    auto opened = api::open_http_api(at, kv, admin, terms, port, node.network(), {}, registry);
    REQUIRE(opened.ok());
    api = std::move(*opened);
  }

  membership::ViewPtr view() const {
    if (!ready) return nullptr;
    auto out = std::make_shared<membership::View>();
    membership::KeyspaceRecord keyspace;
    keyspace.name = "default";
    out->keyspaces = {keyspace};
    out->ring = ring::Ring::build({});
    out->layout = std::make_shared<membership::Layout>();
    return out;
  }

  std::unique_ptr<Visitor> visit() { return fake::visit(world, outside, at); }
  // What comes back for a request line and what follows the header Host.
  std::string ask(const std::string& line, const std::string& rest = "\r\n",
                  Duration patience = 200ms) {
    const auto visitor = visit();
    visitor->connection->send(line + " HTTP/1.1\r\nHost: 127.0.0.1\r\n" + rest);
    world.run_for(patience);
    return visitor->received;
  }
  // Each key has these values from now on.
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

// Fills in a path of docs/openapi.json.
inline std::string example_of_path(std::string path) {
  for (const auto& [name, value] : {std::pair("{keyspace}", "default"), std::pair("{key}", "k")}) {
    const auto at = path.find(name);
    if (at != path.npos) path.replace(at, std::string(name).size(), value);
  }
  return path;
}

inline std::string with_text(const std::string& text) {
  return "Content-Length: " + std::to_string(text.size()) + "\r\n\r\n" + text;
}
inline std::string with_length(std::size_t bytes) { return with_text(std::string(bytes, 'x')); }

}  // namespace parley::fake
