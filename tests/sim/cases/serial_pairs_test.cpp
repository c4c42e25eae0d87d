// Serial keys on whole nodes, where they meet plain writes, batches, purges, watches and clocks.
#include "tests/sim/cases/one_key.h"
#include "tests/sim/serial/replace_put.h"

namespace parley::sim {
namespace {

using client::Outcome;
using membership::ConflictRule;
using runtime::Verb;
using Request = DirectedCluster::Request;

class MeetingKey : public OneKey {
 public:
  explicit MeetingKey(ConflictRule rule, bool purges = false, std::string_view members = "ABC")
      : OneKey(members, 3, rule, purges) {}

  void skew(char name, Duration by) { cluster[name].host().loop().set_wall_skew(by); }
  bool runs(const std::vector<Command>& commands, char at = 'A') {
    const auto result = cluster.door(at).apply(key, commands);
    REQUIRE(result.is_decided);
    return !result.error;
  }
  std::string values() {
    const auto result = cluster.door('A').read(key, "quorum");
    REQUIRE(result.outcome == Outcome::Ok);
    std::string all;
    for (const client::Value& one : result.values) all += (all.empty() ? "" : ",") + one.value;
    return all;
  }
  double total(const char* metric) { return cluster['A'].metrics().total(metric).value_or(0); }
  void purge() {
    const auto now = static_cast<double>(cluster['A'].wall().millis) / 1000;
    cluster.pass(2s);
    REQUIRE(cluster.write('A', "garbage", "all", std::nullopt));
    for (int i = 0; total("purge_horizon_timestamp_seconds") <= now; ++i) {
      REQUIRE(i < 100);
      cluster.pass(1s);
    }
    cluster.pass(5s);
  }

  // C gets no copies and cannot ask a leader, so it leads its own requests after a timeout.
  void leave_c_unaware() {
    connect("ABC");
    lose_also([](const Request& request) {
      return request.verb == Verb::Lead || (request.to == 'C' && request.verb == Verb::StoreCopy);
    });
  }
  // For a write that goes on while the test does something else.
  client::Then<client::WriteResult> keep_result() {
    return [kept = results_](const auto& result) { kept->push_back(result); };
  }
  client::WriteResult result() {
    REQUIRE(cluster.comes_true([this] { return !results_->empty(); }));
    UNSCOPED_INFO(results_->front().error.value_or(Error{}).message);
    return results_->front();
  }
  bool is_waiting() const { return results_->empty(); }

