// What the Redis port tells clients in Sentinel mode and in cluster mode.
#include <sstream>

#include "api/redis/redis_topology.h"
#include "tests/unit/api/redis_world.h"

namespace parley::fake {
namespace {

using membership::Liveness;

// The node n has the address 127.0.0.n. This one is the first, and the fourth has no Redis port.
struct RedisMembers : RedisWorld {
  explicit RedisMembers(bool is_cluster = true) : RedisWorld(64, {.is_cluster = is_cluster}) {
    view->cluster_name = "shop";
    for (std::uint8_t n = 1; n <= 4; ++n) {
      membership::NodeRecord& record = view->members.emplace_back().record;
      record.node.octets[0] = n;
      record.ring.node = record.node;
      record.address = "127.0.0." + std::to_string(n);
    }
    view->self = view->members[0].record.node;
    for (const unsigned n : {2U, 1U, 3U}) offer(n, is_cluster);
  }
  void offer(unsigned n, bool is_cluster = true) {
    view->members[n - 1].record.items =
        api::redis_port_items(*view, static_cast<std::uint16_t>(7000 + n), is_cluster);
    set(n, Liveness::Alive);
  }
  void set(unsigned n, Liveness liveness) {
    view->members[n - 1].liveness = liveness;
    port->view_changed(*view);
  }
  std::string master() { return ask("SENTINEL get-master-addr-by-name shop\r\n"); }
  // Each line of the answer ends with a blank, and lengths are left out.
  std::string say(const std::string& commands) {
    std::istringstream lines(ask(commands + "\n"));
    std::string answer;
    for (std::string word; lines >> word;) answer += word[0] == '$' ? "" : word + " ";
    return answer;
  }
  std::unique_ptr<Visitor> listen(const std::string& lines) {
    auto client = visit();
    client->connection->send(lines);
    world.run_for(50ms);
    client->received.clear();
    return client;
  }
};

TEST_CASE("redis sentinel: the master is the live node that has served longest", "[api][redis]") {
  RedisMembers redis(false);
  redis.set(2, Liveness::Suspect);
  CHECK(redis.master() == resp({"127.0.0.2", "7002"}));
  redis.set(2, GENERATE(Liveness::Dead, Liveness::Left));
  CHECK(redis.master() == resp({"127.0.0.1", "7001"}));
  CHECK(starts(redis.ask("SENTINEL SENTINELS shop\r\n"), "*1\r\n"));
  redis.offer(2);
  CHECK(redis.master() == resp({"127.0.0.1", "7001"}));
  CHECK(starts(redis.ask("SENTINEL REPLICAS shop\r\n"), "*2\r\n"));
  CHECK(has(redis.ask("SENTINEL MASTER mymaster\r\n"), "it is called shop"));
  CHECK(starts(redis.ask("SENTINEL MASTER\r\n"), "-ERR wrong number"));
  CHECK(starts(redis.ask("SENTINEL FAILOVER shop\r\n"), "-NOTSUPPORTED"));
  for (auto& member : redis.view->members) member.record.items.clear();
  CHECK(starts(redis.master(), "-NOTREADY"));
}

TEST_CASE("redis sentinel: entries have the fields of Redis 7 in its order (RESP2 and RESP3)",
          "[api][redis]") {
  RedisMembers redis;
  redis.set(3, Liveness::Dead);
  const bool has_maps = GENERATE(false, true);
  const auto sentinel = [&](const std::string& words) {
    const std::string answer =
        redis.say((has_maps ? "HELLO 3" : "HELLO 2") + ("\nPING\nSENTINEL " + words));
    return answer.substr(answer.find("+PONG ") + 6);
  };
  const auto id = [](const std::string& n) { return "0" + n + std::string(38, '0'); };
  const auto entry = [&](int fields, const std::string& name, const std::string& n,
                         const char* flags) {
    return (has_maps ? "%" : "*") + std::to_string(has_maps ? fields : 2 * fields) + " name " +
           name + " ip 127.0.0." + n + " port 700" + n + " runid " + id(n) + " flags " + flags +
           " link-pending-commands 0 link-refcount 1 last-ping-sent 0 last-ok-ping-reply 0 "
           "last-ping-reply 0 down-after-milliseconds 30000 ";
  };
  CHECK(sentinel("MASTER shop") ==
        entry(20, "shop", "2", "master") +
            "info-refresh 0 role-reported master role-reported-time 0 config-epoch 1 num-slaves 1 "
            "num-other-sentinels 1 quorum 1 failover-timeout 180000 parallel-syncs 1 ");
  CHECK(sentinel("MASTERS") == "*1 " + sentinel("MASTER shop"));
  CHECK(sentinel("REPLICAS shop") ==
        "*1 " + entry(21, "127.0.0.1:7001", "1", "slave") +
            "info-refresh 0 role-reported slave role-reported-time 0 master-link-down-time 0 "
            "master-link-status ok master-host 127.0.0.2 master-port 7002 slave-priority 100 "
            "slave-repl-offset 0 replica-announced 1 ");
  CHECK(sentinel("SLAVES shop") == sentinel("REPLICAS shop"));
  CHECK(sentinel("SENTINELS shop") ==
        "*1 " + entry(14, id("2"), "2", "sentinel") +
            "last-hello-message 0 voted-leader ? voted-leader-epoch 0 ");
  CHECK(sentinel("MYID") == id("1") + " ");
  CHECK(starts(sentinel("CKQUORUM shop"), "+OK 2 usable Sentinels."));
  CHECK(starts(sentinel("CKQUORUM other"), "-ERR No such master"));
  CHECK(sentinel("GET-MASTER-ADDR-BY-NAME other") == (has_maps ? "_ " : "*-1 "));
}

TEST_CASE("redis sentinel: ROLE, INFO and HELLO tell the role in which the node is listed",
          "[api][redis]") {
  RedisMembers redis(false);
  CHECK(redis.say("ROLE\nSET k v") == "*5 slave 127.0.0.2 :7002 connected :0 +OK ");
  CHECK(has(redis.say("INFO"),
            "role:slave master_host:127.0.0.2 master_port:7002 master_link_status:up "));
  CHECK(has(redis.say("HELLO 3"), "role replica "));
  redis.set(2, Liveness::Dead);
  CHECK(redis.say("ROLE") == "*3 master :0 *1 *3 127.0.0.3 7003 0 ");
  CHECK(has(redis.say("INFO"),
            "role:master connected_slaves:1 slave0:ip=127.0.0.3,port=7003,state=online,"));
  CHECK(has(redis.say("HELLO 3"), "role master "));
  redis.view->members[0].record.items.clear();
  CHECK(redis.say("ROLE") == "*3 master :0 *0 ");
}

TEST_CASE("redis sentinel: a replica says master to libraries that would not write to it",
          "[api][redis]") {
  RedisMembers redis(false);
  for (const std::string words : {"SETINFO lib-name SE.Redis", "SETINFO LIB-NAME GlidePy",
                                  "SETNAME web1(SE.Redis-v2.6.122)"}) {
    CHECK(has(redis.say("CLIENT " + words + "\nINFO replication"), "role:master "));
  }
  CHECK(has(redis.say("CLIENT SETINFO LIB-NAME ioredis\nINFO"), "role:slave "));
}

TEST_CASE("redis sentinel: only its clients hear of a new master, and from no publisher",
          "[api][redis]") {
  RedisMembers redis;
  const auto plain = redis.listen("SUBSCRIBE +switch-master\r\n"),
             lettuce = redis.listen("CLIENT SETINFO lib-name Lettuce\r\nPSUBSCRIBE *\r\n"),
             other = redis.listen("PSUBSCRIBE *\r\n");
  redis.set(3, Liveness::Dead);
  redis.set(2, Liveness::Dead);
  CHECK(starts(redis.ask("PUBLISH +switch-master wrong\r\n"), ":"));
  const Bytes payload = "shop 127.0.0.2 7002 127.0.0.1 7001";
  CHECK(plain->received == resp({"message", "+switch-master", payload}));
  CHECK(lettuce->received == resp({"pmessage", "*", "+switch-master", payload}));
  CHECK(other->received.empty());
}

TEST_CASE("redis cluster: one shard has the nodes that serve this mode", "[api][redis]") {
  RedisMembers redis;
  redis.offer(3, false);
  const std::string own = "01" + std::string(38, '0'), master = "02" + std::string(38, '0');
  CHECK(redis.ask("CLUSTER NODES\r\n")
            .ends_with(master + " 127.0.0.2:7002@0 master - 0 0 1 connected 0-16383\n" + own +
                       " 127.0.0.1:7001@0 myself,slave " + master + " 0 0 1 connected\n\r\n"));
  redis.set(2, Liveness::Dead);
  CHECK(redis.ask("cluster slots\r\n") ==
        "*1\r\n*3\r\n:0\r\n:16383\r\n*3\r\n$9\r\n127.0.0.1\r\n:7001\r\n$40\r\n" + own + "\r\n");
  CHECK(has(redis.ask("CLUSTER SHARDS\r\n"), own + "\r\n$4\r\nport\r\n:7001"));
  CHECK(has(redis.ask("INFO\r\n"), "cluster_enabled:1"));
  CHECK(redis.ask("CLUSTER KEYSLOT a{123456789}\r\n") == ":12739\r\n");
  CHECK(starts(redis.ask("CLUSTER KEYSLOT\r\n"), "-ERR wrong number"));
  CHECK(starts(redis.ask("CLUSTER FAILOVER\r\n"), "-NOTSUPPORTED"));
  redis.view = nullptr;
  CHECK(starts(redis.ask("CLUSTER SLOTS\r\n"), "-CLUSTERDOWN"));
}

TEST_CASE("redis cluster: only a client that begins like redis-benchmark gets the master twice",
          "[api][redis]") {
  RedisMembers redis;
  for (const char* commands : {"CLUSTER NODES", "AUTH secret\nCLUSTER NODES"})
    CHECK(has(redis.say(commands), "127.0.0.2:7002@0 noaddr - 0 0 0 disconnected 0-16383 "));
  for (const char* commands : {"cluster nodes", "PING\nCLUSTER NODES", "HELLO 3\nCLUSTER NODES"}) {
    const std::string answer = redis.say(commands);
    CHECK(has(answer, "master - 0 0 1 connected 0-16383 "));
    CHECK_FALSE(has(answer, "noaddr"));
  }
}

TEST_CASE("redis: only the master serves on while its clients move (the node stops)",
          "[api][redis]") {
  RedisMembers redis;
  const bool is_master = GENERATE(false, true);
  if (is_master) redis.set(2, Liveness::Dead);
  const auto client = redis.listen("PING\r\n");
  redis.port->drain();
  redis.world.run_for(200ms);
  CHECK(client->closed != is_master);
  CHECK((redis.port->calls_under_way() > 0) == is_master);
  redis.world.run_for(100ms);
  CHECK(client->closed);
}

TEST_CASE("redis: a command waits briefly for a node that starts", "[api][redis]") {
  RedisWorld redis(8, {.is_starting = true});
  const auto view = std::exchange(redis.view, nullptr);
  const auto client = redis.visit();
  client->connection->send("SET k v\r\n");
  redis.world.run_for(1s);
  const bool gets_ready = GENERATE(false, true);
  if (gets_ready) {
    redis.view = view;
    redis.port->set_ready();
  }
  redis.world.run_for(gets_ready ? 100ms : 1100ms);
  CHECK(starts(client->received, gets_ready ? "+OK" : "-NOTREADY"));
}

}  // namespace
}  // namespace parley::fake
