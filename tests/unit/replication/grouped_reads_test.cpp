// Gets that begin in one turn, on virtual time: what they ask, and what they answer.
#include "membership/layout/layout.h"
#include "replication/replica/confirm_codec.h"
#include "replication/request_log/request_log.h"
#include "replication/version/serial_record.h"
#include "storage/forwarding_store.h"
#include "tests/unit/replication/test_cluster.h"

namespace parley::replication::grouped_reads_test {

using runtime::Verb;
using Texts = std::vector<std::string>;

struct UncachedStore final : storage::ForwardingStore {
  using ForwardingStore::ForwardingStore;
  const storage::Found* known(const storage::RecordKey&) override { return nullptr; }
  std::uint64_t known_digest(const storage::RecordKey&) override { return 0; }
};

// The owners of "k" are `a`, `b` and `c`. Gets go to `a`, which asks `b` first.
struct Grouped : test::Cluster {
  Grouped() {
    for (int i = 0; keys.size() < 4; ++i) {
      const std::string key = "key" + std::to_string(i);
      if (owners(key) == owners("k")) keys.push_back(key);
    }
    for (const std::string& key : keys) REQUIRE(put(a, key, "old", "all").outcome == Outcome::Ok);
  }

  ReadRequest wanting(const std::string& key, const std::string& level = "quorum") const {
    return {keyspace(), key, *parse_level(level), world.now() + 2s};
  }
  // The first get of a turn goes alone, so one of a key that nobody writes comes before these.
  void begin(std::vector<ReadRequest> requests) {
    nodes[a].rpc->calls.clear();
    begun = world.now();
    replies.assign(requests.size(), std::nullopt);
    coordinator(a).read(wanting(keys[3]), [](const ReadReply&) {});
    for (std::size_t i = 0; i < requests.size(); ++i) {
      coordinator(a).read(std::move(requests[i]), [this, i](ReadReply reply) {
        CHECK_FALSE(replies[i].has_value());
        replies[i] = std::move(reply);
      });
    }
  }
  // For each get, its values joined by "|", or the code of its error.
  Texts finish() {
    REQUIRE(world.run_until(
        [&] {
          return std::ranges::all_of(replies, [](const auto& one) { return one.has_value(); });
        },
        3s));
    took = world.now() - begun;
    Texts texts;
    for (const auto& reply : replies) {
      std::string text = reply->error ? to_text(reply->error->code) : "";
      for (const ReadValue& one : reply->values) text += (text.empty() ? "" : "|") + one.value;
      texts.push_back(text);
    }
    return texts;
  }
  Texts read(const Texts& names) {
    std::vector<ReadRequest> requests;
    for (const std::string& key : names) requests.push_back(wanting(key));
    begin(std::move(requests));
    return finish();
  }
  std::string read_one(ReadRequest request) {
    begin({std::move(request)});
    return finish()[0];
  }
  int calls(Verb verb) { return nodes[a].rpc->calls[verb]; }
  std::size_t metric(const std::string& name) const {
    const std::string text = nodes[a].metrics->render(), line = "\nparley_" + name + " ";
    return std::stoul(text.substr(text.find(line) + line.size()));
  }

  // Only these nodes get the write, which replaces what the first of them has.
  Bytes put_at(const std::vector<std::size_t>& some, const std::string& key, const Bytes& value) {
    const Bytes context = get(some[0], key, "one").context;
    for (std::size_t i = 0; i < nodes.size(); ++i) {
      if (std::ranges::count(some, i) == 0) dead.insert(i);
    }
    publish();
    const WriteReply reply = put(some[0], key, value, std::to_string(some.size()),
                                 context.empty() ? std::nullopt : std::optional(context));
    REQUIRE(reply.outcome == Outcome::Ok);
    dead.clear();
    publish();
    return reply.context;
  }
  void delay_reads(std::size_t node, Duration by) {
    for (const Verb verb : {Verb::ReadCopy, Verb::ConfirmCopies}) delay(node, verb, by);
  }
  void refuse_reads(std::size_t node, std::optional<ErrorCode> code) {
    for (const Verb verb : {Verb::ReadCopy, Verb::ConfirmCopies}) refuse(node, verb, code);
  }

