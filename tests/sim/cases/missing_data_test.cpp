// A node that lacks an acknowledged write must not answer as if it had everything.
#include "tests/sim/cases/directed_cluster.h"

namespace parley::sim {
namespace {

bool acknowledges_put(Door& door, const std::string& level, const Bytes& key = "key") {
  return door.write({key, "value", std::nullopt}, level, door.mint_op()).outcome ==
         client::Outcome::Ok;
}

TEST_CASE("missing data: a restored disk counts for no quorum before it is rebuilt") {
  Quiet quiet;
  Scene& scene = quiet.scene;
  SimProcess &restored = *scene.nodes[0], &holder = *scene.nodes[1], &behind = *scene.nodes[2];
  const DiskImage backup = restored.disk().durable_image();
  restored.die(Death::Kill);
  restored.start();  // the others learn of a start that the backup lacks
  scene.world.run_for(15s);
  behind.die(Death::Kill);
  REQUIRE(acknowledges_put(scene.door(restored), "quorum"));
  holder.die(Death::Kill);
  restored.die(Death::Kill);
  scene.lose(restored.name());
  restored.disk().restore(backup);
  restored.start();
  behind.start();
  for (int second = 0; second < 15; ++second) {
    scene.world.run_for(1s);
    REQUIRE(quiet.get(behind, "key", "quorum").substr(0, kRefused.size()) == kRefused);
  }
  holder.start();
  REQUIRE(scene.world.run_until([&] { return restored.ready(); }, 60s));
  CHECK(quiet.get(restored, "key", "one") == "value");
}

// The founder serves. The joiner has a slow disk, and is not started yet.
struct BeforeJoin {
  BeforeJoin() : scene(three_nodes()) {
    founder.start();
    REQUIRE(scene.world.run_until([&] { return founder.ready(); }, 10s));
    joiner.disk_delay = [] { return Duration(300ms); };
  }
  SimProcess make_node(const std::string& address) {
    return SimProcess(scene.world, scene.kj, scene.vfs, address, {{"127.0.8.1", 7401}},
                      scene.draw("node " + address), scene.log());
  }

  Scene scene;
  SimProcess founder = make_node("127.0.8.1"), joiner = make_node("127.0.8.2");
};

// A node that joins an empty cluster has nothing to copy. Its slow disk widens the gaps between the
// steps of its join, and the write comes before, within and after these gaps.
TEST_CASE("missing data: a joiner has the cluster's first write (at any moment of the join)") {
  int acknowledged = 0;
  for (Duration delay{0}; delay < 3s; delay += 100ms) {
    INFO("the write comes after " << to_millis(delay) << " ms");
    BeforeJoin before;
    Scene& scene = before.scene;
    SimProcess &founder = before.founder, &joiner = before.joiner;
    joiner.start();
    scene.world.run_for(delay);
    if (!acknowledges_put(scene.door(founder), "all")) continue;
    ++acknowledged;
    REQUIRE(scene.world.run_until([&] { return joiner.ready(); }, 60s));
    founder.die(Death::Kill);
    const auto read = scene.door(joiner).read("key", "one");
    REQUIRE(read.outcome == client::Outcome::Ok);
    CHECK(read.found);
  }
  CHECK(acknowledged > 0);
}

TEST_CASE("missing data: a joiner has what was written while it copied") {
  auto [scene, founder, joiner] = BeforeJoin();
  REQUIRE(acknowledges_put(scene.door(founder), "all"));
  joiner.start();
  std::vector<Bytes> written;
  for (int i = 0; !joiner.ready(); ++i) {
    REQUIRE(i < 1000);
    if (acknowledges_put(scene.door(founder), "all", std::to_string(i)))
      written.push_back(std::to_string(i));
    scene.world.run_for(50ms);
  }
  founder.die(Death::Kill);
  CHECK(written.size() > 5);
  for (const Bytes& key : written) CHECK(scene.door(joiner).read(key, "one").found);
}

TEST_CASE("missing data: an empty disk notes no loss beside an owner that has only moved") {
  DirectedCluster cluster("ABC", 2);
  cluster.kill("AB");
  cluster['A'].disk().wipe();
  cluster['A'].config().replace = DirectedCluster::address('A');
  cluster['B'].move(DirectedCluster::address('D'));
  cluster.world().enclose(DirectedCluster::address('B'),
                          1);  // B cannot tell that it has ended there
  cluster.start("BA");
  REQUIRE(cluster.comes_true([&] {
    const auto view = cluster['A'].view();
    return view && !cluster['A'].ready() && std::ranges::any_of(view->members, [](const auto& one) {
             return one.record.address == DirectedCluster::address('D') && !one.record.serves;
           });
  }));
  REQUIRE(cluster.settles("ABC"));
  CHECK(cluster['A'].metrics().total("records_lost").value() == 0);
}

}  // namespace
}  // namespace parley::sim
