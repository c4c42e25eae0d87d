// What cost_test.cpp has counted by callgrind: puts, gets and ranges in a virtual world, in one
// thread and with real SQLite. For each three nodes sixteen connections ask at a time, so that
// nodes do work in groups, as under load. Every run takes the same instructions.
//
//   counted_requests MACHINES [NODES_PER_MACHINE]
#include <valgrind/callgrind.h>

#include <cstdio>
#include <cstdlib>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "membership/layout/keyspace_edits.h"
#include "ring/ring.h"
#include "tests/cost/range_wire.h"
#include "tests/sim/world/sim_process.h"
#include "tools/bench/load/keys.h"
#include "tools/bench/load/parley_codec.h"

namespace parley::cost {
namespace {

constexpr std::size_t kReplicas = 3, kConnections = 16, kKeysOfConnection = 100;
constexpr std::size_t kRequestsMost = 1600;

void require(bool held, const char* what) {
  if (held) return;
  std::fprintf(stderr, "counted_requests: %s\n", what);
  std::exit(1);
}

class Connection {
 public:
  Connection(fake::Node& host, const Endpoint& to, std::unique_ptr<bench::Wire> wire,
             std::function<void(const bench::Reply&)> on_reply)
      : wire_(std::move(wire)), on_reply_(std::move(on_reply)) {
    host.network().connect(host.address(), to, 5s, [this](auto connected) {
      require(connected.ok(), "a node takes no connection");
      stream_ = std::move(*connected);
      stream_->listen_to([this](ByteView bytes) { hear(bytes); },
                         [](const Error& error) { require(false, error.message.c_str()); });
      Bytes out;
      wire_->open(out);
      stream_->send(std::move(out));
    });
  }
  bool is_open() const { return wire_->is_open(); }
  void ask(const bench::Request& request) {
    Bytes out;
    wire_->ask(request, out);
    stream_->send(std::move(out));
  }

 private:
  void hear(ByteView bytes) {
    in_ += bytes;
    ByteView left = in_;
    bench::Reply reply;
    for (auto heard = wire_->hear(left, reply); heard != bench::Wire::Heard::Part;
         heard = wire_->hear(left, reply)) {
      require(heard != bench::Wire::Heard::End, "a node ends a connection");
      if (heard == bench::Wire::Heard::Answer) on_reply_(reply);
    }
    in_.erase(0, in_.size() - left.size());
  }

  const std::unique_ptr<bench::Wire> wire_;
  const std::function<void(const bench::Reply&)> on_reply_;
  std::unique_ptr<runtime::Connection> stream_;
  Bytes in_;
};

class Cluster {
 public:
  Cluster(std::size_t machines, std::size_t nodes)
      : width_(kConnections * nodes / kReplicas),
        kj_(world_.node("kj").loop()),
        vfs_(2, [this] { return world_.node("kj").loop().wall(); }),
        keys_(width_ * kKeysOfConnection, 16, 100, Random(3)),
        asked_(width_),
        keys_of_(width_) {
    const std::vector<Endpoint> seeds = {{"127.0.0.1", 7401}};
    for (std::size_t i = 1; i <= nodes; ++i) {
      nodes_.push_back(std::make_unique<sim::SimProcess>(
          world_, kj_, vfs_, "127.0.0." + std::to_string(i), seeds, Random(i), nullptr));
      nodes_.back()->tap = [this](std::unique_ptr<storage::Store> store) {
        stores_.push_back(store.get());
        return store;
      };
      if (i > machines) {
        const sim::SimProcess& first = *nodes_[(i - 1) % machines];
        nodes_.back()->config().seeds = {first.config().reached_at()};
        nodes_.back()->config().seat = {ring::machine_begun_by(first.view()->self),
                                        static_cast<std::uint32_t>((i - 1) / machines + 1)};
      }
      nodes_.back()->start();
      require(world_.run_until([this] { return nodes_.back()->ready(); }, 60s), "no node is ready");
    }
    world_.run_for(10s);
    require(stores_.size() == nodes, "a node has started anew");
    require(nodes_[0]->view()->change == nullptr, "the ring still changes");
    require(nodes_[0]->view()->ring->copies(nodes) == machines, "nodes do not share machines");
  }
  ~Cluster() { connections_.clear(); }

  std::size_t requests() const { return kRequestsMost / width_ * width_; }

  // Afterwards each key exists, and all that is made once was made. A key is asked for on one
  // connection only, and from now on only if its node holds it: that is where clients send it.
  void write_all_keys() {
    for (std::uint64_t key = 0; key < keys_.keys(); ++key) keys_of_[key % width_].push_back(key);
    connect("all");
    ask(true, kKeysOfConnection);
    for (std::size_t i = 0; i < width_; ++i) {
      std::erase_if(keys_of_[i], [&](std::uint64_t key) {
        const Bytes name(keys_.name(key));
        const auto* found = stores_[i % stores_.size()]->known(
            {storage::kDefaultKeyspace, kWholeKeys.token_of(name), name});
        return found == nullptr || found->condition != storage::Condition::Sound;
      });
      require(!keys_of_[i].empty(), "a node holds none of a connection's keys");
    }
  }