  const std::size_t a = owners("k")[0], b = owners("k")[1], c = owners("k")[2];
  Texts keys;  // They have the owners of "k", and the value "old".
  std::vector<std::optional<ReadReply>> replies;
  Instant begun;
  Duration took{};
};

TEST_CASE("grouped reads: one call serves them, and each answers as it would alone",
          "[replication][cluster]") {
  Grouped g;
  REQUIRE(g.put(g.b, g.keys[1], "sibling", "all").outcome == Outcome::Ok);
  WriteRequest removal = g.request(g.keys[2], "", "all");
  removal.value.reset();
  removal.context = g.get(g.a, g.keys[2], "all").context;
  REQUIRE(g.write(g.a, removal).outcome == Outcome::Ok);

  const Texts names{g.keys[0], g.keys[1], g.keys[2], "k"};
  const Texts texts = g.read(names);
  CHECK(g.calls(Verb::ConfirmCopies) == 1);
  CHECK(g.calls(Verb::ReadCopy) == 1);
  CHECK(g.metric("grouped_reads_total") == 4);
  CHECK(g.coordinator(g.a).in_flight() == 0);
  CHECK(texts[0] == "old");
  CHECK(g.replies[1]->values.size() == 2);
  const auto all_of = [](const ReadReply& reply) {
    Texts values;
    for (const ReadValue& one : reply.values) values.push_back(one.value + " " + one.version);
    return std::tuple(reply.outcome, reply.found, values, reply.context, reply.level,
                      reply.required, reply.asked, reply.answered, reply.agreed);
  };
  for (std::size_t i = 0; i < names.size(); ++i)
    CHECK(all_of(*g.replies[i]) == all_of(g.get(g.a, names[i], "quorum")));
  CHECK(g.calls(Verb::ConfirmCopies) == 1);
}

TEST_CASE("grouped reads: a call has a limited number of keys and bytes",
          "[replication][cluster]") {
  Grouped g;
  CHECK(g.read(Texts(300, g.keys[0])) == Texts(300, "old"));
  CHECK(g.calls(Verb::ConfirmCopies) == 3);
  std::string long_key(4_KiB, 'a');
  for (int i = 0; g.owners(long_key) != g.owners("k"); ++i)
    long_key.replace(0, std::to_string(i).size(), std::to_string(i));
  g.read(Texts(9, long_key));
  CHECK(g.calls(Verb::ConfirmCopies) == 3);
  CHECK(g.metric("grouped_read_misses_total") == 0);
}

TEST_CASE("grouped reads: a copy that differs is merged and repaired", "[replication][cluster]") {
  Grouped g;
  g.put_at({g.b, g.c}, g.keys[1], "theirs");
  g.put_at({g.a}, g.keys[2], "own");
  g.put_at({g.b, g.c}, "k", "new");
  if (GENERATE(false, true)) {  // The gets have gone on alone when their answer comes.
    g.delay_reads(g.b, 100ms);
    g.refuse_reads(g.c, std::nullopt);
  }
  CHECK(g.read({g.keys[0], g.keys[1], g.keys[2], "k"}) == Texts{"old", "theirs", "own", "new"});
  CHECK(g.metric("grouped_read_misses_total") == 3);
  for (const std::string& key : Texts{g.keys[1], g.keys[2], "k"})
    CHECK(g.record(g.a, key).value == g.record(g.b, key).value);
}

TEST_CASE("grouped reads: a replica confirms only what it knows", "[replication][cluster]") {
  Grouped g;
  g.put_at({g.b, g.c}, "k", "new");
  SECTION("its record is damaged") { g.damage(g.b, "k"); }
  SECTION("its record has failed its checksum") {
    struct DamagedStore final : storage::ForwardingStore {
      using ForwardingStore::ForwardingStore;
      const storage::Found* known(const storage::RecordKey&) override { return &damaged; }
      const storage::Found damaged{storage::Condition::Damaged, {}, 0};
    };
    g.nodes[g.b].store->put_behind<DamagedStore>();
    g.restart_all();
  }
  SECTION("it would have to read its disk") {
    g.nodes[g.b].store->put_behind<UncachedStore>();
    g.restart_all();
  }
  CHECK(g.read({"k"}) == Texts{"new"});
  CHECK(g.metric("grouped_read_misses_total") == 1);
}

TEST_CASE("grouped reads: a replica with another ring confirms nothing", "[replication][cluster]") {
  Grouped g;
  g.publish_to(g.b, g.ring_without(g.b));
  g.refuse_reads(g.c, ErrorCode::Overloaded);
  CHECK(g.read({"k"}) == Texts{"unavailable"});
  CHECK(g.calls(Verb::ConfirmCopies) == 1);
}

TEST_CASE("grouped reads: each keyspace has its own question", "[replication][cluster]") {
  Grouped g;
  g.put_at({g.b, g.c}, "k", "new");
  g.base.keyspaces.push_back({.id = {{9}}, .name = "other", .number = 2});
  g.publish();
  ReadRequest elsewhere = g.wanting("k");
  elsewhere.keyspace = g.base.keyspaces[1].id;
  g.begin({elsewhere, g.wanting("k")});
  CHECK(g.finish() == Texts{"", "new"});
  CHECK(g.calls(Verb::ConfirmCopies) == 2);
}

TEST_CASE("grouped reads: a value that has expired is not shown", "[replication][cluster]") {
  Grouped g;
  WriteRequest request = g.request("k", "brief", "all");
  request.expiry = Expiry::after(200ms);
  REQUIRE(g.write(g.a, request).outcome == Outcome::Ok);
  CHECK(g.read({"k"}) == Texts{"brief"});
  g.world.run_for(250ms);
  CHECK(g.read({"k"}) == Texts{""});
}

TEST_CASE("grouped reads: a proposal that may still lose is left to its leader",
          "[replication][cluster]") {
  Grouped g;
  SerialRecord record;
  record.proposal.id = {{g.nodes[g.c].host->loop().wall(), 1}, 1};
  record.proposal.set = *VersionSet::decode(g.record(g.a, g.keys[0]).value);
  record.promise = {record.proposal.id.ballot.time, 2};
  for (const std::size_t owner : {g.a, g.b}) g.hold(owner, "k", record.encode());
  g.read({"k"});
  CHECK(g.replies[0]->is_serial);
  CHECK(g.calls(Verb::ConfirmCopies) == 0);
}

TEST_CASE("grouped reads: two copies are not enough for every get", "[replication][cluster]") {
  Grouped g;
  const Bytes token = g.put_at({g.c}, "k", "new");
  ReadRequest request = g.wanting("k");
  SECTION("in a session") { request.at_least = std::make_shared<AtLeast>(AtLeast{{token}}); }
  SECTION("before a write") { request.scope = ReadScope::AllLive; }
  SECTION("at all") { request.level = *parse_level("all"); }
  SECTION("with five replicas") {
    g.base.keyspaces[0].replication_factor = 5;
    g.publish();
  }
  CHECK(g.read_one(request) == "new");
}

TEST_CASE("grouped reads: these go alone", "[replication][cluster]") {
  Grouped g;
  ReadRequest request = g.wanting(g.keys[0]);
  std::string expected = "old";
  SECTION("a trace") { request.trace = true; }
  SECTION("less time than a hedge") { request.deadline = g.world.now() + 20ms; }
  SECTION("a value that counts for the memory") {
    expected.assign(3_KiB, 'v');
    g.put_at({g.a, g.b, g.c}, g.keys[0], expected);
  }
  SECTION("an own copy that is damaged") { g.damage(g.a, g.keys[0]); }
  SECTION("a key that is too long") {
    request.key.assign(5_KiB, 'k');
    expected = to_text(ErrorCode::TooLarge);
  }
  CHECK(g.read_one(request) == expected);
  CHECK(g.calls(Verb::ConfirmCopies) == 0);
}

TEST_CASE("grouped reads: the next owner is asked for one that fails", "[replication][cluster]") {
  Grouped g;
  g.put_at({g.b, g.c}, "k", "new");
  Duration earliest{};
  SECTION("it is overloaded") { g.refuse_reads(g.b, ErrorCode::Overloaded); }
  SECTION("it is gone") { g.kill(g.b); }
  SECTION("it is silent") {
    g.refuse_reads(g.b, std::nullopt);
    earliest = g.options.read_hedge();
  }
  CHECK(g.read({g.keys[0], "k"}) == Texts{"old", "new"});
  CHECK(g.took >= earliest);
  CHECK(g.took < earliest + 10ms);
  CHECK(g.replies[0]->asked == 3);
  CHECK(g.calls(Verb::ReadCopy) == 4);  // The first get asks twice, and the others once.
}

TEST_CASE("grouped reads: they ask alone if the owner does not take the call",
          "[replication][cluster]") {
  Grouped g;
  g.put_at({g.b, g.c}, "k", "new");
  g.refuse_reads(g.c, std::nullopt);
  SECTION("it does not know the verb") {
    g.nodes[g.b].rpc->serve(Verb::ConfirmCopies, runtime::Admission::Members, nullptr);
  }
  SECTION("it answers for too few keys") {
    g.nodes[g.b].rpc->serve(Verb::ConfirmCopies, runtime::Admission::Members,
                            [](const runtime::RpcRequest&, const runtime::Responder& respond) {
                              respond(encode_confirm_reply({{true}}));
                            });
  }
  CHECK(g.read({"k", g.keys[0]}) == Texts{"new", "old"});
  CHECK(g.took < 10ms);
}

TEST_CASE("grouped reads: a late answer still counts, and the log names its owner",
          "[replication][cluster]") {
  Grouped g;
  const Duration late = GENERATE(20ms, 1500ms);
  g.delay_reads(g.b, late);
  g.refuse_reads(g.c, ErrorCode::Overloaded);
  REQUIRE(g.options.slow_request.set(15ms).ok());
  CHECK(g.read({g.keys[0]}) == Texts{"old"});
  CHECK(g.took < late + 10ms);
  const auto& slow = g.coordinator(g.a).request_log()->slow();
  REQUIRE(slow.size() == 2);
  CHECK(slow[0].key == g.keys[0]);
  CHECK(slow[0].waited_for.size() == 1);
  CHECK(slow[0].waited_for == slow[1].waited_for);
}

TEST_CASE("grouped reads: each keeps its own deadline", "[replication][cluster]") {
  Grouped g;
  for (const std::size_t owner : {g.b, g.c}) g.delay_reads(owner, 500ms);
  ReadRequest hurried = g.wanting(g.keys[0]);
  hurried.deadline = g.world.now() + 100ms;
  g.begin({hurried, g.wanting(g.keys[1])});
  g.world.run_for(101ms);
  CHECK(g.replies[0].has_value());
  CHECK(g.finish() == Texts{"unavailable", "old"});
  CHECK(g.took < 510ms);
}

TEST_CASE("grouped reads: many are not hedged while all owners answer late",
          "[replication][cluster]") {
  Grouped g;
  for (const std::size_t owner : {g.b, g.c}) g.delay_reads(owner, 100ms);
  const auto hedges = [&g](std::size_t gets) {
    CHECK(g.read(Texts(gets, g.keys[0])) == Texts(gets, "old"));
    g.world.run_for(40ms);
    return g.calls(Verb::ReadCopy) - 1;
  };
  CHECK(hedges(300) == 301);  // Nobody knows it yet.
  CHECK(hedges(300) == 0);
  CHECK(hedges(10) == 11);
}

TEST_CASE("grouped reads: their late answers make an owner lag", "[replication][cluster]") {
  Grouped g;
  g.delay_reads(g.b, 200ms);
  // The first gets alone would be too few for that.
  for (int i = 0; i < 3; ++i) {
    g.read(Texts(16, g.keys[0]));
    CHECK(g.took >= g.options.read_hedge());
    g.world.run_for(200ms);
  }
  g.read(Texts(16, g.keys[0]));
  CHECK(g.took < 10ms);
  CHECK(g.calls(Verb::ConfirmCopies) == 1);
}

TEST_CASE("grouped reads: an owner lags on if it knows nothing without its disk",
          "[replication][cluster]") {
  Grouped g;
  g.nodes[g.b].store->put_behind<UncachedStore>();
  g.restart_all();
  g.delay(g.b, Verb::ReadCopy, 200ms);
  for (int i = 0; i < 30; ++i) {
    g.get(g.a, g.keys[3], "quorum");
    g.world.run_for(20ms);
  }
  g.world.run_for(3s);
  // The get that asks `b` again, to see whether it has recovered, is a grouped one.
  std::string elsewhere = "x";
  while (std::ranges::count(g.owners(elsewhere), g.b) > 0) elsewhere += 'x';
  g.coordinator(g.a).read(g.wanting(elsewhere), [](const ReadReply&) {});
  g.read({g.keys[0]});
  REQUIRE(g.metric("grouped_read_misses_total") == 1);
  const Instant begun = g.world.now();
  g.get(g.a, g.keys[0], "quorum");
  CHECK(g.world.now() - begun < 10ms);
}

TEST_CASE("grouped reads: they count for admission, but only once", "[replication][cluster]") {
  Grouped g;
  REQUIRE(g.options.max_in_flight.set(16).ok());
  g.put_at({g.b, g.c}, "k", "new");
  g.begin(std::vector(20, g.wanting("k")));
  CHECK(g.coordinator(g.a).in_flight() == 16);
  // The node is full when the missed gets go on alone.
  REQUIRE(g.options.max_in_flight.set(2).ok());
  Texts expected(15, "new");
  expected.resize(20, to_text(ErrorCode::Overloaded));
  CHECK(g.finish() == expected);
  CHECK(g.coordinator(g.a).in_flight() == 0);
}

TEST_CASE("grouped reads: grouping pauses while many are missed", "[replication][cluster]") {
  Grouped g;
  g.nodes[g.b].store->put_behind<UncachedStore>();
  g.restart_all();
  const auto groups = [&g] {
    CHECK(g.read(Texts(100, g.keys[0])) == Texts(100, "old"));
    return g.calls(Verb::ConfirmCopies);
  };
  CHECK(groups() == 1);
  CHECK(groups() == 0);
  g.world.run_for(1s);
  CHECK(groups() == 1);
}

TEST_CASE("grouped reads: a purge waits for them and fences them off", "[replication][cluster]") {
  Grouped g;
  g.delay(g.b, Verb::ConfirmCopies, 20ms);
  runtime::Fence& fence = g.nodes[g.a].rpc->fence();
  g.begin({g.wanting(g.keys[0])});
  fence.renew_token();
  g.world.run_for(10ms);
  CHECK(fence.has_earlier_work());
  g.finish();
  CHECK_FALSE(fence.has_earlier_work());

  for (const std::size_t owner : {g.b, g.c}) g.nodes[owner].rpc->fence().set({2, 2});
  CHECK(g.read({g.keys[0]}) == Texts{"unavailable"});
}

TEST_CASE("grouped reads: the node may be destroyed by a reply, or while they wait",
          "[replication][cluster]") {
  Grouped g;
  const Duration late = GENERATE(0ms, 100ms);
  const Duration lives = GENERATE(0ms, 10ms, 50ms, 1000ms);
  g.delay(g.b, Verb::ConfirmCopies, late);
  g.refuse_reads(g.c, std::nullopt);
  int answered = 0;
  g.begin({});
  for (int i = 0; i < 5; ++i) {
    g.coordinator(g.a).read(g.wanting(g.keys[0]), [&](const ReadReply&) {
      ++answered;
      g.nodes[g.a].replication.reset();
    });
  }
  if (lives > 0ms) g.world.run_for(lives);
  g.kill(g.a);
  g.world.run_for(3s);
  CHECK(answered == (lives > late ? 1 : 0));
}

}  // namespace parley::replication::grouped_reads_test
