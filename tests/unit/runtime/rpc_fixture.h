// Two nodes of a fake world, each with an Rpc that echoes, and calls that remember their outcome.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "runtime/rpc/rpc.h"
#include "tests/catch.h"
#include "tests/fake/fake_world.h"

namespace parley::runtime {

ClusterId cluster(std::uint8_t n);

NodeId node_id(std::uint8_t n);

struct Peer {
  fake::Node& node;
  RpcOptions options;
  MetricRegistry metrics;
  RpcIdentity identity;
  Endpoint at;
  std::unique_ptr<Rpc> rpc;
  int served = 0;
  std::vector<NodeId> broken;

  Peer(fake::World& world, std::uint8_t n, std::uint8_t cluster_number = 1);
  void start();
  std::string metric(const std::string& name) const;
};

struct Call {
  std::optional<Result<Bytes>> outcome;
  CallHandle handle;
  int times = 0;

  void start(Peer& from, const Endpoint& to, Duration timeout = 1s, Verb verb = Verb::ReadCopy,
             Bytes body = "x", Channel channel = Channel::Foreground);
  bool ok() const { return outcome && outcome->ok(); }
  ErrorCode code() const;
};

struct Two {
  fake::World world{1};
  Peer a{world, 1};
  Peer b{world, 2};

  Call& finish(Call& call, Duration limit = 10s);
  void warm_up();
};

}  // namespace parley::runtime
