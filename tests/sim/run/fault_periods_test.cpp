// Excuses that follow from the state of whole nodes: each begins with its fault, and ends after it.
#include "tests/sim/run/fault_periods.h"

#include "tests/sim/dcs/dcs.h"
#include "tests/sim/run/quiet.h"

namespace parley::sim {
namespace {

RunOptions reckoning_with(Fault fault) {
  RunOptions options = three_nodes();
  options.faults = {fault};
  return options;
}

TEST_CASE("fault periods: a clock excuses stamps only once it is wrong, and not for long after") {
  Scene scene(reckoning_with(Fault::Skew));
  scene.make_nodes();
  const History& history = scene.history;
  const auto may_be_ahead = [&](Duration lead) {
    return history.may_be_dated(scene.world.now(), fake::wall_at(scene.world.now() + lead));
  };
  CHECK_FALSE(history.may_refuse_stamp(scene.world.now()));
  CHECK_FALSE(may_be_ahead(500ms));

  scene.nodes[0]->host().loop().set_wall_skew(20s);
  CHECK(may_be_ahead(21s));
  CHECK_FALSE(may_be_ahead(22s));
  scene.nodes[0]->host().loop().set_wall_skew({});
  scene.pass(10s);
  CHECK(history.may_refuse_stamp(scene.world.now()));
  scene.pass(1s);
  CHECK_FALSE(history.may_refuse_stamp(scene.world.now()));
  CHECK(may_be_ahead(9s));
  CHECK_FALSE(may_be_ahead(11s));
  scene.pass(20s);
  CHECK_FALSE(may_be_ahead(500ms));
}

TEST_CASE("fault periods: samples of two wrong clocks excuse refusals until they are renewed") {
  Quiet quiet;
  Scene& scene = quiet.scene;
  for (const std::size_t i : {1U, 2U}) scene.nodes[i]->host().loop().set_wall_skew(100s);
  scene.pass(10s);
  for (const std::size_t i : {1U, 2U}) {
    quiet.kill(i);
    scene.nodes[i]->host().loop().set_wall_skew({});
  }
  scene.pass(15s);
  CHECK(scene.history.may_refuse_stamp(scene.world.now()));
  for (const std::size_t i : {1U, 2U}) scene.nodes[i]->start();
  scene.pass(25s);
  CHECK_FALSE(scene.history.may_refuse_stamp(scene.world.now()));
}

TEST_CASE("fault periods: retries are logged, and centres named, once all nodes know of them") {
  RunOptions options = reckoning_with(Fault::Upgrade);
  options.features[Feature::Dcs] = true;
  Scene scene(options);
  scene.make_nodes();
  scene.nemesis =
      std::make_unique<Nemesis>(scene.world, scene.nodes, scene.clients, NemesisOptions{});
  scene.start_nodes();
  REQUIRE(scene.form());
  const Instant before = scene.world.now();
  scene.pass(1s);
  for (const auto& node : scene.nodes) {
    const bool runs = node->running();
    if (runs) node->die(Death::Kill);
    node->config().features = membership::kFeatures;
    if (runs) node->start();
  }
  scene.pass(20s);
  CHECK(scene.history.may_be_unlogged(before));
  CHECK_FALSE(scene.history.may_be_unlogged(scene.world.now()));
  CHECK(scene.history.may_lack_dc(scene.world.now()));
  scene.dcs->start();
  scene.pass(20s);
  CHECK(scene.history.may_lack_dc(before));
  CHECK_FALSE(scene.history.may_lack_dc(scene.world.now()));
}

TEST_CASE("fault periods: a removal ends only when its node knows the outcome too") {
  Quiet quiet;
  Scene& scene = quiet.scene;
  const std::string key = full_key(1, "key");
  quiet.kill(2);
  scene.history.begin_removal(scene.nodes[2]->name());
  scene.pass(5s);
  CHECK(scene.history.has_removed_owner(key, scene.world.now()));
  scene.nodes[2]->start();
  scene.pass(15s);
  CHECK_FALSE(scene.history.has_removed_owner(key, scene.world.now()));
}

}  // namespace
}  // namespace parley::sim
