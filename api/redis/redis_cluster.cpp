// CLUSTER. It describes one shard, whose master has all slots.
#include "api/redis/redis_commands.h"
#include "api/redis/redis_topology.h"

namespace parley::api {
namespace {

struct RedisShard {
  std::vector<RedisNode> nodes;  // the master, and then its replicas
  NodeId self;
  bool is_for_benchmark = false;

  bool is_master(const RedisNode& node) const { return node.id == nodes.front().id; }
  std::string epoch() const { return std::to_string(nodes.front().rank); }
};

void cluster_slots(const RedisShard& shard, RespAnswer& out) {
  out.array(1).array(2 + shard.nodes.size()).number(0).number(kRedisSlots - 1);
  for (const RedisNode& node : shard.nodes)
    out.array(3).bytes(node.at.address).number(node.at.port).bytes(redis_node_id(node.id));
}

void cluster_shards(const RedisShard& shard, RespAnswer& out) {
  out.array(1).map(2).bytes("slots").array(2).number(0).number(kRedisSlots - 1);
  out.bytes("nodes").array(shard.nodes.size());
  for (const RedisNode& node : shard.nodes) {
    out.map(7).bytes("id").bytes(redis_node_id(node.id)).bytes("port").number(node.at.port);
    out.bytes("ip").bytes(node.at.address).bytes("endpoint").bytes(node.at.address);
    out.bytes("role").bytes(shard.is_master(node) ? "master" : "replica");
    out.bytes("replication-offset").number(0).bytes("health").bytes("online");
  }
}

// redis-benchmark begins its connection with exactly these words. Libraries greet first.
bool may_be_benchmark(const RedisSession& session, const RedisCall& call) {
  return session.commands == 1 && call.words[0] == "CLUSTER" && call.words[1] == "NODES";
}

// redis-benchmark refuses a cluster unless two lines have slots. This one repeats the master as a
// stale entry, which other clients skip.
std::string line_for_benchmark(const Endpoint& master) {
  return redis_node_id({}) + " " + master.address + ":" + std::to_string(master.port) +
         "@0 noaddr - 0 0 0 disconnected 0-16383\n";
}

void cluster_nodes(const RedisShard& shard, RespAnswer& out) {
  std::string text = shard.is_for_benchmark ? line_for_benchmark(shard.nodes.front().at) : "";
  for (const RedisNode& node : shard.nodes) {
    text += redis_node_id(node.id) + " " + node.at.address + ":" + std::to_string(node.at.port);
    text += node.id == shard.self ? "@0 myself," : "@0 ";
    text += shard.is_master(node) ? "master -" : "slave " + redis_node_id(shard.nodes.front().id);
    text += " 0 0 " + shard.epoch() + " connected" + (shard.is_master(node) ? " 0-16383\n" : "\n");
  }
  out.bytes(text);
}

void cluster_info(const RedisShard& shard, RespAnswer& out) {
  out.bytes(
      "cluster_state:ok\r\ncluster_slots_assigned:16384\r\ncluster_slots_ok:16384\r\n"
      "cluster_slots_pfail:0\r\ncluster_slots_fail:0\r\ncluster_known_nodes:" +
      std::to_string(shard.nodes.size()) + "\r\ncluster_size:1\r\ncluster_current_epoch:" +
      shard.epoch() + "\r\ncluster_my_epoch:" + shard.epoch() + "\r\n");
}

void cluster_my_id(const RedisShard& shard, RespAnswer& out) {
  out.bytes(redis_node_id(shard.self));
}

void cluster_key_slot(RedisSession& session, const RedisCall& call) {
  constexpr std::size_t kMaxKeyBytes = 64_KiB;  // under any options
  if (call.words.size() != 3) return session.refuse(call, wrong_arguments("cluster|keyslot"));
  if (call.words[2].size() > kMaxKeyBytes)
    return session.refuse(call, "TOOLARGE: no key is so long");
  call.done(session.answer().number(redis_slot(call.words[2])).take());
}

void cluster_command(RedisSession& session, RedisCall&& call) {
  static const std::map<std::string, void (*)(const RedisShard&, RespAnswer&)> kAnswers = {
      {"SLOTS", cluster_slots},
      {"SHARDS", cluster_shards},
      {"NODES", cluster_nodes},
      {"INFO", cluster_info},
      {"MYID", cluster_my_id}};
  if (!session.port.is_cluster) return session.refuse(call, not_served("CLUSTER").why);
  const std::string what = capitals(call.words[1].substr(0, 64));
  if (what == "KEYSLOT") return cluster_key_slot(session, call);
  const auto answer = kAnswers.find(what);
  if (answer == kAnswers.end()) {
    return session.refuse(
        call, "NOTSUPPORTED CLUSTER " + what + ": every node serves all slots; see parley status");
  }
  if (call.words.size() != 2) return session.refuse(call, wrong_arguments("cluster|" + what));
  const auto view = session.access.view();
  if (!view) return session.refuse(call, "CLUSTERDOWN " + view.error().message);
  const RedisShard shard{redis_nodes(**view, RedisMode::Cluster), redis_self(**view),
                         may_be_benchmark(session, call)};
  if (shard.nodes.empty())
    return session.refuse(call, "CLUSTERDOWN " + std::string(kNoMasterReason));
  RespAnswer out = session.answer();
  answer->second(shard, out);
  call.done(out.take());
}

}  // namespace

std::vector<RedisRow> cluster_commands() {
  return {{Right::Login,
           {"CLUSTER", 2, kAnyNumber},
           cluster_command,
           "server",
           "Tells clients in cluster mode which node to use. It needs --redis-cluster."}};
}

}  // namespace parley::api
