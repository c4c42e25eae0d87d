// The operator that the fault injector plays does what the manual asks for.
#include "tests/sim/dcs/dcs.h"
#include "tests/sim/run/quiet.h"
#include "tests/sim/truth/converge.h"

namespace parley::sim {

TEST_CASE(
    "fault injector: a wiped node replaces itself (it has no name, and moves before it starts)") {
  Quiet quiet;
  Scene& scene = quiet.scene;
  FaultOptions options;
  options.on = {Fault::Wipe, Fault::Move, Fault::Join};
  options.only = {{1}};  // the wipe, since the test moves the node itself
  scene.injector =
      std::make_unique<FaultInjector>(scene.world, scene.nodes, scene.clients, options);
  std::string name;
  scene.injector->events().on_loss = [&name](const std::string& node) { name = node; };
  scene.pass(1s);
  for (const auto& node : scene.nodes) node->die(Death::Kill);
  scene.injector->start();
  REQUIRE(scene.world.run_until([&name] { return !name.empty(); }, 10s));
  scene.lose(name);
  SimProcess& wiped = **std::ranges::find(scene.nodes, name, &SimProcess::name);
  wiped.move("127.0.5.99");
  scene.learn_addresses();
  scene.injector->heal();
  REQUIRE(scene.world.run_until([&wiped] { return wiped.ready(); }, 120s));
  CHECK(wiped.layout()->members.size() == 3);
  CHECK(agree_on_members(scene));
}

TEST_CASE("fault injector: an upgrade ends with the newest formats, also after nodes went back") {
  RunOptions run = three_nodes();
  run.faults = {Fault::Upgrade};
  std::size_t steps_back = 0;
  for (run.seed = 1; run.seed <= 6; ++run.seed) {
    CAPTURE(run.seed);
    Quiet quiet(run);
    Scene& scene = quiet.scene;
    FaultOptions options;
    options.on = {Fault::Upgrade};
    options.seed = run.seed;
    scene.injector =
        std::make_unique<FaultInjector>(scene.world, scene.nodes, scene.clients, options);
    REQUIRE(scene.layouts->ledger().newest()->formats == membership::kOldestRelease);
    scene.injector->start();
    scene.pass(90s);
    for (const auto& node : scene.nodes) {
      REQUIRE(node->ready());
      CHECK(node->view()->has_formats(membership::kNewestRelease));
      // It has started once at first, and once for each release that it got.
      CHECK((node->lives() == 2 || node->lives() == 4));
      if (node->lives() == 4) ++steps_back;
    }
    CHECK(quiet.found().empty());
  }
  CHECK(steps_back > 0);
}

TEST_CASE("fault injector: lost machines join only once removed (nobody knows their addresses)") {
  RunOptions run = three_nodes();
  run.faults = {Fault::Recover};
  Quiet quiet(run);
  Scene& scene = quiet.scene;
  FaultOptions options;
  options.on = {Fault::Recover};
  scene.injector =
      std::make_unique<FaultInjector>(scene.world, scene.nodes, scene.clients, options);
  FaultInjector& injector = *scene.injector;
  bool has_destroyed = false;
  injector.events().on_destroy = [&has_destroyed](const auto&) { has_destroyed = true; };
  scene.pass(1s);
  injector.start();
  REQUIRE(scene.world.run_until([&has_destroyed] { return has_destroyed; }, 60s));
  for (const auto& node : scene.nodes) {
    if (!node->running()) node->move(std::string("127.0.5.") + node->name().back());
  }
  const Instant limit = scene.world.now() + 180s;
  while (injector.supervisor().changes().removed == 0 && scene.world.now() < limit)
    scene.pass(100ms);
  CHECK(injector.supervisor().changes().removed == 3);
  CHECK(scene.layouts->ledger().newest()->version.series > 0);
}

TEST_CASE(
    "fault injector: joiners get a member as a seed (they name only each other, in centres)") {
  RunOptions run = three_nodes();
  run.features[Feature::Dcs] = true;
  run.nodes = 5;
  run.faults.emplace();
  Scene scene(run);
  scene.make_nodes();
  scene.start_nodes();  // Without a fault injector, this starts only the founders.
  FaultOptions options;
  options.on = {Fault::Move};
  options.dcs = scene.dcs.get();
  scene.injector =
      std::make_unique<FaultInjector>(scene.world, scene.nodes, scene.clients, options);
  REQUIRE(scene.world.run_until([&scene] { return scene.nodes[0]->ready(); }, 60s));
  SimProcess &one = *scene.nodes[3], &other = *scene.nodes[4];
  one.config().seeds = {{other.address(), other.config().peer_port}};
  other.config().seeds = {{one.address(), one.config().peer_port}};
  scene.injector->supervisor().hold_back(one);
  scene.injector->supervisor().hold_back(other);
  scene.injector->heal();
  REQUIRE(scene.form());
  REQUIRE(scene.dcs->must_complete());
  CHECK(one.ready());
  CHECK(other.ready());
}

}  // namespace parley::sim
