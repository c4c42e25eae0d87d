// Expiry where it meets watches, purges, batches and changes of owners, under both conflict rules.
#include "tests/sim/cases/timed_keys.h"

namespace parley::sim {
namespace {

using Watched = std::map<Bytes, Bytes>;

const TimedKeys::Settings kPurgeBeforeGrace{{"purge.after", "1s"},
                                            {"replication.expiry_grace", "1h"}};

TEST_CASE("watch: hears of an expiry (the purge comes before the grace ends)") {
  TimedKeys cluster("ABC", 3, GENERATE(false, true), kPurgeBeforeGrace);
  const bool restarts = GENERATE(false, true);
  REQUIRE(cluster.watched('A').empty());
  REQUIRE(cluster.put('A', "small", "value", Expiry::after(8s)));
  REQUIRE(cluster.put('A', "empty", "", Expiry::after(8s)));
  REQUIRE(cluster.put('A', "large", Bytes(20'000, 'x'), Expiry::after(8s)));
  REQUIRE_FALSE(cluster.door('A').apply("serial", {{"SET", "value", "EX", "8"}}).error);
  REQUIRE(cluster.watched('A').size() == 4);
  if (restarts) {
    cluster.kill("ABC");
    cluster.start("ABC");
  }
  cluster.pass(30s);
  REQUIRE(cluster.total("ABC", "purged_records_total") >= 9);
  CHECK(cluster.watched('B').size() == 0);
}

TEST_CASE("watch: hears of an expiry (the only owner leaves before it has erased the record)") {
  auto settings = kPurgeBeforeGrace;
  settings["replication.max_sweep_rate"] = "100";
  TimedKeys cluster("ABCD", 1, false, settings);
  REQUIRE(cluster.watched('A').empty());
  const auto expiry = Expiry::at({cluster['A'].wall().millis + 10'000});
  for (int i = 0; i < 200; ++i) REQUIRE(cluster.put('D', std::to_string(i), "value", expiry));
  REQUIRE(cluster.watched('A').size() == 200);
  REQUIRE(cluster.comes_true([&] { return cluster.total("D", "purged_records_total") > 0; }));
  CHECK(cluster.total("ABCD", "expired_values_total") == 200);
  cluster.leave('D');
  REQUIRE(cluster.settles("ABC"));
  CHECK(cluster.watched('B').size() == 0);
}

TEST_CASE("change of owners: keeps expiries, touches, deletes and batches, and a watch follows") {
  TimedKeys cluster("ABCD", GENERATE(1U, 3U), GENERATE(false, true), kPurgeBeforeGrace);
  REQUIRE(cluster.watched('A').empty());
  Watched early, late;
  const auto write = [&](const std::string& n) {
    const auto soon = Expiry::after(40s);
    for (const char* key : {"expires", "kept", "kept by batch"})
      REQUIRE(cluster.put('A', key + n, "value", soon));
    for (const char* key : {"shortened", "deleted", "deleted by batch"})
      REQUIRE(cluster.put('A', key + n, "value"));
    REQUIRE(cluster.touch('B', "kept" + n, Expiry::never()));
    REQUIRE(cluster.touch('B', "shortened" + n, soon));
    REQUIRE(cluster.write('B', "deleted" + n, "quorum", std::nullopt));
    REQUIRE(cluster.batch('C', {{{}, "batch" + n, "value", soon},
                                {{}, "deleted by batch" + n},
                                {{}, "kept by batch" + n, {}, Expiry::after(1h), {}, true}}));
    for (const char* key : {"expires", "shortened", "batch"}) early[key + n] = "value";
    for (const char* key : {"kept", "kept by batch"}) early[key + n] = late[key + n] = "value";
  };
  for (const char* n : {"1", "2", "3"}) write(n);
  cluster.hold_hand_over();
  cluster['D'].leave([] {});
  REQUIRE(cluster.comes_true([&] { return cluster.hands_over("ABCD"); }));
  for (const char* n : {"4", "5", "6"}) write(n);
  cluster.heal();
  REQUIRE(cluster.settles("ABC"));
  CHECK(cluster.watched('B') == early);
  cluster.pass(60s);
  CHECK(cluster.total("ABC", "purged_records_total") >= 18);
  CHECK(cluster.watched('C') == late);
  for (const auto& [key, value] : early)
    CHECK(cluster.read('A', key, "all") == (late.contains(key) ? value : "nothing"));
}

}  // namespace
}  // namespace parley::sim
