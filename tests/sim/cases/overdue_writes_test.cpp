// Writes that wait in the sockets of a node while it stands still.
#include "tests/sim/cases/timed_keys.h"

namespace parley::sim {
namespace {

struct PausedNode : TimedKeys {
  explicit PausedNode(bool is_lww) : TimedKeys("ABC", 3, is_lww) {
    REQUIRE(batch('A', {{"default", "first", "value"}}));
    pass(1s);
    (*this)['A'].host().pause();
  }
  void resume_after(Duration span) {
    pass(span);
    (*this)['A'].host().resume();
    pass(5s);
  }
};

TEST_CASE("overdue write: it leaves a newer value alone") {
  PausedNode cluster(GENERATE(false, true));
  SECTION("a batch") { CHECK_FALSE(cluster.batch('A', {{"default", "key", "old"}})); }
  SECTION("a command") { CHECK(cluster.door('A').apply("key", {{"SET", "old"}}).error); }
  SECTION("a touch") { CHECK_FALSE(cluster.touch('A', "key", Expiry::after(1ms))); }
  REQUIRE(cluster.put('B', "key", "new"));
  cluster.resume_after(3s);
  CHECK(cluster.read('B', "key", "all") == "new");
  CHECK(cluster.put('A', "later", "value"));
}

TEST_CASE("overdue write: later requests do not hide its age") {
  PausedNode cluster(GENERATE(false, true));
  SECTION("a put") { CHECK_FALSE(cluster.put('A', "key", "old")); }
  SECTION("a batch") { CHECK_FALSE(cluster.batch('A', {{"default", "key", "old"}})); }
  SECTION("a command") { CHECK(cluster.door('A').apply("key", {{"SET", "old"}}).error); }
  REQUIRE(cluster.put('B', "key", "new"));
  cluster.door('A').core().run(client::read_call("other", {}, 10s, [](const auto&) {}));
  cluster.resume_after(500ms);
  CHECK(cluster.read('B', "key", "all") == "new");
  CHECK(cluster.put('A', "later", "value"));
}

TEST_CASE("overdue write: its send time counts where it arrives just after the standstill") {
  PausedNode cluster(false);
  cluster.world().cut_one_way(Door::kAddress, cluster.address('A'));
  CHECK_FALSE(cluster.put('A', "key", "old"));
  cluster.heal();  // the stream backs off for as long again as it was cut
  cluster.resume_after(Door::kTimeout - 500ms);
  CHECK(cluster.read('B', "key", "all") == "nothing");
}

TEST_CASE("overdue write: a put whose send time shows that it is in time is carried out") {
  PausedNode cluster(false);
  CHECK(cluster.read('A', "other", "one") == kRefused);
  client::WriteOptions options;
  options.level = "one";  // the links to its peers have timed out
  options.op = cluster.door('A').mint_op();
  cluster.door('A').core().run(
      client::write_call({"key", "new", {}}, options, Door::kTimeout, [&](const auto& result) {
        if (result.error) FAIL_CHECK(result.error->message);
      }));
  cluster.resume_after(500ms);
  CHECK(cluster.read('B', "key", "all") == "new");
}

}  // namespace
}  // namespace parley::sim
