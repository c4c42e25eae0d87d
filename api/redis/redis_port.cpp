#include "api/redis/redis_port.h"

#include <map>
#include <set>
#include <utility>

#include "api/redis/redis_connection.h"
#include "api/redis/redis_topology.h"

namespace parley::api {
namespace {

constexpr Duration kMaxStartWait = 2s, kHandoverTime = 250ms;

CallLimits limits_of(std::size_t connections_most) {
  return {.calls_most = 128 * connections_most, .bytes_most = 128_MiB};
}

class OpenRedisPort final : public RedisPort {
 public:
  OpenRedisPort(const KvWorld& world, ClusterAdmin& admin, std::size_t connections_most,
                const Logger& log, MetricRegistry& metrics)
      : port_(world, limits_of(connections_most), admin, connections_most, log, metrics),
        displaced_(metrics, "redis_connections_displaced_total",
                   "Redis connections closed for a new one, with no command under way."),
        refused_(metrics, "redis_connections_refused_total",
                 "Redis connections turned away: no open one could give way."),
        open_(metrics, "redis_connections", "Redis connections open now.",
              [this] { return static_cast<double>(placed_.size()); }) {}

  Status listen(runtime::Network& network, const Endpoint& at, RedisPortOptions options) {
    auto listener = network.listen(
        at, [this](std::unique_ptr<runtime::Connection> c) { accept(std::move(c)); });
    if (!listener) return listener.error();
    port_.scripts.cache.share(options.scripts);
    port_.cursors.share(options.cursors);
    port_.facts.port = at.port;
    port_.facts.is_cluster = options.is_cluster;
    port_.facts.is_starting = options.is_starting;
    if (options.is_starting) start_timer_.after(kMaxStartWait, [this] { set_ready(); });
    listener_ = std::move(*listener);
    return Done{};
  }

  void set_ready() override {
    if (!std::exchange(port_.facts.is_starting, false)) return;
    for (const auto& [number, one] : connections_) one->advance();
  }

  void view_changed(const membership::View& view) override {
    const std::vector<RedisNode> nodes = redis_nodes(view, RedisMode::Sentinel);
    has_successor_ = nodes.size() > 1 && nodes.front().id == redis_self(view);
    if (nodes.empty()) return;
    const auto old = std::exchange(master_, nodes.front());
    if (!old || old->at == nodes.front().at) return;
    std::string payload = view.cluster_name;
    for (const Endpoint& at : {old->at, nodes.front().at})
      payload += " " + at.address + " " + std::to_string(at.port);
    for (const auto& [number, one] : connections_) one->announce_master(payload);
  }

  void drain() override {
    if (!has_successor_ || connections_.empty()) return drain_connections();
    drain_timer_.after(std::min<Duration>(kHandoverTime, port_.access.options().drain() / 4),
                       [this] { drain_connections(); });
  }

  std::size_t calls_under_way() const override {
    return port_.access.gate().calls() + (drain_timer_.pending() ? connections_.size() : 0);
  }

 private:
  // The rest of serve.drain is left for the commands that have begun by then.
  void drain_connections() {
    listener_.reset();
    drain_timer_.after(port_.access.options().drain() / 3, [this] {
      for (const auto& [number, one] : connections_) one->close();
    });
    for (const auto& [number, one] : connections_) one->drain();
  }

  void accept(std::unique_ptr<runtime::Connection> connection) {
    const std::uint64_t number = port_.facts.accepted + 1;
    const std::string host = connection->remote().address;
    if (const auto login = connection->login_state(); runtime::is_stranger(login)) {
      login->take_place = [this, number, host] { return take_place(number, host); };
      login->on_limit = [&to = *connection](const char* why) {
        to.send(std::string("-NOAUTH written=no: ") + why + ": send AUTH first\r\n");
      };
    } else if (!take_place(number, host)) {
      return connection->send(std::string("-OVERLOADED ") + kNoPlaceReason + "\r\n");
    }
    port_.facts.accepted = number;
    connections_[number] = std::make_unique<RedisConnection>(std::move(connection), port_, number,
                                                             [this, number] { end(number); });
  }

  bool take_place(std::uint64_t number, const std::string& host) {
    if (placed_.size() < port_.facts.max_connections || make_room(host))
      return placed_.insert(number).second;
    refused_.add();
    return false;
  }

  void end(std::uint64_t number) {
    placed_.erase(number);
    connections_.erase(number);
  }

  bool make_room(const std::string& host) {
    std::vector<Guest> guests;
    for (const auto number : placed_) guests.push_back(connections_.at(number)->activity());
    const auto number = who_gives_way(guests, host, port_.access.loop().now(), kQuietAtOnce);
    if (!number) return false;
    end(*number);
    displaced_.add();
    return true;
  }

  RedisPortState port_;
  std::optional<RedisNode> master_;  // the last one that there was
  bool has_successor_ = false;       // this node is the master, and another could be
  runtime::Timer start_timer_{port_.access.loop()}, drain_timer_{port_.access.loop()};
  Counter displaced_, refused_;
  Gauge open_;
  std::map<std::uint64_t, std::unique_ptr<RedisConnection>> connections_;
  // These count towards the limit of connections. Those that await a login do not.
  std::set<std::uint64_t> placed_;
  std::unique_ptr<runtime::Listener> listener_;  // dies first: no connection comes after
};

}  // namespace

Result<std::unique_ptr<RedisPort>> open_redis_port(const Endpoint& at, const KvWorld& world,
                                                   ClusterAdmin& admin,
                                                   std::size_t connections_most,
                                                   runtime::Network& network, const Logger& log,
                                                   MetricRegistry& metrics,
                                                   RedisPortOptions options) {
  auto port = std::make_unique<OpenRedisPort>(world, admin, connections_most, log, metrics);
  const Status listening = port->listen(network, at, options);
  if (!listening) return listening.error();
  log.info("redis.served", {{"at", at}});
  return std::unique_ptr<RedisPort>(std::move(port));
}

}  // namespace parley::api
