// The checkers of centres, each beside a cluster in which the test breaks what it looks for.
#include "tests/sim/dcs/lasting_cut.h"

#include "membership/layout/keyspace_edits.h"
#include "membership/records/record_codec.h"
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

TEST_CASE("lasting cut: a lone clock excuses no TTL before its restart, nor in another centre") {
  // The centre of one machine writes the first key in the cut, and the other centre writes the
  // second after the restart. A sibling without a TTL looks like a value that does not expire.
  const std::string key = GENERATE("tp:6", "tp:7");
  const std::string rule = broken_in_two_dcs([&key](Scene& scene) {
    must_bear_lasting_cut(scene, [&](std::uint32_t keyspace) {
      Door& door = scene.door(*scene.nodes[0]);
      REQUIRE_FALSE(
          door.write({full_key(keyspace, key), "stays", {}}, "all", door.mint_op()).error);
    });
    CHECK(scene.report.violations.at(0).what.ends_with("shows a value that has expired"));
  });
  CHECK(rule == "local");
}

TEST_CASE("centres: a centre whose node never starts stays incomplete") {
  RunOptions options = three_nodes();
  options.features[Feature::Dcs] = true;
  options.nodes = 4;
  options.faults.emplace();
  Scene scene(options);
  scene.make_nodes();
  scene.start_nodes();  // the founders, since there is no fault injector yet to defer the other one
  scene.injector =
      std::make_unique<FaultInjector>(scene.world, scene.nodes, scene.clients, FaultOptions{});
  REQUIRE_FALSE(scene.form());
  CHECK(scene.report.violations.at(0).rule == "centres");
}

TEST_CASE("centres: no order takes effect once they are complete (a minority had accepted it)") {
  RunOptions options = three_nodes();
  options.features[Feature::Dcs] = true;
  options.nodes = 4;
  options.faults = {Fault::Factor};
  Scene scene(options);
  scene.make_nodes();
  FaultOptions faults;
  faults.dcs = scene.dcs.get();
  scene.injector = std::make_unique<FaultInjector>(scene.world, scene.nodes, scene.clients, faults);
  scene.start_nodes();
  REQUIRE(scene.form());

  bool is_accepted = false;
  scene.ledger.on_membership = [&, save = scene.ledger.on_membership](auto& node, ByteView state) {
    save(node, state);
    const membership::LayoutPtr value = membership::decode_state(state)->voter.last.value;
    is_accepted = is_accepted || (value && value->is_changing());
  };
  membership::KeyspaceSettings unwanted;
  unwanted.factors = {{kDcNames[0], 5}, {kDcNames[1], 5}};
  scene.nodes[0]->propose(
      [unwanted](auto& layout) { return alter_keyspace(layout, "default", unwanted); },
      [](const auto&) {});
  REQUIRE(scene.world.run_until([&] { return is_accepted; }, 5s));
  for (std::size_t i = 1; i < scene.nodes.size(); ++i) scene.nodes[i]->die(Death::Kill);
  scene.pass(10s);
  for (std::size_t i = 1; i < scene.nodes.size(); ++i) scene.nodes[i]->start();

  const auto has_taken_effect = [&scene] {
    return std::ranges::any_of(scene.changes, [](const Told& line) {
      return line.what.find("west5") != std::string::npos;
    });
  };
  REQUIRE_FALSE(has_taken_effect());
  REQUIRE(scene.dcs->must_complete());
  CHECK(has_taken_effect());
  REQUIRE(scene.provide_keyspaces());
  CHECK(text_of(*scene.layouts->ledger().newest()).find("west5") == std::string::npos);
}

}  // namespace
}  // namespace parley::sim
