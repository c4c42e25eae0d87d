// A node on an old copy of its disk must serve nothing.
#include "membership/records/record_codec.h"
#include "tests/catch.h"
#include "tests/unit/membership/test_cluster.h"

namespace parley::membership {
namespace {

TEST_CASE("old copy: it gives way, and says to which generation", "[membership][cluster]") {
  TestCluster cluster(3);
  cluster.boot_all(1);
  REQUIRE(cluster.world.run_until([&] { return cluster.whole(); }, 5s));
  const auto old_disk = cluster[2].keeper.kept;
  for (int i = 0; i < 3; ++i) {
    cluster[2].kill();
    REQUIRE(cluster[2].boot({}).ok());
    REQUIRE(cluster.world.run_until([&] { return cluster.whole(); }, 5s));
  }
  cluster[2].kill();
  cluster[2].keeper.kept = old_disk;
  cluster[2].generation = 1;
  cluster[2].views.clear();
  REQUIRE(cluster[2].boot({}).ok());
  REQUIRE(cluster.world.run_until([&] { return !cluster[2].refused.empty(); }, 500ms));
  CHECK(cluster[2].refused.find("an old copy of its disk came back") != std::string::npos);
  CHECK(cluster[2].later == 4);
  CHECK(cluster[2].views.empty());  // it never served
  CHECK_FALSE(cluster[2].up());
}

TEST_CASE("old copy: it is found out by the one member that is left", "[membership][cluster]") {
  TestCluster cluster(5);
  cluster.boot_all(1);
  REQUIRE(cluster.world.run_until([&] { return cluster.whole(); }, 5s));
  const auto old_disk = cluster[2].keeper.kept;
  cluster[2].kill();
  REQUIRE(cluster[2].boot({}).ok());
  REQUIRE(cluster.world.run_until([&] { return cluster.whole(); }, 5s));
  for (std::size_t i = 1; i < 5; ++i) cluster[i].kill();
  cluster[2].keeper.kept = old_disk;
  cluster[2].generation = 0;  // boots as generation 1; the cluster knows 2
  cluster[2].views.clear();
  REQUIRE(cluster[2].boot({}).ok());
  REQUIRE(cluster.world.run_until([&] { return !cluster[2].refused.empty(); }, 900ms));
  CHECK(cluster[2].views.empty());
  CHECK(cluster[2].later == 2);
}

TEST_CASE("old copy: it began its life at the very generation of the one that was lost",
          "[membership][cluster]") {
  TestCluster cluster(3);
  cluster.boot_all(1);
  REQUIRE(cluster.world.run_until([&] { return cluster.whole(); }, 5s));
  cluster[2].kill();
  const auto old_disk = cluster[2].keeper.kept;
  REQUIRE(cluster[2].boot({}).ok());
  REQUIRE(cluster.world.run_until([&] { return cluster.whole(); }, 5s));
  cluster[2].kill();
  cluster[2].keeper.kept = old_disk;
  cluster[2].generation = 1;
  cluster[2].seed = 77;  // another nonce
  cluster[2].views.clear();
  REQUIRE(cluster[2].boot({}).ok());
  // Killed now, its next boot would begin above both: what it has heard is told at once.
  REQUIRE(cluster.world.run_until([&] { return cluster[2].doubted == 2; }, 2s));
  CHECK(cluster[2].refused.empty());
  // The others have not noticed the death yet: it waits until they have.
  REQUIRE(cluster.world.run_until([&] { return !cluster[2].refused.empty(); }, 15s));
  CHECK(cluster[2].later == 2);
  CHECK(cluster[2].views.empty());
}

TEST_CASE("old copy: members that were all restarted in between know it too",
          "[membership][cluster]") {
  TestCluster cluster(3);
  cluster.boot_all(1);
  REQUIRE(cluster.world.run_until([&] { return cluster.whole(); }, 5s));
  cluster[2].kill();
  const auto old_disk = cluster[2].keeper.kept;
  REQUIRE(cluster[2].boot({}).ok());
  REQUIRE(cluster.world.run_until([&] { return cluster.whole(); }, 5s));
  cluster.world.run_for(1s);
  for (std::size_t i = 0; i < 3; ++i) cluster[i].kill();
  cluster[2].keeper.kept = old_disk;
  cluster[2].generation = 1;  // it starts as 2, as the boot that was lost
  cluster[2].seed = 77;
  cluster[2].views.clear();
  for (std::size_t i = 0; i < 3; ++i) REQUIRE(cluster[i].boot({}).ok());
  REQUIRE(cluster.world.run_until([&] { return !cluster[2].refused.empty(); }, 15s));
  CHECK(cluster[2].later == 2);
  CHECK(cluster[2].views.empty());
}

// The node had stored one more thing, and had restarted never.
TEST_CASE("old copy: it was taken while the node ran, a moment before its last commit",
          "[membership][cluster]") {
  TestCluster cluster(3);
  cluster.boot_all(1);
  REQUIRE(cluster.world.run_until([&] { return cluster.whole(); }, 5s));
  cluster[2].keeper.count = 10;
  cluster.world.run_for(3s);
  const auto disk = cluster[2].keeper.kept;
  const bool behind = GENERATE(true, false);
  if (behind) cluster[2].keeper.count = 11;
  cluster.world.run_for(3s);  // a member has heard of it
  const bool all_restarted = GENERATE(false, true);
  if (all_restarted) cluster.world.run_for(10s);  // and has saved it
  for (std::size_t i = all_restarted ? 0 : 2; i < 3; ++i) cluster[i].kill();
  cluster[2].keeper.kept = disk;
  cluster[2].keeper.count = 10;
  cluster[2].views.clear();
  for (std::size_t i = all_restarted ? 0 : 2; i < 3; ++i) REQUIRE(cluster[i].boot({}).ok());
  cluster.world.run_until([&] { return cluster[2].up() || !cluster[2].refused.empty(); }, 15s);
  CHECK(cluster[2].up() == !behind);
  CHECK(cluster[2].later == (behind ? 2 : 0));
}

TEST_CASE("old copy: one that served alone begins again when the first member is back",
          "[membership][cluster]") {
  TestCluster cluster(3);
  cluster.boot_all(1);
  REQUIRE(cluster.world.run_until([&] { return cluster.whole(); }, 5s));
  const auto disk = cluster[2].keeper.kept;
  cluster[2].keeper.count = 5;
  cluster.world.run_for(15s);
  for (auto& node : cluster.nodes) node->kill();
  cluster[2].keeper.kept = disk;
  cluster[2].keeper.count = 4;
  REQUIRE(cluster[2].boot({}).ok());
  REQUIRE(cluster.world.run_until([&] { return cluster[2].up(); }, 5s));  // nobody can tell
  REQUIRE(cluster[0].boot({}).ok());
  REQUIRE(cluster.world.run_until([&] { return !cluster[2].refused.empty(); }, 3s));
  CHECK(cluster[2].later == 2);
}

// Simulator seed 40002560: it served nothing until somebody restarted it.
TEST_CASE("old copy: who knows of the lost life comes back when all others hold with the copy",
          "[membership][cluster]") {
  TestCluster cluster(3);
  cluster.boot_all(1);
  REQUIRE(cluster.world.run_until([&] { return cluster.whole(); }, 5s));
  cluster[1].kill();
  cluster[2].kill();
  const auto old_disk = cluster[2].keeper.kept;
  REQUIRE(cluster[2].boot({}).ok());  // the boot that will be lost: generation 2
  REQUIRE(cluster.world.run_until([&] { return cluster[2].up(); }, 5s));
  cluster.world.run_for(1s);  // its nonce is saved
  cluster[0].kill();
  cluster[2].kill();
  cluster[2].keeper.kept = old_disk;
  cluster[2].generation = 1;
  cluster[2].seed = 77;  // another nonce
  REQUIRE(cluster[2].boot({}).ok());
  REQUIRE(cluster.world.run_until([&] { return cluster[2].up(); }, 5s));  // nobody can tell
  REQUIRE(cluster[1].boot({}).ok());
  REQUIRE(cluster.world.run_until([&] { return cluster[1].sees_up(cluster[2]); }, 5s));
  const bool restarted = GENERATE(false, true);  // incarnations at which the two camps differ
  if (restarted) {
    cluster.world.cut(cluster[1].address, cluster[2].address);
    cluster.world.run_for(3s);
    cluster.world.mend(cluster[1].address, cluster[2].address);
  }
  REQUIRE(cluster[0].boot({}).ok());
  REQUIRE(cluster.world.run_until([&] { return !cluster[2].refused.empty(); }, 30s));
  CHECK(cluster[2].later == 2);
}

TEST_CASE("old copy: what it learned of the others is saved before it gives way",
          "[membership][cluster]") {
  TestCluster cluster(3);
  REQUIRE(cluster[0].boot({}, true).ok());
  REQUIRE(cluster.world.run_until([&] { return cluster[0].up(); }, 5s));
  const auto old_disk = cluster[0].keeper.kept;  // of a cluster of one
  REQUIRE(cluster[1].boot(cluster.seeds(1)).ok());
  REQUIRE(cluster[2].boot(cluster.seeds(1)).ok());
  REQUIRE(cluster.world.run_until([&] { return cluster.whole(); }, 10s));
  cluster[0].kill();
  REQUIRE(cluster[0].boot({}).ok());
  REQUIRE(cluster.world.run_until([&] { return cluster.whole(); }, 5s));
  cluster[0].kill();
  cluster[0].keeper.kept = old_disk;
  cluster[0].generation = 0;
  REQUIRE(cluster[0].boot({}).ok());
  if (GENERATE(false, true)) {  // the disk is slow, and it gives way behind other saves
    cluster[0].keeper.delay = 20s;
    const int saves = cluster[0].keeper.saves;
    cluster.world.run_for(15s);
    REQUIRE(cluster[0].keeper.saves > saves);
    REQUIRE(cluster[0].keeper.kept == old_disk);
    REQUIRE(cluster[0].gossiper->view() == nullptr);
    cluster.world.run_for(60s);
  }
  REQUIRE(cluster.world.run_until([&] { return !cluster[0].refused.empty(); }, 15s));
  CHECK(cluster[0].later == 2);
  const auto saved = decode_state(*cluster[0].keeper.kept);
  REQUIRE(saved.ok());
  CHECK(saved->nodes.size() == 3);
  // Its next boot does not take that one for a stranger's again.
  CHECK(std::any_of(saved->history->boots.begin(), saved->history->boots.end(),
                    [](const auto& boot) { return boot.first.first == 2; }));
}

TEST_CASE("old copy: restarts although only a member that joined later knows better",
          "[membership][cluster]") {
  TestCluster cluster(3);
  const auto all_see = [&](std::size_t members) {
    return cluster.world.run_until(
        [&] { return cluster[0].members() == members && cluster[1].members() == members; }, 30s);
  };
  REQUIRE(cluster[0].boot(cluster.seeds(1)).ok());
  REQUIRE(cluster[1].boot(cluster.seeds(1)).ok());
  REQUIRE(all_see(2));
  cluster.world.run_for(15s);
  const auto snapshot = cluster[0].keeper.kept;
  REQUIRE(cluster[2].boot(cluster.seeds(1)).ok());
  REQUIRE(all_see(3));
  cluster[0].keeper.count = 100;
  cluster.world.run_for(15s);
  cluster[0].kill();
  cluster[1].kill();
  cluster[0].keeper.kept = snapshot;
  cluster[0].keeper.count = 0;
  // The third node pings the restored one within the second in which members can object.
  REQUIRE(cluster[0].boot(cluster.seeds(1)).ok());
  for (int i = 0; i < 10 && cluster[0].doubted == 0; ++i) {
    cluster[2].gossiper->suspect_evidence(cluster[0].id);
    cluster.world.run_for(100ms);
  }
  REQUIRE(cluster[0].doubted > 0);
  REQUIRE(cluster.world.run_until([&] { return !cluster[0].refused.empty(); }, 10s));
  CHECK(cluster[0].later > 0);
}

TEST_CASE("old copy: of a disk whose join had not ended; elsewhere it is refused",
          "[membership][cluster]") {
  TestCluster cluster(3);
  cluster.boot_all(1);
  REQUIRE(cluster.world.run_until([&] { return cluster.whole(); }, 5s));
  auto begun = decode_state(*cluster[2].keeper.kept);
  REQUIRE(begun.ok());
  begun->joined = false;
  std::erase_if(begun->nodes, [&](const auto& record) { return record.node == cluster[2].id; });
  for (int i = 0; i < 2; ++i) {
    cluster[2].kill();
    REQUIRE(cluster[2].boot({}).ok());
    REQUIRE(cluster.world.run_until([&] { return cluster.whole(); }, 5s));
  }
  TestNode copy(cluster.world, 4, 5);
  copy.id = cluster[2].id;
  copy.keeper.kept = encode_state(*begun);
  REQUIRE(copy.boot({}).ok());
  REQUIRE(cluster.world.run_until([&] { return !copy.refused.empty(); }, 5s));
  CHECK(copy.refused.find("another process runs with this node's id") != std::string::npos);
  CHECK(copy.later == 0);
  copy.kill();
  CHECK(cluster[2].refused.empty());
  cluster[2].kill();
  cluster[2].keeper.kept = encode_state(*begun);
  cluster[2].generation = 0;
  cluster[2].views.clear();
  REQUIRE(cluster[2].boot({}).ok());
  REQUIRE(cluster.world.run_until([&] { return !cluster[2].refused.empty(); }, 5s));
  CHECK(cluster[2].later == 3);
  CHECK(cluster[2].views.empty());
}

// A virtual machine that is set back to a snapshot with its memory.
TEST_CASE("old copy: a running node whose disk went back begins again", "[membership][cluster]") {
  TestCluster cluster(3);
  cluster.boot_all(1);
  REQUIRE(cluster.world.run_until([&] { return cluster.whole(); }, 5s));
  cluster[2].keeper.count = 10;
  cluster.world.run_for(3s);
  CHECK(cluster[2].refused.empty());
  cluster[2].keeper.count = 9;
  REQUIRE(cluster.world.run_until([&] { return !cluster[2].refused.empty(); }, 5s));
  CHECK(cluster[2].later == 1);
}

TEST_CASE("old copy: one from a time when the node was alone asks its seeds before it serves",
          "[membership][cluster]") {
  TestCluster cluster(3);
  REQUIRE(cluster[0].boot({}, true).ok());
  REQUIRE(cluster.world.run_until([&] { return cluster[0].up(); }, 5s));
  const auto disk = cluster[0].keeper.kept;
  REQUIRE(cluster[1].boot(cluster.seeds(1)).ok());
  REQUIRE(cluster[2].boot(cluster.seeds(1)).ok());
  REQUIRE(cluster.world.run_until([&] { return cluster.whole(); }, 10s));
  cluster[0].kill();
  REQUIRE(cluster[0].boot({}).ok());
  REQUIRE(cluster.world.run_until([&] { return cluster.whole(); }, 5s));
  cluster[0].kill();
  cluster[0].keeper.kept = disk;
  cluster[0].generation = 0;
  cluster[0].views.clear();
  REQUIRE(cluster[0].boot({{cluster[1].address, 7401}}).ok());
  REQUIRE(cluster.world.run_until([&] { return !cluster[0].refused.empty(); }, 15s));
  CHECK(cluster[0].views.empty());
  CHECK(cluster[0].later == 2);
}

}  // namespace
}  // namespace parley::membership
