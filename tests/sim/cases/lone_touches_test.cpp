// Changes of an expiry at the level one, on the small side of a partition.
#include "tests/sim/cases/dc_cluster.h"

namespace parley::sim {
namespace {

enum class Kind : std::uint8_t { Siblings, Lww, Counter };
enum class Phase : std::uint8_t { JustCut, LongCut, Restarted };

Kind each_kind() { return GENERATE(Kind::Siblings, Kind::Lww, Kind::Counter); }

// Three nodes, of which C is cut off. Each key has the value 1, with 100 seconds to live.
struct LoneNode : TimedKeys {
  LoneNode(Kind kind, const std::vector<std::string>& keys)
      : TimedKeys("ABC", 3, kind == Kind::Lww,
                  {{"replication.expiry_grace", "1s"}, {"purge.after", "1s"}}) {
    write_level = "all";
    for (const std::string& key : keys) {
      if (kind == Kind::Counter) {
        REQUIRE_FALSE(door('A').apply(key, {{"ADD", "1"}}, {}, "all").error);
        REQUIRE(touch('A', key, Expiry::after(100s)));
      } else {
        REQUIRE(put('A', key, "1", Expiry::after(100s)));
      }
    }
    cut_off('C');
    write_level = "one";
  }
  void reach(Phase phase, Duration skew = 0s) {
    if (phase == Phase::LongCut) pass(30s);
    if (phase != Phase::Restarted) return;
    kill("C");
    set_clocks("C", skew);
    start("C");
    REQUIRE(comes_true([this] { return (*this)['C'].ready(); }));
    pass(15s);
  }
  Expiry in(Duration time) { return Expiry::at({(*this)['A'].wall().millis + to_millis(time)}); }
};

TEST_CASE("lone touch: it lengthens a life, and yields to what the other side does") {
  const Kind kind = each_kind();
  const Phase phase = GENERATE(Phase::JustCut, Phase::LongCut, Phase::Restarted);
  CAPTURE(kind, phase);
  const std::vector<std::string> kept = {"slides", "has a date", "persists"};
  const std::vector<std::string> ended = {"deleted before", "shortened before", "persists in vain",
                                          "deleted after", "shortened after"};
  std::vector<std::string> all = kept;
  all.insert(all.end(), ended.begin(), ended.end());
  LoneNode cluster(kind, all);
  REQUIRE(cluster.write('A', "deleted before", "quorum", std::nullopt));
  for (const char* key : {"shortened before", "persists in vain"})
    REQUIRE(cluster.touch('A', key, Expiry::after(2s)));
  cluster.reach(phase);
  for (const std::string& key : all) {
    const Expiry later = key == "has a date" ? cluster.in(30min) : Expiry::after(30min);
    REQUIRE(cluster.touch('C', key, key.starts_with("persists") ? Expiry::never() : later));
  }
  REQUIRE(cluster.write('A', "deleted after", "quorum", std::nullopt));
  REQUIRE(cluster.touch('A', "shortened after", Expiry::after(2s)));
  cluster.pass(110s);
  REQUIRE(cluster.total("A", "expired_values_total") == 6);
  for (const std::string& key : all) CHECK(cluster.read('C', key, "one") == "1");

  cluster.heal();
  REQUIRE(cluster.comes_true([&] { return cluster.total("ABC", "purged_records_total") >= 15; }));
  for (const std::string& key : all) {
    CAPTURE(key);
    for (const char at : {'A', 'C'})
      CHECK(cluster.read(at, key, "one") == (std::ranges::count(kept, key) > 0 ? "1" : "nothing"));
  }
}

TEST_CASE("lone touch: a login slides without waiting for clocks (its clock is a little behind)") {
  LoneNode cluster(each_kind(), {"key"});
  REQUIRE(cluster.touch('C', "key", Expiry::after(30min)));
  cluster.pass(30s);
  REQUIRE(cluster.touch('C', "key", Expiry::after(30min)));
  cluster.set_clocks("C", -3s);
  const Instant begun = cluster.world().now();
  for (int i = 0; i < 10; ++i) REQUIRE(cluster.touch('C', "key", Expiry::after(30min)));
  CHECK(cluster.world().now() - begun < 200ms);
}

TEST_CASE("lone touch: a wrong clock destroys nothing (the node has restarted in the cut)") {
  LoneNode cluster(each_kind(), {"key"});
  const Duration skew = GENERATE(1h, -1h);
  cluster.reach(Phase::Restarted, skew);
  // A clock that is ahead finds no value, and one that is behind would shorten its life.
  CHECK(cluster.touch('C', "key", Expiry::after(30min)) == (skew > 0s));
  CHECK_FALSE(cluster.touch('C', "key", cluster.in(10s)));
  cluster.set_clocks("C", 0s);
  cluster.heal();
  cluster.pass(20s);
  CHECK(cluster.read('A', "key", "all") == "1");
}

TEST_CASE("lone touch: a forwarded one lengthens too, and a shortening says what it needs") {
  TimedKeys cluster("ABCDE", 3, GENERATE(false, true));
  const std::string key = cluster.key_of("ABE");
  cluster.write_level = "all";
  REQUIRE(cluster.put('A', key, "value", Expiry::after(60s)));
  cluster.part("ABC", "DE");
  cluster.pass(30s);
  cluster.write_level = GENERATE("one", "any");
  REQUIRE(cluster.touch('D', key, Expiry::after(30min)));
  for (const char at : {'D', 'E'}) {
    CHECK_FALSE(cluster.touch(at, key, Expiry::after(1s)));
    CHECK(cluster.last_write.outcome == client::Outcome::NotWritten);
    const Error error = cluster.last_write.error.value_or(Error{});
    CHECK(error.code == ErrorCode::ClockSkew);
    for (const char* word : {"majority", "lengthen", "delete", "put"})
      CHECK(error.message.find(word) != std::string::npos);
  }
  cluster.pass(60s);
  cluster.heal();
  cluster.pass(20s);
  CHECK(cluster.read('A', key, "quorum") == "value");
}

TEST_CASE("lone touch: a shortening says what it needs (its node takes the others for up)") {
  LoneNode cluster(Kind::Siblings, {"key"});
  cluster.kill("C");
  cluster.start("C");
  REQUIRE(cluster.comes_true([&] { return cluster['C'].ready(); }));
  CHECK(cluster.touch('C', "key", Expiry::after(30min)));
  CHECK_FALSE(cluster.touch('C', "key", Expiry::after(1s)));
  CHECK(cluster.last_write.error.value_or(Error{}).message.starts_with("shortening"));
}

TEST_CASE("touch at one: the later one wins if the clocks answer (its replica missed the other)") {
  TimedKeys cluster("ABC", 3, GENERATE(false, true));
  cluster.write_level = "all";
  REQUIRE(cluster.put('A', "key", "value", Expiry::after(60s)));
  cluster.is_lost = [](const auto& request) { return request.to == 'C'; };
  cluster.write_level = "one";
  REQUIRE(cluster.touch('A', "key", Expiry::after(5s)));
  cluster.pass(10ms);
  REQUIRE(cluster.touch('C', "key", GENERATE(Expiry::after(30min), Expiry::never())));
  cluster.heal();
  cluster.pass(70s);
  CHECK(cluster.read('A', "key", "all") == "value");
}

void slow_down(TimedKeys& cluster, char name, Duration round_trip) {
  for (const char other : std::string("ABCDE"))
    cluster.world().sites().place(TimedKeys::address(other), other == name ? 1 : 0);
  cluster.world().sites().set_delay(1, 0, round_trip / 2);
}

TEST_CASE("touch below a majority: the later one wins if the clocks answer (its read is slow)") {
  TimedKeys cluster("ABCDE", 5, GENERATE(false, true));
  cluster.write_level = "all";
  REQUIRE(cluster.put('A', "key", "value", Expiry::after(60s)));
  slow_down(cluster, 'C', 200ms);
  connect_only(cluster, "BCDE");
  cluster.write_level = "one";
  REQUIRE(cluster.touch('A', "key", Expiry::after(5s)));
  cluster.write_level = "2";
  REQUIRE(cluster.touch('C', "key", Expiry::after(30min)));
  cluster.heal();
  cluster.pass(70s);
  CHECK(cluster.read('A', "key", "all") == "value");
}

TEST_CASE("touch at one: removing an expiry wins over an earlier change (the link is slow)") {
  TimedKeys cluster("ABC", 3, GENERATE(false, true));
  cluster.write_level = "all";
  REQUIRE(cluster.put('A', "key", "value", Expiry::after(60s)));
  slow_down(cluster, 'C', 400ms);
  cluster.write_level = "one";
  for (int i = 0; i < 4; ++i) {
    REQUIRE(cluster.touch('A', "key", Expiry::after(5s)));
    REQUIRE(cluster.touch('C', "key", Expiry::never()));
    cluster.pass(1s);
  }
  cluster.pass(10s);
  CHECK(cluster.read('A', "key", "all") == "value");
}

TEST_CASE("touch at one: it shortens a life while a majority answers, however slowly") {
  TimedKeys cluster("ABC", 3, true);
  cluster.write_level = "all";
  REQUIRE(cluster.put('A', "key", "value"));
  const std::string third = GENERATE("up", "down", "silent");
  const Duration round_trip = GENERATE(0ms, 300ms, 700ms);
  CAPTURE(third, round_trip);
  if (third == "down") cluster.stop('B');
  if (third == "silent") cluster.cut_off('B');
  slow_down(cluster, 'C', round_trip);
  connect_only(cluster, "C");  // No other owner can take the touch.
  cluster.write_level = "one";
  REQUIRE(cluster.touch('C', "key", Expiry::after(5s)));
  cluster.heal();
  cluster.pass(20s);
  CHECK(cluster.read('A', "key", "quorum") == "nothing");
}

TEST_CASE("lone touch: it shortens no life and sets no first expiry, from the start of the cut") {
  LoneNode cluster(each_kind(), {"key"});
  REQUIRE(cluster.put('C', "lasting", "1"));
  REQUIRE(cluster.touch('A', "key", Expiry::after(2s)));
  CHECK_FALSE(cluster.touch('C', GENERATE("key", "lasting"), Expiry::after(50s)));
  CHECK(cluster.last_write.error.value_or(Error{}).message.starts_with("shortening"));
  REQUIRE(cluster.touch('C', "key", Expiry::after(30min)));
  cluster.pass(30s);
  const Instant begun = cluster.world().now();
  CHECK_FALSE(cluster.touch('C', "key", Expiry::after(50s)));
  CHECK(cluster.world().now() - begun < 100ms);
  cluster.heal();
  cluster.pass(10s);
  CHECK(cluster.read('A', "key", "all") == "nothing");
  CHECK(cluster.door('A').read("lasting", "all").values.at(0).expires == WallTime{});
}

TEST_CASE(
    "lone touch: it yields from the start of the cut (its data centre is on the other side)") {
  DcCluster cluster({"ABC", "DEF"}, {"east"}, {}, GENERATE(false, true));
  cluster.write_level = "all";
  REQUIRE(cluster.put('A', "key", "value", Expiry::after(60s)));
  cluster.cut_off('C');
  cluster.write_level = "local_quorum";
  REQUIRE(cluster.touch('A', "key", Expiry::after(2s)));
  cluster.write_level = "one";
  REQUIRE(cluster.touch('C', "key", GENERATE(Expiry::after(30min), Expiry::never())));
  cluster.heal();
  cluster.pass(20s);
  CHECK(cluster.read('A', "key", "all") == "nothing");
}

TEST_CASE("touch at one: a majority of its data centre or of all members lets it shorten a life") {
  DcCluster cluster({"ABC", "DEF"});
  cluster.write_level = "all";
  REQUIRE(cluster.put('A', "key", "value"));
  const std::string away = GENERATE("AB", "DEF");
  cluster.part(away, away == "AB" ? "CDEF" : "ABC");
  cluster.pass(GENERATE(0s, 30s));
  connect_only(cluster, "C");
  cluster.write_level = "one";
  REQUIRE(cluster.touch('C', "key", Expiry::after(5s)));
  cluster.heal();
  cluster.pass(30s);
  CHECK(cluster.read('D', "key", "all") == "nothing");
}

}  // namespace
}  // namespace parley::sim
