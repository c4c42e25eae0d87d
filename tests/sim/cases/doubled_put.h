// A cluster in which a node or the client library sends one write several times.
#pragma once

#include "tests/sim/cases/directed_cluster.h"
#include "tests/sim/run/option_draw.h"

namespace parley::sim {

using membership::ConflictRule;
using runtime::Verb;

inline constexpr const char* kLibraryHost = "127.0.9.1";
inline constexpr const char* kFirstOwner = "127.0.0.1";
inline constexpr const char* kForwarder = "127.0.0.4";

// D owns no copy of the key, and forwards to A, B and C in this order. The library asks in the same
// order.
struct DoubledPut {
  explicit DoubledPut(ConflictRule its_rule, bool purges = false)
      : cluster("ABCD", 3, [=](SimProcess& node) {
          node.config().conflict_rule = its_rule;
          turn_purges(node.config(), purges);
        }) {
    UNSCOPED_INFO((its_rule == ConflictRule::Siblings ? "siblings" : "lww"));
    REQUIRE(cluster.write('D', key, "all", std::nullopt));
    bool is_connected = false;
    library.run(client::read_call(key, {}, 2s, [&](const auto&) { is_connected = true; }));
    REQUIRE(cluster.comes_true([&] { return is_connected; }));
    cluster.pass(10ms);
  }

  // The node takes requests and answers them, but no record leaves it or reaches it.
  void isolate(char node) {
    cluster.is_lost = [node](const DirectedCluster::Request& request) {
      return (request.from == node || request.to == node) && request.verb != Verb::CoordinatePut &&
             request.verb != Verb::CoordinateExpiry;
    };
  }
  void mute(char node) {
    for (const char other : {'A', 'B', 'C', 'D'})
      cluster.world().cut_one_way(DirectedCluster::address(node), DirectedCluster::address(other));
  }
  void send(client::ClientCore& through, const std::string& level = "quorum",
            const std::optional<Bytes>& value = "doubled") {
    client::WriteOptions options;
    options.level = level;
    options.op = through.mint_op();
    through.run(client::write_call({key, value, std::nullopt}, options, 2s,
                                   [this](const client::WriteResult& told) { result = told; }));
  }
  void send_bulk(const std::string& level) {
    client::WriteOptions options;
    options.level = level;
    library.run(client::write_many_call({{key, "doubled", std::nullopt}}, {library.mint_op()},
                                        options, 2s,
                                        [this](const auto& all) { result = all.front(); }));
  }
  void forward(const std::string& level = "quorum") { send(cluster.door('D').core(), level); }
  void await_ok() {
    REQUIRE(cluster.comes_true([this] { return result.outcome == client::Outcome::Ok; }, 3s));
  }
  void write(char at, const std::optional<Bytes>& value, const Bytes& context,
             const std::string& level = "quorum") {
    Door& door = cluster.door(at);
    REQUIRE(door.write({key, value, context}, level, door.mint_op()).outcome ==
            client::Outcome::Ok);
  }
  void replace(char at, const std::optional<Bytes>& value, const std::string& level = "quorum") {
    write(at, value, cluster.door(at).read(key, level).context, level);
  }
  std::string values(char at, const std::string& level) {
    client::ReadResult read = cluster.door(at).read(key, level);
    for (int i = 0; read.error && i < 300; ++i) {
      cluster.pass(100ms);
      read = cluster.door(at).read(key, level);
    }
    std::string all = read.error ? kRefused : "";
    for (const client::Value& one : read.values) all += one.value;
    return all;
  }
  // At the first read after the healing, and in the end on each replica.
  void expect(const std::string& wanted) {
    cluster.heal();
    CHECK(values('C', "all") == wanted);
    cluster.pass(10s);
    for (const char node : {'A', 'B', 'C'}) CHECK(values(node, "one") == wanted);
  }

  DirectedCluster cluster;
  const std::string key = cluster.key_of("A", "BC");
  client::WriteResult result;
  fake::Node& host = cluster.world().node(kLibraryHost);
  client::ClientCore library{
      {cluster['A'].client_endpoint()}, true, host.loop(), host.network(), Random(7)};
};

}  // namespace parley::sim
