// Publish and subscribe through the Redis ports of three secured nodes, in the virtual world.
#include <sstream>

#include "api/pubsub/broker.h"
#include "api/pubsub/query_codec.h"
#include "tests/unit/api/secured_world.h"

namespace parley::fake {
namespace {

namespace pubsub = api::pubsub;

// The nodes share their view, users and coordinator.
struct Brokers : SecuredWorld {
  struct Host {
    Node* node = nullptr;
    MetricRegistry metrics;
    std::unique_ptr<runtime::Rpc> rpc;
    std::unique_ptr<pubsub::Broker> broker;
    std::unique_ptr<LobbyNetwork> network;
    std::unique_ptr<api::RedisPort> port;
  };

  Brokers() {
    view->redis_compat = true;
    view->keyspaces[1].name = "db1";
    for (Host& host : hosts) {
      membership::NodeRecord& record = view->members.emplace_back().record;
      record.node = node_id(static_cast<std::uint8_t>(view->members.size()));
      record.address = "127.0.1." + std::to_string(view->members.size());
      record.peer_port = 7401;
      host.node = &world.node(record.address);
      runtime::Loop& loop = host.node->loop();
      host.rpc =
          std::move(*runtime::make_rpc(rpc_options, {record.node, 1, {{7}}, "test"}, record.peer(),
                                       loop, host.node->network(), {}, host.metrics));
      const auto own_view = [this, self = record.node] {
        auto own = std::make_shared<membership::View>(*view);
        own->self = self;
        return own;
      };
      host.broker = std::make_unique<pubsub::Broker>(loop, *host.rpc, own_view, host.metrics);
      host.network = std::make_unique<LobbyNetwork>(*host.node);
      const api::KvWorld own{options,        loop,           coordinator,       own_view,
                             kv.waiting_for, &authenticator, kv.editor,         *host.broker,
                             kv.feed,        kv.background,  kv.degraded_reads, kv.time};
      host.port = std::move(*api::open_redis_port({record.address, kRedisPort}, own, admin, 8,
                                                  *host.network, {}, host.metrics));
    }
  }
  std::unique_ptr<Visitor> connect(std::size_t host, const std::string& first = "",
                                   const std::string& user = "admin") {
    auto client =
        fake::visit(world, world.node("127.0.0.9"), {hosts[host].node->address(), kRedisPort});
    REQUIRE_FALSE(has(say(*client, "AUTH " + password(user) + ";" + first), "-"));
    return client;
  }
  // Commands end with a semicolon, and lines of answers with a blank. Lengths are left out.
  std::string say(Visitor& client, std::string commands = "") {
    std::ranges::replace(commands, ';', '\n');
    std::istringstream lines(ask(client, commands.empty() ? "" : commands + "\n"));
    std::string answer;
    for (std::string word; lines >> word;) answer += word[0] == '$' ? "" : word + " ";
    return answer;
  }
  std::unique_ptr<pubsub::Subscriber> idle_subscriber(const Bytes& channel) {
    auto made = hosts[0].broker->subscriptions().subscribe(
        {{}, [](const KeyspaceId&) { return true; }, [] { return Done{}; }}, {[] {}});
    REQUIRE((*made)->add(pubsub::Match::Channel, {&channel, 1}).ok());
    return std::move(*made);
  }
  // Returns how many were refused.
  int flood(const Bytes& channel, int mebibytes) {
    const auto refused = std::make_shared<int>();
    for (int i = 0; i < mebibytes; ++i) {
      hosts[0].broker->publish({channel, Bytes(1_MiB - 1_KiB, 'x')}, world.now() + 2s,
                               [refused](const auto& sent) { *refused += sent ? 0 : 1; });
    }
    return *refused;
  }

