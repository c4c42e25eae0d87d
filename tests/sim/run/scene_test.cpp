// The checkers that ask a running cluster: one in which all is well, and the same with something
// broken that nobody mends.
#include "tests/catch.h"
#include "tests/sim/run/quiet.h"
#include "tests/sim/truth/converge.h"
#include "tests/sim/truth/liveness.h"

namespace parley::sim {

TEST_CASE("scene: a cluster of which one is missing does not form", "[scene]") {
  Scene scene(three_nodes());
  scene.make_nodes();
  scene.start_nodes();
  scene.nodes[2]->die(Death::Kill);
  CHECK_FALSE(scene.form());
  REQUIRE(scene.report.violations.size() == 1);
  CHECK(scene.report.violations.front().rule == "forming");
}

TEST_CASE("scene: nodes have racks if the run has that feature", "[scene]") {
  RunOptions options = three_nodes();
  const bool racks = options.features[Feature::Racks] = GENERATE(false, true);
  Scene scene(options);
  scene.make_nodes();
  CHECK((scene.nodes[0]->config().rack != node::NodeConfig().rack) == racks);
}

TEST_CASE("scene: where nothing is broken nothing is found", "[scene]") {
  Quiet quiet;
  CHECK(converge(quiet.scene));
  CHECK(agree_on_members(quiet.scene));
  CHECK(agree_on_views(quiet.scene));
  CHECK(repair_is_quiet(quiet.scene));
  judge_values(quiet.scene);
  must_be_at_rest(quiet.scene);
  CHECK(quiet.found().empty());
}

TEST_CASE("scene: the keyspace has the rule of the run, and is judged by it", "[scene]") {
  using membership::ConflictRule;
  RunOptions options = three_nodes();
  options.rule = GENERATE(ConflictRule::Siblings, ConflictRule::LastWriterWins);
  SECTION("it has") {
    Quiet quiet(options);
    CHECK(quiet.scene.history.last_writer_wins == (*options.rule == ConflictRule::LastWriterWins));
    CHECK(agree_on_defaults(quiet.scene));
    judge_values(quiet.scene);
    CHECK(quiet.found().empty());
  }
  SECTION("it was founded with the other one") {
    const bool siblings = *options.rule == ConflictRule::Siblings;
    Quiet quiet(options, siblings ? ConflictRule::LastWriterWins : ConflictRule::Siblings);
    CHECK_FALSE(agree_on_defaults(quiet.scene));
    CHECK(quiet.found().starts_with("defaults stamp"));  // stores tell it at once
  }
}

TEST_CASE("scene: a node that stays away is found by each that needs it", "[scene]") {
  Quiet quiet;
  quiet.kill(2);
  SECTION("converge") {
    CHECK_FALSE(converge(quiet.scene));
    CHECK(quiet.found() == "converge");
  }
  SECTION("members") {
    CHECK_FALSE(agree_on_members(quiet.scene));
    CHECK(quiet.found() == "members");
  }
  SECTION("views") {
    CHECK_FALSE(agree_on_views(quiet.scene));
    CHECK(quiet.found() == "members");
  }
  SECTION("second-round") {
    CHECK_FALSE(repair_is_quiet(quiet.scene));
    CHECK(quiet.found() == "second-round");
  }
  SECTION("available") {
    judge_values(quiet.scene);
    REQUIRE(quiet.scene.layouts->keyspaces() == 3);  // a read in each fails, and a listing
    CHECK(quiet.found() == "available available available available");
  }
}

TEST_CASE("scene: repair is judged once the sweepers rest (values expire amid its rounds)",
          "[scene]") {
  Quiet quiet;
  Scene& scene = quiet.scene;
  for (const auto& node : scene.nodes) {
    node->die(Death::Kill);
    // One node is ahead of the others for eight seconds.
    REQUIRE(node->config().replication.expiry_grace.set(node == scene.nodes[0] ? 1s : 10s).ok());
    REQUIRE(node->config().replication.max_sweep_rate.set(100).ok());
    node->start();
  }
  scene.pass(5s);
  client::WriteOptions options;
  options.level = "all";
  options.expiry = Expiry::at(fake::wall_at(scene.world.now() + 30s));
  for (int i = 0; i < 800; ++i) {
    std::optional<client::WriteResult> result;
    scene.door(*scene.nodes[0])
        .core()
        .run(client::write_call({"session" + std::to_string(i), "value", std::nullopt}, options,
                                Door::kTimeout, [&result](const auto& ended) { result = ended; }));
    REQUIRE(scene.world.run_until([&result] { return result.has_value(); }, 2 * Door::kTimeout));
    REQUIRE_FALSE(result->error);
  }
  scene.pass(1s);
  const Instant written = scene.world.now();
  REQUIRE(scene.world.run_until([&] { return scene.ledger.last_change() > written; }, 40s));
  CHECK(repair_is_quiet(scene));
  CHECK(quiet.found().empty());
}

TEST_CASE("scene: a core serves, is of one mind and of one content", "[scene]") {
  Quiet quiet;
  Liveness liveness(quiet.scene);
  liveness.begin();
  SECTION("all of it") {
    liveness.must_serve();
    liveness.must_converge();
    liveness.must_convict();
    CHECK(quiet.found().empty());
  }
  SECTION("one of it is gone") {
    quiet.kill(0);
    if (quiet.scene.nodes[1]->running()) quiet.kill(1);
    const bool serves = GENERATE(true, false);
    serves ? liveness.must_serve() : liveness.must_converge();
    CHECK(quiet.found().starts_with(serves ? "serves" : "core-converge"));
  }
}

}  // namespace parley::sim