 private:
  std::shared_ptr<std::vector<client::WriteResult>> results_ =
      std::make_shared<std::vector<client::WriteResult>>();
};

TEST_CASE("serial key: a write from a slow clock is ordered (its owner has missed the key)") {
  const auto value = GENERATE(std::optional<Bytes>("100"), std::optional<Bytes>());
  const bool is_read_first = GENERATE(false, true);
  CAPTURE(value.has_value(), is_read_first);
  MeetingKey one(ConflictRule::LastWriterWins);
  one.skew('C', -3s);
  one.leave_c_unaware();
  REQUIRE(one.cluster.write('A', one.key, "serial", "1"));
  client::WriteOptions options;
  options.op = one.cluster.door('C').mint_op();
  const WallTime expires{one.cluster['A'].wall().millis + 60'000};
  if (value) options.expiry = Expiry::at(expires);
  one.cluster.door('C').core().run(
      client::write_call({one.key, value, Bytes()}, options, 5s, one.keep_result()));
  one.cluster.pass(50ms);
  if (is_read_first) REQUIRE(one.add('A', 1) == "2");
  REQUIRE(one.is_waiting());
  const auto result = one.result();
  REQUIRE(result.outcome == Outcome::Ok);
  REQUIRE(one.values() == value.value_or(""));
  for (const client::Value& shown : one.cluster.door('A').read(one.key, "serial").values) {
    CHECK(shown.version == result.version);
    CHECK(shown.expires == expires);
  }
  CHECK(one.add('A', 1) == (value ? "101" : "1"));
}

TEST_CASE("serial key: an attempt that has lost by its stamp does not stand for its write") {
  MeetingKey one(ConflictRule::LastWriterWins, false, "ABCD");
  one.skew('C', -3s);
  one.connect("AB");
  REQUIRE(one.cluster.write('A', one.key, "serial", "1"));
  one.connect("ABCD");
  one.lose_also([forwards = 0](const Request& request) mutable {
    return request.verb == Verb::CoordinatePut && (++forwards == 1 || request.to != 'C');
  });
  one.cluster.door('D').core().run(
      client::write_call({one.key, "100", Bytes()}, {}, 5s, one.keep_result()));
  REQUIRE(one.result().outcome == Outcome::Ok);
  CHECK(one.values() == "100");
}

TEST_CASE("serial key: a put that has taken effect is not written again") {
  MeetingKey one(ConflictRule::LastWriterWins);
  one.leave_c_unaware();
  REQUIRE(one.cluster.write('A', one.key, "serial", "1"));
  one.cluster.pass(10ms);
  one.cluster.door('C').core().run(
      client::write_call({one.key, "100", Bytes()}, {}, 5s, one.keep_result()));
  one.cluster.pass(50ms);
  REQUIRE(one.add('A', 1) == "101");
  REQUIRE(one.is_waiting());
  REQUIRE(one.result().outcome == Outcome::Ok);
  CHECK(one.values() == "101");
}

// The put's read finds no key, and C's copies are held back until the network heals.
void race_first_condition(MeetingKey& one) {
  one.leave_c_unaware();
  one.lose_also([&one](const Request& request) {
    if (request.from != 'C' || request.verb != Verb::StoreCopy) return false;
    one.cluster.world().cut_one_way(DirectedCluster::address('C'),
                                    DirectedCluster::address(request.to));
    return false;
  });
  replace_put(one.cluster.world().node(Door::kAddress), DirectedCluster::address('C'), one.key,
              "100", 5s, one.keep_result());
  one.cluster.pass(20ms);
  REQUIRE(one.runs({{"IFABSENT"}, {"PUT", "1"}}));
}

TEST_CASE("serial key: a put that replaces all does so in one step (it races with a condition)") {
  MeetingKey one(ConflictRule::Siblings);
  race_first_condition(one);
  one.leave_c_unaware();
  one.cluster.world().heal_all();
  std::set<std::string> shown;
  for (; one.is_waiting(); one.cluster.pass(50ms)) shown.insert(one.values());
  REQUIRE(one.result().outcome == Outcome::Ok);
  shown.erase("1");
  CHECK(shown == std::set<std::string>{"100"});
  CHECK(one.cluster.door('A').read(one.key, "serial").values.at(0).version == one.result().version);
  one.cluster.pass(5s);
}

TEST_CASE("serial key: a put that was given up long ago replaces only what it has read") {
  MeetingKey one(ConflictRule::Siblings);
  race_first_condition(one);
  REQUIRE(one.result().outcome == Outcome::Unknown);
  one.cluster.pass(40s);
  one.cluster.heal();
  one.cluster.pass(30s);
  CHECK(one.values() == "100,1");
}

TEST_CASE("serial key: a fence outlives its value, purges and its owners, until it is removed") {
  const std::string fate = GENERATE("never written", "deleted", "expired");
  CAPTURE(fate);
  MeetingKey one(fate == "deleted" ? ConflictRule::Siblings : ConflictRule::LastWriterWins, true);
  REQUIRE(one.runs({{"FENCE", "10"}}));
  if (fate != "never written") REQUIRE(one.runs({{"SET", "1", "PX", "500"}}));
  if (fate == "deleted") REQUIRE(one.cluster.write('B', one.key, "quorum", std::nullopt));
  one.cluster.pass(1s);
  one.purge();
  REQUIRE_FALSE(one.runs({{"FENCE", "9"}, {"PUT", "stale"}}));
  if (fate == "never written") {
    one.cluster.alter_factor('A', 1);
    REQUIRE(one.cluster.settles("ABC"));
    one.purge();
    bool has_left = false;
    one.cluster['A'].leave([&] { has_left = true; });
    REQUIRE(one.cluster.comes_true([&] { return has_left; }));
    REQUIRE(one.cluster.settles("BC"));
    CHECK_FALSE(one.runs({{"FENCE", "9"}}, 'B'));
    return;
  }
  REQUIRE_FALSE(one.runs({{"UNFENCE", "9"}}));
  REQUIRE(one.runs({{"UNFENCE", "10"}}));
  one.purge();
  CHECK_FALSE(one.cluster.door('A').inspect(one.key)->replicas.at(0).is_serial);
}

TEST_CASE("serial key: a watch hears each change, and no read, fence or failed condition") {
  MeetingKey one(GENERATE(ConflictRule::Siblings, ConflictRule::LastWriterWins));
  std::string position = "now";
  const auto heard = [&] {
    const auto page = one.cluster.door('B').follow(position);
    REQUIRE(page.ok());
    position = page->position;
    if (page->events.empty()) return std::string("nothing");
    const auto& values = page->events.back().values;
    if (values.empty()) return std::string("gone");
    return values[0].value + (values[0].expires.millis != 0 ? " expires" : "");
  };
  REQUIRE(heard() == "nothing");
  REQUIRE(one.add('A', 1) == "1");
  CHECK(heard() == "1");
  REQUIRE(one.runs({{"FENCE", "1"}, {"GET"}}));
  REQUIRE_FALSE(one.runs({{"IFABSENT"}, {"PUT", "2"}}));
  CHECK(heard() == "nothing");
  REQUIRE(one.runs({{"EXPIRE", "20"}}));
  CHECK(heard() == "1 expires");
  one.cluster.pass(20s + one.cluster['A'].config().replication.expiry_grace() + 10s);
  CHECK(heard() == "gone");
  REQUIRE(one.add('A', 3) == "3");
  CHECK(heard() == "3");
  REQUIRE(one.runs({{"GETDEL"}}));
  CHECK(heard() == "gone");
}

TEST_CASE("serial key: a leader with a wrong clock ends no lease early or late") {
  MeetingKey one(ConflictRule::LastWriterWins);
  REQUIRE(one.runs({{"LOCK", "first", "30000"}}));
  one.skew('A', GENERATE(Duration(1h), Duration(-1h)));
  one.cluster.pass(10s);
  CHECK_FALSE(one.runs({{"LOCK", "second", "30000"}}));
  one.cluster.pass(25s);
  CHECK(one.runs({{"LOCK", "second", "30000"}}));
}

TEST_CASE("serial key: it takes writes after all clocks were ahead and have been set back") {
  MeetingKey one(GENERATE(ConflictRule::Siblings, ConflictRule::LastWriterWins));
  const auto set_clocks = [&](Duration skew) {
    for (const char name : {'A', 'B', 'C'}) one.skew(name, skew);
    one.cluster.pass(10s);
  };
  set_clocks(1h);
  REQUIRE(one.add('B', 1) == "1");  // by which B's client learns the time
  one.connect("ABC");
  one.lose_forwards();  // so B applies the next increment as a retry
  REQUIRE(one.add('B', 1) == "2");
  one.cluster.heal();
  one.cluster.pass(20s);
  REQUIRE(one.add('A', 0) == "2");
  one.cluster.pass(3s);
  for (int i = 0; i < 20; ++i) REQUIRE(one.add('A', 0) == "2");

  set_clocks(0s);
  const char at = GENERATE('A', 'B');
  CHECK(one.add(at, 1) == "3");
  CHECK(one.cluster.write(at, one.key, "quorum", std::nullopt));
  CHECK(one.cluster.write(at, one.key, "quorum", "10"));
}

TEST_CASE("serial key: the next owner leads (the first is far away, and cannot tell the time)") {
  MeetingKey one(ConflictRule::Siblings);
  REQUIRE(one.add('A', 1) == "1");
  fake::World& world = one.cluster.world();
  const auto address = DirectedCluster::address;
  world.cut(address('A'), address('C'));
  world.rules(address('A'), address('B')) = world.rules(address('B'), address('A')) = {50ms, 50ms};
  one.skew('A', 1h);
  one.cluster.pass(15s);
  CHECK(one.add('B', 1) == "2");
}

// D logs a batch, and crashes before its write has reached the key's owners. A purge begins and
// waits for the batch, and then the key is incremented.
struct LoggedBatch : MeetingKey {
  LoggedBatch(ConflictRule rule, bool has_value, client::BatchWrite write)
      : MeetingKey(rule, true, "ABCD") {
    if (has_value) REQUIRE(add('A', 5) == "5");
    REQUIRE(cluster.write('A', "garbage", "all", std::nullopt));
    bool is_sent = false;
    cluster.is_lost = [&](const Request& request) {
      const auto has = [&](ByteView part) { return request.body.find(part) != ByteView::npos; };
      const bool is_write = request.verb == Verb::Lead || request.verb == Verb::StoreCopy;
      return is_write && request.from == 'D' && has(key) && !has("receipt") && (is_sent = true);
    };
    write.key = key;
    client::run_batch(cluster.door('D').core(), {write, {"default", "receipt", "x"}}, {}, 1s,
                      [](const auto&) {});
    REQUIRE(cluster.comes_true([&] { return is_sent; }));
    cluster.kill("D");
    // The log's record has no majority for a replay, since its rounds are lost.
    cluster.is_lost = [](const Request& request) {
      return request.verb == Verb::StoreCopy && request.body.find("receipt") != ByteView::npos;
    };
    cluster.pass(3s);
    cluster.start("D");
    cluster.pass(20s);
    REQUIRE(add('A', 1) == (has_value ? "6" : "1"));
  }
  void finish() {
    cluster.heal();
    cluster.pass(30s);
    REQUIRE(cluster.read('A', "receipt", "quorum") == "x");
  }
};

TEST_CASE("serial key: an open batch wins over increments (a purge has begun)") {
  const bool has_value = GENERATE(true, false);
  const auto value = GENERATE(std::optional<Bytes>("100"), std::optional<Bytes>());
  CAPTURE(has_value, value.has_value());
  LoggedBatch one(ConflictRule::LastWriterWins, has_value, {"default", {}, value});
  one.finish();
  CHECK(one.values() == value.value_or(""));
}

TEST_CASE("serial key: an open batch changes the expiry of a counter that was raised meanwhile") {
  client::BatchWrite touch{"default", {}};
  touch.is_touch = true;
  touch.expiry = Expiry::after(1h);
  LoggedBatch one(GENERATE(ConflictRule::Siblings, ConflictRule::LastWriterWins), true, touch);
  one.finish();
  const auto shown = one.cluster.door('A').read(one.key, "serial").values;
  REQUIRE(one.values() == "6");
  CHECK(shown.at(0).expires.millis != 0);
}

}  // namespace
}  // namespace parley::sim
