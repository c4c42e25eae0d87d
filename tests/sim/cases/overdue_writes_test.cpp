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

TEST_CASE("overdue write: its send time counts where later bytes hide its age") {
  PausedNode cluster(false);
  CHECK_FALSE(cluster.put('A', "key", "old"));  // the library cancels it at its timeout
  cluster.resume_after(500ms);
  CHECK(cluster.read('B', "key", "all") == "nothing");
}

}  // namespace
}  // namespace parley::sim
