// Excuses that follow from the state of whole nodes: each begins with its fault, and ends after it.
#include "tests/sim/run/fault_periods.h"

#include "membership/layout/keyspace_edits.h"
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
  scene.history.may_own = [](const auto&, const auto&) { return true; };  // there is no layout yet
  const History& history = scene.history;
  const auto may_be_ahead = [&](Duration lead) {
    return history.may_be_dated({"key", scene.world.now()},
                                fake::wall_at(scene.world.now() + lead));
  };
  CHECK_FALSE(history.may_refuse_stamp({"key", scene.world.now()}));
  CHECK_FALSE(may_be_ahead(500ms));

  scene.nodes[0]->host().loop().set_wall_skew(20s);
  CHECK(may_be_ahead(21s));
  CHECK_FALSE(may_be_ahead(22s));
  scene.nodes[0]->host().loop().set_wall_skew({});
  scene.pass(10s);
  CHECK(history.may_refuse_stamp({"key", scene.world.now()}));
  scene.pass(1s);
  CHECK_FALSE(history.may_refuse_stamp({"key", scene.world.now()}));
  CHECK(may_be_ahead(9s));
  CHECK_FALSE(may_be_ahead(11s));
  scene.pass(20s);
  CHECK_FALSE(may_be_ahead(500ms));
}

TEST_CASE("fault periods: a wrong clock excuses only the calls in which its node takes part") {
  Scene scene(reckoning_with(Fault::Skew));
  scene.make_nodes();
  History& history = scene.history;
  SimProcess &wrong = *scene.nodes[0], &right = *scene.nodes[1];
  history.may_own = nullptr;  // The test names the owners.
  history.owners_changed = false;
  history.set_owners("its own", {wrong.name()});
  history.set_owners("key", {right.name()});
  wrong.host().loop().set_wall_skew(20s);
  const Instant now = scene.world.now();
  CallRoute call{"key", now, {right.address()}};
  bool may_refuse = true, may_misdate = true;
  SECTION("it takes no part") { may_refuse = may_misdate = false; }
  SECTION("it is asked") { call.asked.insert(wrong.address()); }
  SECTION("it owns the key") { call.key = "its own"; }
  SECTION("it outvotes the owner together with another one") {
    scene.nodes[2]->host().loop().set_wall_skew(20s);
    may_misdate = false;
  }
  SECTION("it may have stamped a hint") {
    may_misdate = GENERATE(false, true);
    may_refuse = false;
    history.new_write(0, may_misdate ? "key" : "other", "any").asked = {wrong.address()};
  }
  CHECK(history.may_refuse_stamp(call) == may_refuse);
  CHECK(history.may_be_dated(call, fake::wall_at(now + 500ms)) == may_misdate);
}

TEST_CASE_METHOD(Quiet, "late: a write to a paused node is judged, also without a send time") {
  scene.workload.one_node = GENERATE(false, true);
  WriteRecord write;
  write.client = static_cast<std::uint32_t>(scene.clients.size());
  scene.add_client();
  for (const auto& one : scene.nodes) one->host().pause();
  scene.world.run_for(100ms);
  write.begun = write.deadline = scene.world.now();
  scene.world.run_for(2s);
  for (const auto& one : scene.nodes) one->host().resume();
  CHECK(scene.ledger.has_known_age(write, scene.nodes[0]->name()));
}

TEST_CASE("fault periods: a write knows the node that it was sent to") {
  Quiet quiet;
  Scene& scene = quiet.scene;
  scene.workload.one_node = true;
  scene.workload.learn_ring = false;
  scene.workload.retry_ok = scene.workload.list = 0;
  SimClient& client = scene.add_client();
  client.start();
  const auto& writes = scene.history.writes();
  REQUIRE(scene.world.run_until([&] { return writes.size() > 1 && writes[1].ok(); }, 60s));
  CHECK(scene.history.route_of(writes[1]).asked == Addresses{scene.nodes[1]->address()});
  CHECK(client.asked_since(scene.world.now() + 1ms).empty());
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
  CHECK(scene.history.may_refuse_stamp({"key", scene.world.now()}));
  for (const std::size_t i : {1U, 2U}) scene.nodes[i]->start();
  scene.pass(25s);
  CHECK_FALSE(scene.history.may_refuse_stamp({"key", scene.world.now()}));
}

TEST_CASE("fault periods: centres are named once all nodes know of them") {
  RunOptions options = reckoning_with(Fault::DcChanges);
  options.features[Feature::Dcs] = true;
  // Only some seeds add their centres while clients work.
  while (!Scene(options).dcs->changes_amid_calls()) ++options.seed;
  Scene scene(options);
  scene.make_nodes();
  scene.injector =
      std::make_unique<FaultInjector>(scene.world, scene.nodes, scene.clients, FaultOptions{});
  scene.start_nodes();
  REQUIRE(scene.form());
  const Instant before = scene.world.now();
  scene.pass(20s);
  CHECK(scene.history.may_lack_dc({"key", scene.world.now()}));
  scene.dcs->start();
  scene.pass(20s);
  CHECK(scene.history.may_lack_dc({"key", before}));
  CHECK_FALSE(scene.history.may_lack_dc({"key", scene.world.now()}));

  // The disk of one node may have any earlier view.
  SimProcess &old = *scene.nodes[0], &other = *scene.nodes[1];
  const Instant now = scene.world.now();
  scene.history.lost(old.name(), now);
  CHECK(scene.history.may_lack_dc({"key", now, {old.address()}}));
  CHECK_FALSE(scene.history.may_lack_dc({"key", now, {other.address()}}));
}

TEST_CASE("fault periods: a change of a factor concerns its own keyspace, and ends") {
  Quiet quiet;
  Scene& scene = quiet.scene;
  const History& history = scene.history;
  scene.pass(5s);
  const Instant before = scene.world.now();
  const std::string key = scene.workload.keys.front();
  CHECK(scene.keys_spared_by({scene.nodes[0]->name()}).contains(key));
  CHECK_FALSE(scene.keys_spared_by({scene.nodes[0]->name(), scene.nodes[1]->name()}).contains(key));
  REQUIRE(scene.layouts->must_choose(
      [](membership::Layout& layout) { return alter_keyspace(layout, "default", {2}); }));
  REQUIRE(scene.layouts->must_settle());
  scene.pass(5s);
  CHECK(history.replicas_of_call(1, before).varies());
  CHECK_FALSE(history.replicas_of_call(2, before).varies());
  CHECK(history.replicas_of_call(1, scene.world.now()).max == 2);
  CHECK(history.has_moved(key, before));
  CHECK_FALSE(history.has_moved("key@2", before));
  CHECK_FALSE(history.has_moved(key, scene.world.now()));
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
