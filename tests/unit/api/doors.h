// The HTTP API and the Redis port of a node in a cluster of real coordinators and stores.
#pragma once

#include "tests/unit/api/api_world.h"
#include "tests/unit/api/kv_parts.h"
#include "tests/unit/api/redis_world.h"
#include "tests/unit/replication/test_cluster.h"

namespace parley::api {

using replication::test::Cluster;

class Doors {
 public:
  Doors(Cluster& cluster, std::size_t at)
      : cluster_(cluster),
        address_(Cluster::address(at)),
        node_(*cluster.nodes[at].host),
        parts_(node_.loop(), cluster.coordinator(at),
               [&cluster, at] { return cluster.nodes[at].view; }) {
    const KvWorld world = parts_.world(options_, "joining");
    auto http = open_http_api({address_, 7404}, world, admin_, {8, [] { return 1000; }}, kj_,
                              node_.network(), {}, registry_);
    auto redis =
        open_redis_port({address_, 7403}, world, admin_, 8, node_.network(), {}, registry_);
    REQUIRE((http.ok() && redis.ok()));
    http_ = std::move(*http);
    redis_ = std::move(*redis);
  }

  std::string http(const std::string& line, const std::string& body = "",
                   const std::string& headers = "") {
    return ask(7404, line + " HTTP/1.1\r\nHost: localhost\r\n" + headers + fake::with_text(body));
  }
  std::string redis(const std::string& lines) { return ask(7403, lines + "\r\n"); }
  // The answer to one line of an import.
  Json load(const std::string& line, const std::string& query = "") {
    const std::string answer = http("POST /v1/default?format=jsonl" + query, line);
    return Json::parse(fake::body_of(answer)).at("answers").at(0);
  }

 private:
  std::string ask(std::uint16_t port, const std::string& bytes) {
    const auto visitor =
        fake::visit(cluster_.world, cluster_.world.node("127.0.0.9"), {address_, port});
    visitor->connection->send(bytes);
    cluster_.world.run_for(1s);
    return visitor->received;
  }

  Cluster& cluster_;
  const std::string address_;
  fake::Node& node_;
  MetricRegistry registry_;
  ServeOptions options_;
  runtime::KjPort kj_{node_.loop()};
  fake::ClusterAdmin admin_{node_.loop()};
  fake::KvParts parts_;
  std::unique_ptr<HttpApi> http_;
  std::unique_ptr<RedisPort> redis_;
};

}  // namespace parley::api