  runtime::RpcOptions rpc_options;
  std::array<Host, 3> hosts;
};

TEST_CASE("pubsub: all nodes get a publisher's messages once and in order", "[api][pubsub]") {
  Brokers cluster;
  cluster.world.set_latency(100us, 5ms);
  const std::array listeners{cluster.connect(0, "SUBSCRIBE a"), cluster.connect(1, "SUBSCRIBE a b"),
                             cluster.connect(2, "SELECT 1;SUBSCRIBE a a")};
  std::string commands, counts, messages;
  for (int i = 0; i < 300; ++i) {
    commands += "PUBLISH a " + std::to_string(i) + ";";
    counts += ":3 ";
    messages += "*3 message a " + std::to_string(i) + " ";
  }
  CHECK(cluster.say(*cluster.connect(0), commands) == counts);
  for (const auto& one : listeners) CHECK(cluster.say(*one) == messages);
}

TEST_CASE("pubsub: a message to oneself comes between the reply of EXEC and the next one (RESP3)",
          "[api][pubsub]") {
  Brokers cluster;
  const auto say = [&cluster](const std::string& commands) {
    return cluster.say(*cluster.connect(0, "HELLO 3;SUBSCRIBE a;PSUBSCRIBE p*;SSUBSCRIBE s"),
                       commands);
  };
  CHECK(say("MULTI;PUBLISH a 1;PING;SPUBLISH s 2;EXEC;PING") ==
        "+OK +QUEUED +QUEUED +QUEUED *3 :1 +PONG :1 >3 message a 1 >3 smessage s 2 +PONG ");
  const std::string exec = "MULTI;PUBLISH p 1;EXEC;",
                    heard = "+OK +QUEUED *1 :1 >4 pmessage p* p 1 ";
  CHECK(say(exec + exec + "PING") == heard + heard + "+PONG ");
  CHECK(say(exec + "PUNSUBSCRIBE p*") == heard + ">3 punsubscribe p* :1 ");
  CHECK(say(exec + "RESET") == heard + "+RESET ");
  CHECK(say(exec + "QUIT") == heard + "+OK ");
}

TEST_CASE("pubsub: a subscriber hears on after its own message was refused (RESP3)",
          "[api][pubsub]") {
  Brokers cluster;
  const auto client = cluster.connect(0, "HELLO 3;SUBSCRIBE a");
  CHECK(has(cluster.say(*client, GENERATE("PUBLISH a", "MULTI;PUBLISH a 1;GET;EXEC")), "-ERR"));
  client->received.clear();
  cluster.say(*cluster.connect(1), "PUBLISH a 2");
  CHECK(cluster.say(*client) == ">3 message a 2 ");
}

TEST_CASE("pubsub: another centre gets messages, but is neither awaited nor counted",
          "[pubsub][dc]") {
  Brokers cluster;
  cluster.view->dcs = {{0, "east"}, {1, "west"}};
  cluster.view->members.back().record.ring.dc = 1;
  const auto near = cluster.connect(1, "SUBSCRIBE a"), far = cluster.connect(2, "SUBSCRIBE a");
  CHECK(cluster.say(*cluster.connect(0), "PUBLISH a 1;PUBSUB NUMSUB a") == ":1 *2 a :1 ");
  CHECK(cluster.say(*far) == "*3 message a 1 ");
  cluster.hosts[2].node->pause();
  bool is_done = false;
  cluster.hosts[0].broker->publish({"a", "2"}, cluster.world.now() + 2s,
                                   [&](const auto& sent) { is_done = sent.ok(); });
  CHECK(cluster.world.run_until([&] { return is_done; }, 10ms));
}

TEST_CASE("pubsub: a message that gets no turn in time is dropped (at its node, or at a peer)",
          "[api][pubsub]") {
  Brokers cluster;
  const std::size_t busy = GENERATE(0U, 1U);
  const auto publisher = cluster.connect(0), near = cluster.connect(busy, "SUBSCRIBE a"),
             far = cluster.connect(2, "SUBSCRIBE a");
  cluster.hosts[busy].broker->throttle().spend(80'000_MiB);  // 20 s
  publisher->received.clear();
  publisher->connection->send("PUBLISH a 1\r\n");
  cluster.world.run_for(10s);
  CHECK(publisher->received.starts_with(busy == 0 ? "-OVERLOADED" : ":1"));
  CHECK(cluster.hosts[busy].broker->throttle().waiting() == 0);
  cluster.world.run_for(15s);
  cluster.say(*publisher, "PUBLISH a 2");
  CHECK(cluster.say(*near) == "*3 message a 2 ");
  CHECK(has(cluster.say(*far), "message a 1") == (busy == 1));
}

TEST_CASE("pubsub: a silent peer is waited for once, and counts again later", "[api][pubsub]") {
  Brokers cluster;
  const auto publisher = cluster.connect(0), near = cluster.connect(1, "SUBSCRIBE a"),
             far = cluster.connect(2, "SUBSCRIBE a");
  cluster.hosts[2].node->pause();
  CHECK(cluster.say(*publisher, "PUBLISH a 1").empty());
  CHECK(cluster.say(*near) == "*3 message a 1 ");
  CHECK(cluster.say(*publisher, "PUBLISH a 2") == ":1 :1 ");
  cluster.hosts[2].node->resume();
  CHECK(cluster.say(*far) == "*3 message a 1 *3 message a 2 ");
  CHECK(cluster.say(*publisher, "PUBLISH a 3") == ":2 ");
}

TEST_CASE("pubsub: dead peers are not waited for", "[api][pubsub]") {
  Brokers cluster;
  cluster.view->members[1].liveness = membership::Liveness::Dead;
  cluster.hosts[1].node->pause();
  CHECK(cluster.say(*cluster.connect(0), "PUBLISH a 1") == ":0 ");
}

TEST_CASE("pubsub: a full queue refuses messages, or loses them once its peer is late",
          "[api][pubsub]") {
  Brokers cluster;
  cluster.view->members.pop_back();
  cluster.hosts[1].node->pause();
  CHECK(cluster.flood("a", 67) == 2);
  cluster.world.run_for(300ms);
  CHECK(cluster.flood("a", 3) == 0);
  CHECK(cluster.hosts[0].metrics.total("pubsub_forwards_failed_total") == 3);
}

TEST_CASE("pubsub: parcels that are overtaken, repeated or cut short are dropped",
          "[api][pubsub]") {
  Brokers cluster;
  const auto listener = cluster.idle_subscriber("a");
  const auto parcel = [](Generation generation, std::uint64_t sequence) {
    return pubsub::encode_parcel(
        {generation, sequence, {std::make_shared<pubsub::Message>(pubsub::Message{"a", "b"})}});
  };
  const auto arrives = [&](const Bytes& bytes) {
    const auto call =
        cluster.hosts[1].rpc->call(cluster.view->members[0].record.peer(),
                                   runtime::Verb::PeerPublish, bytes, {}, [](const auto&) {});
    cluster.world.run_for(50ms);
    return !listener->take(1).empty();
  };
  const Bytes whole = parcel(1, 2);
  CHECK(to_hex(whole) ==
        "0100000000000000020000000000000001000000" + std::string(34, '0') + "01000000610100000062");
  for (std::size_t size = 0; size < whole.size(); ++size)
    CHECK_FALSE(arrives(whole.substr(0, size)));
  CHECK(arrives(whole));
  CHECK_FALSE(arrives(whole));
  CHECK_FALSE(arrives(parcel(1, 1)));
  CHECK(arrives(parcel(2, 1)));
}

TEST_CASE("pubsub: the subscriber that is furthest behind is dropped", "[api][pubsub]") {
  Brokers cluster;
  cluster.view->members.resize(1);
  std::map<Bytes, std::unique_ptr<pubsub::Subscriber>> all;
  for (const char* channel : {"a", "b", "c", "d", "e"}) {
    all[channel] = cluster.idle_subscriber(channel);
    cluster.flood(channel, *channel == 'b' ? 30 : 25);
  }
  for (const auto& [channel, one] : all) CHECK(one->failure().has_value() == (channel == "b"));
  cluster.flood("a", 7);
  CHECK(all["a"]->waiting() == 32);
  cluster.flood("a", 1);
  CHECK(all["a"]->failure().has_value());
  CHECK(cluster.hosts[0].metrics.total("pubsub_subscribers") == 3);
}

TEST_CASE("pubsub: a subscription past a limit adds nothing", "[api][pubsub]") {
  Brokers cluster;
  const auto client = cluster.connect(0);
  std::string patterns;
  for (int i = 0; i <= 1024; ++i) patterns += " " + std::to_string(i);
  CHECK(starts(cluster.say(*client, "PSUBSCRIBE" + patterns), "-OVERLOADED"));
  CHECK(starts(cluster.say(*client, "PSUBSCRIBE a " + Bytes(257, 'x')), "-TOOLARGE"));
  CHECK(starts(cluster.say(*client, "SUBSCRIBE a " + Bytes(1025, 'x')), "-TOOLARGE"));
  CHECK(starts(cluster.ask(*client, resp({"PUBLISH", "a", Bytes(1_MiB + 1, 'x')})), "-TOOLARGE"));
  CHECK(cluster.say(*client, "PUBLISH a 1;PUBSUB NUMPAT") == ":0 :0 ");
}

TEST_CASE("pubsub: a user hears and lists only what it may read", "[api][pubsub][rights]") {
  Brokers cluster;
  const auto reader = cluster.connect(1, "PSUBSCRIBE *", "reader"),
             removed = cluster.connect(1, "SELECT 1;SUBSCRIBE a", "removed"),
             publisher = cluster.connect(0);
  CHECK(cluster.say(*publisher, "SELECT 1;PUBLISH a secret;FLUSHALL;SELECT 0;PUBLISH a open") ==
        "+OK :1 +OK +OK :2 ");
  CHECK(cluster.say(*reader) == "*4 pmessage * a open ");
  CHECK(cluster.say(*removed) == "*3 message a secret *3 message a open ");
  const std::string lists = "PUBSUB CHANNELS;PUBSUB NUMSUB a;PUBSUB NUMPAT";
  CHECK(cluster.say(*cluster.connect(1, "", "reader"), lists) == "*0 *2 a :0 :1 ");
  CHECK(cluster.say(*cluster.connect(1, "SELECT 1", "neighbour"), lists) == "*1 a *2 a :1 :0 ");
  cluster.users.remove("removed");
  CHECK(cluster.say(*publisher, "PUBLISH a later") == ":1 ");
  CHECK(cluster.world.run_until([&] { return removed->closed; }, 1s));
  CHECK(removed->received.empty());
  CHECK_FALSE(reader->closed);
}

TEST_CASE("pubsub: counts cover all nodes but silent and dead ones", "[api][pubsub]") {
  Brokers cluster;
  const std::array listeners{cluster.connect(0, "SUBSCRIBE a"),
                             cluster.connect(1, "SUBSCRIBE a b;PSUBSCRIBE x*"),
                             cluster.connect(2, "SELECT 1;SUBSCRIBE a c;PSUBSCRIBE x* y*")};
  const auto client = cluster.connect(0);
  const std::string lists = "PUBSUB NUMSUB a d a;PUBSUB CHANNELS [ac];PUBSUB NUMPAT";
  const std::string of_two = "*6 a :2 d :0 a :2 *1 a :1 ";
  CHECK(cluster.say(*client, lists) == "*6 a :3 d :0 a :3 *2 a c :2 ");
  CHECK(cluster.say(*cluster.connect(0, "", "reader"), lists) == of_two);
  cluster.hosts[2].node->pause();
  CHECK(cluster.say(*client, lists).empty());
  cluster.world.run_for(1s);
  CHECK(cluster.say(*client) == of_two);
  cluster.view->members[2].liveness = membership::Liveness::Dead;
  CHECK(cluster.say(*client, lists) == of_two);
}

TEST_CASE("pubsub: a peer's list that is too long is an error, not left out", "[api][pubsub]") {
  Brokers cluster;
  std::vector<Bytes> words = {"SUBSCRIBE"};
  for (int i = 0; i < 4200; ++i) words.push_back(std::to_string(i) + Bytes(1000, 'x'));
  const auto listener = cluster.connect(1);
  cluster.ask(*listener, resp(words));
  CHECK(starts(cluster.say(*cluster.connect(0), "PUBSUB CHANNELS"), "-TOOLARGE"));
}

TEST_CASE("pubsub: queries and counts keep their bytes, and are refused if cut short",
          "[api][pubsub]") {
  const pubsub::Query query{pubsub::Match::Shard, {"a"}, "*", {KeyspaceId{}}};
  const pubsub::Counts counts{{"a", 7}};
  const Bytes request = pubsub::encode_query(query), answer = pubsub::encode_counts(counts);
  CHECK(to_hex(request) == "02010000002a01000000" + std::string(32, '0') + "010000000100000061");
  CHECK(to_hex(answer) == "01000000010000006107000000");
  CHECK((*pubsub::decode_query(request + "later") == query));
  CHECK((*pubsub::decode_counts(answer + "later") == counts));
  for (std::size_t size = 0; size < request.size(); ++size) {
    CHECK_FALSE(pubsub::decode_query(request.substr(0, size)).ok());
    CHECK(pubsub::decode_counts(answer.substr(0, size)).ok() == (size >= answer.size()));
  }
}

TEST_CASE("pubsub: shard channels are apart from others", "[api][pubsub]") {
  Brokers cluster;
  const auto publisher = cluster.connect(0), sharded = cluster.connect(1, "SSUBSCRIBE a"),
             plain = cluster.connect(2, "SUBSCRIBE a b;PSUBSCRIBE *");
  CHECK(cluster.say(*publisher, "SPUBLISH a 1;PUBLISH a 2;MULTI;SPUBLISH a 3;EXEC") ==
        ":1 :2 +OK +QUEUED *1 :1 ");
  CHECK(cluster.say(*sharded) == "*3 smessage a 1 *3 smessage a 3 ");
  CHECK(cluster.say(*plain) == "*3 message a 2 *4 pmessage * a 2 ");
  CHECK(cluster.say(*publisher, "PUBSUB SHARDCHANNELS;PUBSUB SHARDNUMSUB a b") ==
        "*1 a *4 a :1 b :0 ");
  CHECK(cluster.say(*plain, "SSUBSCRIBE c;SUNSUBSCRIBE;UNSUBSCRIBE b") ==
        "*3 ssubscribe c :1 *3 sunsubscribe c :0 *3 unsubscribe b :2 ");
}

TEST_CASE("pubsub: a user of another database may listen to a sentinel, and hears no more by that",
          "[api][pubsub][rights]") {
  Brokers cluster;
  const auto client = cluster.connect(1, "", "neighbour");
  CHECK(starts(cluster.say(*client, "SUBSCRIBE a"), "-NOPERM"));
  CHECK(has(cluster.say(*client, "SUBSCRIBE +switch-master a"), "subscribe a :2"));
  CHECK(cluster.say(*cluster.connect(0), "PUBLISH a secret") == ":0 ");
}

TEST_CASE("pubsub: a message follows the writes before it, and in MULTI only their success",
          "[api][pubsub]") {
  const std::string commands = GENERATE("INCR k;PUBLISH a 1", "MULTI;PUBLISH a 1;SET k 1;EXEC",
                                        "MULTI;PUBLISH a 1;MSET k 1 l 1;EXEC");
  const auto outcome = GENERATE(replication::Outcome::Ok, replication::Outcome::Unknown);
  Brokers cluster;
  std::function<void()> finish;
  cluster.coordinator.store.on_apply = [&](const auto& request, const auto& done) {
    auto reply = cluster.coordinator.store.run(request);
    reply.outcome = outcome;
    finish = [done, reply] { done(reply); };
  };
  cluster.coordinator.store.on_batch = [&](const auto&, const auto& done) {
    replication::BatchReply reply;
    reply.outcome = outcome;
    finish = [done, reply] { done(reply); };
  };
  const auto listener = cluster.connect(1, "SUBSCRIBE a"),
             publisher = cluster.connect(0, commands + ";PUBLISH a 2");
  CHECK(cluster.say(*listener).empty());
  finish();
  const bool is_dropped = outcome != replication::Outcome::Ok && starts(commands, "MULTI");
  CHECK(cluster.say(*listener) ==
        (is_dropped ? "*3 message a 2 " : "*3 message a 1 *3 message a 2 "));
  CHECK(has(cluster.say(*publisher), "nothing was published") == is_dropped);
}

TEST_CASE("pubsub: the messages of a long transaction may still wait for their turn",
          "[api][pubsub]") {
  Brokers cluster;
  std::function<void()> finish;
  cluster.coordinator.store.on_batch = [&](const auto&, const auto& done) {
    replication::BatchReply reply;
    reply.outcome = replication::Outcome::Ok;
    finish = [done, reply] { done(reply); };
  };
  const auto listener = cluster.connect(1, "SUBSCRIBE a"),
             publisher = cluster.connect(0, "MULTI;PUBLISH a 1;MSET k 1 l 1;EXEC");
  cluster.world.run_for(5s);
  cluster.hosts[0].broker->throttle().spend(40_MiB);  // 10 ms
  finish();
  CHECK(cluster.say(*listener) == "*3 message a 1 ");
}

}  // namespace
}  // namespace parley::fake