  // Counts only what happens from the first request until all are answered.
  void count(const char* name, bool write, const std::string& level) {
    connect(level);
    CALLGRIND_START_INSTRUMENTATION;
    ask(write, requests() / width_);
    CALLGRIND_STOP_INSTRUMENTATION;
    CALLGRIND_DUMP_STATS_AT(name);
  }

  // Each connection fills a partition of its own, and then reads its last page again and again.
  void count_ranges() {
    const auto create = [](membership::Layout& layout) {
      return create_keyspace(layout, RangeWire::kKeyspace, {{7}}, {.separator = '/'});
    };
    nodes_[0]->propose(create, [](const auto& chosen) { require(chosen.ok(), "no keyspace"); });
    world_.run_for(5s);
    has_ranges_ = true;
    connect("quorum");
    for (std::size_t row = 0; row < kKeysOfConnection; ++row)
      ask_partitions(std::to_string(10'000'000 + row));
    ask_partitions("");
    CALLGRIND_START_INSTRUMENTATION;
    for (std::size_t round = 0; round < requests() / width_; ++round) ask_partitions("");
    CALLGRIND_STOP_INSTRUMENTATION;
    CALLGRIND_DUMP_STATS_AT("range");
  }

 private:
  // Writes this row, or reads a page if it is empty.
  void ask_partitions(const std::string& row) {
    const Bytes value(100, 'v');
    left_ = width_;
    for (std::size_t i = 0; i < width_; ++i)
      connections_[i]->ask(
          {0, !row.empty(), "user" + std::to_string(100 + i) + "/" + row, value, {}});
    require(world_.run_until([this] { return left_ == 0; }, 5s), "a request is not answered");
  }

  void ask(bool write, std::size_t rounds) {
    for (std::size_t round = 0; round < rounds; ++round) {
      left_ = width_;
      for (std::size_t i = 0; i < width_; ++i)
        begin(i, keys_of_[i][round % keys_of_[i].size()], write);
      require(world_.run_until([this] { return left_ == 0; }, 5s), "a request is not answered");
    }
  }

  void connect(const std::string& level) {
    const auto calls = bench::prepare_calls({level, level, false, 16, 100});
    connections_.clear();
    fake::Node& host = world_.node("127.0.9.1");
    for (std::size_t i = 0; i < width_; ++i) {
      connections_.push_back(std::make_unique<Connection>(
          host, nodes_[i % nodes_.size()]->client_endpoint(),
          has_ranges_ ? std::make_unique<RangeWire>()
                      : bench::parley_wire(calls, Random(operations_.next())),
          [this, i](const bench::Reply& reply) { take(i, reply); }));
    }
    const auto all_open = [this] {
      for (const auto& connection : connections_) {
        if (!connection->is_open()) return false;
      }
      return true;
    };
    require(world_.run_until(all_open, 5s), "a connection is not served");
  }

  void begin(std::size_t connection, std::uint64_t key, bool write) {
    bench::Request request;
    request.write = write;
    request.key = keys_.name(key);
    if (write) {
      request.value = keys_.value(key, keys_.next_write());
      request.context = keys_.known(key).context;
    }
    asked_[connection] = {write, key};
    connections_[connection]->ask(request);
  }

  void take(std::size_t connection, const bench::Reply& reply) {
    const Asked& asked = asked_[connection];
    require(reply.verdict == bench::Verdict::Ok, "a request is refused");
    --left_;
    if (has_ranges_) return;
    if (asked.write) {
      keys_.known(asked.key).context = reply.context;
    } else {
      require(reply.values.size() == 1 && keys_.write_of(asked.key, reply.values[0]).has_value(),
              "a read does not find the one value that was written");
    }
  }

  struct Asked {
    bool write = false;
    std::uint64_t key = 0;
  };
  const std::size_t width_;  // connections
  fake::World world_{1};
  runtime::KjPort kj_;
  sim::SimVfs vfs_;
  std::vector<std::unique_ptr<sim::SimProcess>> nodes_;
  std::vector<std::unique_ptr<Connection>> connections_;
  Random operations_{4};  // no write is taken for a retry of another one
  bench::KeyBook keys_;
  std::vector<Asked> asked_;
  std::vector<std::vector<std::uint64_t>> keys_of_;  // each connection
  std::vector<storage::Store*> stores_;              // of the nodes
  std::size_t left_ = 0;
  bool has_ranges_ = false;
};

}  // namespace
}  // namespace parley::cost

int main(int argc, char** argv) {
  const auto machines = argc == 2 || argc == 3 ? std::strtoul(argv[1], nullptr, 10) : 0;
  const auto nodes = machines * (argc == 3 ? std::strtoul(argv[2], nullptr, 10) : 1);
  parley::cost::require(machines >= 3 && nodes >= machines && nodes <= 30,
                        "usage: MACHINES [NODES_PER_MACHINE], for 3 machines to 30 nodes");
  parley::cost::Cluster cluster(machines, nodes);
  cluster.write_all_keys();
  cluster.count("put", true, "quorum");
  cluster.count("get", false, "quorum");
  cluster.count("get one", false, "one");
  if (nodes == parley::cost::kReplicas) cluster.count_ranges();
  std::printf("%zu\n", cluster.requests());
  return 0;
}
