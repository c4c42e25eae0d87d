// The checkers of centres, each beside a cluster in which the test breaks what it looks for.
#include "tests/sim/dcs/lasting_cut.h"

#include "tests/sim/dcs/dcs.h"
#include "tests/sim/run/quiet.h"

namespace parley::sim {
namespace {

// The first rule that is broken in a cluster with two centres.
std::string broken_in_two_dcs(const std::function<void(Scene&)>& script) {
  RunOptions options = three_nodes();
  options.features[Feature::Dcs] = true;
  options.nodes = 4;
  const RunReport report = run_doctor_script(options, script);
  return report.violations.empty() ? "" : report.violations.front().rule;
}

void break_cut_rule(Scene& scene, const std::string& rule, std::uint32_t keyspace) {
  Door& door = scene.door(*scene.nodes[0]);
  if (rule == "home") REQUIRE_FALSE(door.apply(full_key(keyspace, "c:serial"), {{"INCR"}}).error);
  if (rule == "healed")
    REQUIRE_FALSE(door.apply(full_key(keyspace, "c:counter"), {{"ADD", "1"}}).error);
  const std::string remote = scene.nodes.back()->address();
  if (rule == "local") scene.world.cut(Door::kAddress, remote);
  if (rule == "waits") {
    fake::LinkRules& link = scene.world.rules(Door::kAddress, remote);
    link.latency_least = link.latency_most = 2 * Dcs::kMaxDelay;
  }
  if (rule == "wan-bytes") {
    // From a site of its own, the client's copy of each value crosses too.
    scene.world.sites().place(Door::kAddress, 2);
    for (const std::size_t dc : {0U, 1U}) scene.world.sites().set_delay(2, dc, 1ms);
  }
}

TEST_CASE("lasting cut: each rule finds its own breach") {
  const std::string rule = GENERATE("local", "waits", "home", "wan-bytes", "healed");
  CHECK(rule == broken_in_two_dcs([&rule](Scene& scene) {
          must_bear_lasting_cut(
              scene, [&](std::uint32_t keyspace) { break_cut_rule(scene, rule, keyspace); });
        }));
}

TEST_CASE("centres: a centre whose node never starts stays incomplete") {
  RunOptions options = three_nodes();
  options.features[Feature::Dcs] = true;
  options.nodes = 4;
  options.faults.emplace();
  Scene scene(options);
  scene.make_nodes();
  scene.start_nodes();  // the founders, since there is no nemesis yet to defer the other one
  scene.nemesis =
      std::make_unique<Nemesis>(scene.world, scene.nodes, scene.clients, NemesisOptions{});
  REQUIRE_FALSE(scene.form());
  CHECK(scene.report.violations.at(0).rule == "centres");
}

}  // namespace
}  // namespace parley::sim
