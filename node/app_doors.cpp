#include "node/app_doors.h"

#include <algorithm>
#include <utility>

namespace parley::node {
namespace {

std::size_t doors_of(const NodeConfig& config) {
  return (config.api_port == 0 ? 0 : 1) + (config.redis_port == 0 ? 0 : 1);
}

}  // namespace

std::size_t AppDoors::connections_most(const NodeConfig& config) {
  return doors_of(config) * config.serve.max_api_connections();
}

std::size_t AppDoors::places() const {
  return std::max<std::size_t>(world_.room().api / doors_of(world_.config), 1);
}

Status AppDoors::open() {
  const NodeConfig& config = world_.config;
  if (config.redis_port != 0) {
    auto redis = api::open_redis_port({config.listen, config.redis_port}, world_.kv, world_.admin,
                                      places(), world_.network, world_.log, world_.metrics,
                                      {.is_cluster = config.redis_cluster,
                                       .is_starting = true,
                                       .scripts = config.shared.redis_scripts,
                                       .cursors = config.shared.redis_cursors});
    if (!redis) return redis.error();
    redis_ = std::move(*redis);
  }
  return config.api_port != 0 && config.api_port_asked ? open_http() : Status(Done{});
}

Status AppDoors::open_http(std::function<void()> given_up) {
  const NodeConfig& config = world_.config;
  // A listener that fails is destroyed with its metrics, and the node may go on without it.
  MetricRegistry before = world_.metrics;
  auto http =
      api::open_http_api({config.listen, config.api_port}, world_.kv, world_.admin,
                         {places(), [&config] { return config.replication.max_value_bytes(); },
                          std::move(given_up), config.allowed_hosts, world_.socket_wait},
                         world_.kj, world_.network, world_.log, world_.metrics);
  if (!http) {
    world_.metrics = std::move(before);
    return http.error();
  }
  http_ = std::move(*http);
  return Done{};
}

// Nobody asked for this port, so it is whoever's wants it: of programs that start with this node,
// of nodes at the same address that may be down now, and of those that come later.
void AppDoors::open_usual(const membership::View& view, std::function<void()> given_up) {
  const NodeConfig& config = world_.config;
  if (config.api_port == 0 || config.api_port_asked) return;
  const auto wants = [&](const membership::Member& member) {
    const membership::NodeRecord& other = member.record;
    return other.node != view.self && other.address == config.reached_at().address &&
           (other.client_port == config.api_port || other.peer_port == config.api_port ||
            other.http_port == config.api_port);
  };
  const auto tell = [this](const std::string& reason) {
    const Endpoint at{world_.config.listen, world_.config.api_port};
    world_.log.warn("api.not_served", {{"port", at}, {"reason", reason}});
  };
  const bool wanted = std::any_of(view.members.begin(), view.members.end(), wants);
  if (wanted) return tell("it is another member's");
  const Status opened = open_http([this, tell, given_up = std::move(given_up)] {
    has_given_up_ = true;
    tell("another node of this machine asked for it");
    given_up();
  });
  if (!opened.ok()) tell(opened.error().message);
}

void AppDoors::drain() {
  if (http_) http_->drain();
  if (redis_) redis_->drain();
}

std::size_t AppDoors::calls_under_way() const {
  return (http_ ? http_->requests_under_way() : 0) + (redis_ ? redis_->calls_under_way() : 0);
}

}  // namespace parley::node
