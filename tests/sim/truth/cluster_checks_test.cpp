// The checkers that watch whole nodes. Each test breaks something in a sound cluster, or tells the
// checker what never happened. Where the rule has an excuse, it also shows where that ends.
#include "membership/layout/keyspace_edits.h"
#include "tests/sim/faults/absences.h"
#include "tests/sim/history/story.h"
#include "tests/sim/run/quiet.h"
#include "tests/sim/truth/converge.h"
#include "tests/sim/truth/liveness.h"

namespace parley::sim {
namespace {

// Its checkers reckon with these faults, but none strikes.
struct Watched : Quiet {
  explicit Watched(std::vector<Fault> faults = {}, std::size_t nodes = 3)
      : Quiet(options_with(std::move(faults), nodes)) {}
  static RunOptions options_with(std::vector<Fault> faults, std::size_t nodes) {
    RunOptions options = three_nodes();
    options.faults = std::move(faults);
    options.nodes = nodes;
    options.rule = membership::ConflictRule::Siblings;
    return options;
  }
  SimProcess& node(std::size_t index) { return *scene.nodes[index]; }
  Instant now() const { return scene.world.now(); }
  const std::string& key() const { return scene.workload.keys.front(); }
  void cut_off(std::size_t index) {
    for (const auto& other : scene.nodes) {
      if (other.get() != &node(index)) scene.world.cut(other->address(), node(index).address());
    }
  }
  // The first node claims to have the newest layout with this edit.
  void note_layout(const std::function<void(membership::Layout&)>& edit) {
    const auto layout = std::make_shared<membership::Layout>(*scene.layouts->ledger().newest());
    edit(*layout);
    scene.layouts->note(node(0).name(), layout);
  }
};

TEST_CASE_METHOD(Watched, "at-rest: a hint that stays is found") {
  cut_off(2);
  Door& door = scene.door(node(0));
  REQUIRE_FALSE(door.write({"other", "value", std::nullopt}, "quorum", door.mint_op()).error);
  scene.pass(5s);
  must_be_at_rest(scene);
  CHECK(found() == "at-rest");
}

TEST_CASE_METHOD(Watched, "at-rest: a lost member excuses only the hints for itself") {
  kill(2);
  scene.injector->supervisor().give_away(node(2));
  const bool has_other_hint = GENERATE(false, true);
  if (has_other_hint) cut_off(1);
  Door& door = scene.door(node(0));
  REQUIRE_FALSE(door.write({"other", "value", std::nullopt}, "one", door.mint_op()).error);
  scene.pass(5s);
  must_be_at_rest(scene);
  CHECK(found() == (has_other_hint ? "at-rest" : ""));
  CHECK(scene.history.excuses.uses("lost_member") > 0);
}

TEST_CASE_METHOD(Watched, "lost member: the others have to serve the keys that keep a majority") {
  kill(2);
  scene.injector->supervisor().give_away(node(2));
  kill(1);
  SECTION("a node that has nothing to rebuild") {
    CHECK_FALSE(agree_on_views(scene));
    CHECK(scene.report.violations.at(0).what.ends_with("does not serve"));
  }
  SECTION("a read") {
    judge_values(scene);
    CHECK(scene.report.violations.at(0).what.starts_with("a read at quorum is refused"));
  }
}

TEST_CASE_METHOD(Watched, "shown: a read that shows another write than the disks hold is found") {
  scene.history.set_owners(key(), three_owners());
  put(key(), value_of(7, 16));
  judge_values(scene);
  CHECK(found() == "shown phantom");  // the checker counts no unknown write as held
}

TEST_CASE_METHOD(Watched, "untrue: only possible owners bear a read out (owners are unknown)") {
  const bool all_may_own = GENERATE(false, true);
  scene.history.set_owners(key(), {});
  scene.history.may_own = [&](auto& name, auto&) { return all_may_own || name == node(0).name(); };
  ReadRecord read;
  read.key = key();
  read.level = "quorum";
  read.result = scene.door(node(0)).read(read.key, read.level);
  read.context = vector_of(read.result.context).value();
  scene.truth.judge(read);
  CHECK(found() == (all_may_own ? "" : " untrue"));
}

TEST_CASE_METHOD(Watched, "phantom: a listed key that nobody wrote is found") {
  put("other", "value");
  judge_values(scene);
  CHECK(found() == "phantom");
}

TEST_CASE_METHOD(Watched, "defaults: a confirmed change may vanish only with a later loss") {
  Defaults& defaults = scene.history.defaults;
  defaults.end(defaults.begin({"one", "one"}, now()), true, now());
  const bool is_later = GENERATE(false, true);
  scene.history.lost(node(0).name(), now() + (is_later ? 1ms : -1ms));
  CHECK(agree_on_defaults(scene) == is_later);
  CHECK(found() == (is_later ? "" : "defaults"));
}

TEST_CASE_METHOD(Watched, "core-members: a core that takes one of its own for dead is found") {
  Liveness liveness(scene);
  liveness.begin();
  scene.injector->heal();
  liveness.core().back()->die(Death::Kill);
  scene.pass(45s);
  liveness.must_serve();
  CHECK(found() == "core-members");
}

TEST_CASE("usurped: only the node with the old or empty disk may give way") {
  Watched cluster({GENERATE(Fault::OldCopy, Fault::Wipe)});
  const Error why{ErrorCode::StaleCopy, "another life"};
  cluster.scene.history.lost(cluster.node(0).name(), cluster.now());
  cluster.scene.standing.gives_way(cluster.node(0), why);
  CHECK(cluster.found().empty());
  cluster.scene.standing.gives_way(cluster.node(1), why);
  CHECK(cluster.found() == "usurped");
  const bool is_apart = GENERATE(false, true);
  if (is_apart) cluster.cut_off(2);
  cluster.scene.pass(40s);
  cluster.scene.standing.gives_way(cluster.node(0), why);
  CHECK(cluster.found() == (is_apart ? "usurped" : "usurped usurped"));
}

TEST_CASE("usurped: a copy that stood in excuses only nodes with copies, until all have met") {
  Watched cluster({}, 5);
  Scene& scene = cluster.scene;
  scene.copies = std::make_unique<Copies>(scene);
  scene.pass(4s);
  scene.world.cut(cluster.node(0).address(), cluster.node(1).address());
  Copies::Copy& copy = scene.copies->add(cluster.node(0), 0);
  scene.copies->start(copy);
  scene.copies->end(copy);
  const Error why{ErrorCode::StaleCopy, "another life"};
  scene.standing.gives_way(cluster.node(0), why);
  CHECK(scene.history.excuses.uses("copy_stood_in") == 1);
  scene.standing.gives_way(cluster.node(2), why);
  CHECK(cluster.found() == "usurped");

  scene.world.heal_all();
  scene.lose(cluster.node(0).name());
  scene.pass(40s);
  scene.standing.gives_way(cluster.node(0), why);
  CHECK(cluster.found() == "usurped usurped");
}

TEST_CASE_METHOD(Watched, "usurped: only a node that is out of reach may give way (copies)") {
  scene.copies = std::make_unique<Copies>(scene);
  scene.world.cut(node(0).address(), node(1).address());
  scene.pass(4s);
  const Error why{ErrorCode::StaleCopy, "another life"};
  scene.standing.gives_way(node(0), why);
  CHECK(found().empty());
  scene.standing.gives_way(node(2), why);
  CHECK(found() == "usurped");
}

TEST_CASE("usurped: a node may say that it has left only if the newest layout agrees") {
  Watched cluster({}, 4);
  Scene& scene = cluster.scene;
  SimProcess& leaver = cluster.node(0);
  scene.copies = std::make_unique<Copies>(scene);
  scene.pass(4s);
  membership::Layout with_leaver = *leaver.layout();
  ++with_leaver.version.series;
  for (std::size_t peer = 1; peer < 4; ++peer) {  // so that it is asked before it stops
    fake::LinkRules& link = scene.world.rules(leaver.address(), cluster.node(peer).address());
    link.latency_least = link.latency_most = 100ms;
  }
  leaver.leave([] {});
  REQUIRE(scene.world.run_until(
      [&] { return leaver.running() && leaver.not_ready() == "this node has left its cluster"; },
      60s));
  const bool is_member = GENERATE(false, true);
  if (is_member) cluster.note_layout([&](auto& layout) { layout = with_leaver; });
  scene.standing.ask();
  CHECK(cluster.found() == (is_member ? "usurped" : ""));
  CHECK(scene.history.excuses.uses("left_cluster") == (is_member ? 0 : 1));
}

TEST_CASE_METHOD(Watched, "stop: a pause excuses a slow stop only for its own length") {
  const Duration too_long = node(0).config().serve.drain() + 3s;
  node(0).host().pause();
  node(0).stop([] {});
  scene.pass(too_long);
  CHECK(found().empty());
  node(0).host().set_turn_cost(2 * too_long);
  node(0).host().resume();
  scene.pass(too_long);
  CHECK(found().starts_with("stop"));
}

TEST_CASE("late: only a write that a fault may have delayed is of unknown age") {
  FaultOptions faults;
  faults.on = {GENERATE(Fault::ClientCut, Fault::SlowCpu)};
  Watched cluster(faults.on);
  Scene& scene = cluster.scene;
  scene.injector = std::make_unique<FaultInjector>(scene.world, scene.nodes, scene.clients, faults);
  const auto is_judged = [&](Instant begun, const std::string& minter) {
    WriteRecord write;
    write.begun = begun;
    write.deadline = begun + 100ms;
    scene.world.run_for(2s);
    return scene.ledger.has_known_age(write, minter);
  };
  for (const auto& node : scene.nodes) CHECK(is_judged(cluster.now(), node->name()));
  scene.injector->start();
  REQUIRE(scene.world.run_until([&] { return !scene.injector->delays().empty(); }, 120s));
  scene.world.run_for(2ms);
  scene.injector->heal();
  const RequestDelay delay = scene.injector->delays().front();
  scene.world.run_for(5s);
  CHECK_FALSE(is_judged(delay.until + 5002ms, delay.node));
  CHECK(is_judged(delay.until + 5003ms, delay.node));
}

TEST_CASE_METHOD(Watched, "late: a pause excuses only the writes that it may have interrupted") {
  const bool is_of_client = GENERATE(false, true);
  fake::Node& host = is_of_client ? scene.clients[0]->host() : node(1).host();
  WriteRecord write;
  write.client = is_of_client ? 0 : 1;  // an unknown client may ask any node
  host.pause();
  scene.world.run_for(1s);
  host.resume();
  write.deadline = now() + 100ms;
  write.begun = now() - (is_of_client ? 1ms : 1001ms);
  scene.world.run_for(2s);
  CHECK_FALSE(scene.ledger.has_known_age(write, node(0).name()));
  write.begun += 2ms;
  CHECK(scene.ledger.has_known_age(write, node(0).name()));
}

TEST_CASE_METHOD(Watched, "untrue: dropped hints excuse only their holder, target and calls") {
  const std::string holder = node(0).name(), target = "127.0.0.9";
  const WriteRecord& write = scene.history.write(0);
  client::WriteResult reply = write.result;
  reply.replicas = {{"", target, "hinted", holder}};
  const auto is_excused_by = [&](const std::string& place, Duration after) {
    scene.history.excuses.grant("dropped_hints", place, Period::at(write.begun + after));
    const std::string before = found();
    scene.truth.judge(write, reply);
    return found() == before;
  };
  CHECK_FALSE(is_excused_by(hint_place(node(1).name(), target), 1ms));
  CHECK_FALSE(is_excused_by(hint_place(holder, node(1).name()), 1ms));
  CHECK_FALSE(is_excused_by(hint_place(holder, target), -1ms));
  CHECK(is_excused_by(hint_place(holder, target), 1ms));
}

TEST_CASE("untrue: rot excuses an unreadable disk only until a start finds its files sound") {
  Watched cluster({Fault::BadPages});
  const auto is_excused = [&](std::size_t node) {
    cluster.scene.pass(1s);
    return cluster.scene.history.excuses.covers("unseen_rot", cluster.node(node).name(),
                                                Period::since(cluster.now()));
  };
  cluster.kill(0);
  cluster.scene.lose(cluster.node(0).name());
  CHECK(is_excused(0));
  CHECK_FALSE(is_excused(1));
  cluster.node(0).start();
  CHECK_FALSE(is_excused(0));
}

TEST_CASE("joining: a node that stays away after a change of the ring is found") {
  Watched cluster({Fault::Shift});
  cluster.scene.finish_joining();
  REQUIRE(cluster.found().empty());
  cluster.kill(3);
  cluster.scene.finish_joining();
  CHECK(cluster.found() == "joining");
}

TEST_CASE_METHOD(Watched, "layout: an edit that fails, or a layout that no node takes, is found") {
  SECTION("an edit") {
    CHECK_FALSE(scene.layouts->must_choose([](auto&) -> Status { return invalid("no"); }));
  }
  SECTION("a layout") {
    note_layout([](auto& layout) { ++layout.version.series; });
    CHECK_FALSE(scene.layouts->must_settle());
  }
  CHECK(found() == "layout");
}

TEST_CASE_METHOD(Watched, "fork, votes: a layout that nobody chose is found (also beside copies)") {
  scene.copies = std::make_unique<Copies>(scene);
  note_layout([](auto&) {});
  CHECK(found().empty());
  note_layout([](auto& layout) { ++layout.next_keyspace_number; });
  CHECK(found() == "fork");
  note_layout([](auto& layout) { ++layout.version.number; });
  CHECK(found() == "fork votes");
}

TEST_CASE_METHOD(Watched, "holders: an owner may lack a write only if it lost data afterwards") {
  const bool is_later = GENERATE(false, true);
  scene.history.lost(node(0).name(), is_later ? now() : scene.history.write(0).begun - 1ms);
  scene.ledger.emptied(node(0).name());
  scene.ledger.emptied(node(1).name());
  note_layout([](auto& layout) {
    ++layout.version.series;
    ++layout.epoch;
  });
  CHECK(found() == (is_later ? "" : "holders"));
}

TEST_CASE_METHOD(Watched, "receipt: owners that fit no layout are found") {
  WriteRecord write = scene.history.write(0);
  scene.layouts->judge(write, write.result);
  CHECK(found().empty());
  write.result.replicas.pop_back();
  scene.layouts->judge(write, write.result);
  CHECK(found() == "receipt");
}

TEST_CASE("machines: two acknowledgements of one machine are no quorum") {
  RunOptions options = three_nodes();
  options.features[Feature::Machines] = true;
  Scene scene(options);
  scene.make_nodes();
  WriteRecord write;
  write.level = "quorum";
  client::WriteResult result = ok_write(dot_of(1, 1), {});
  result.replicas[0].address = scene.nodes.back()->name();
  result.replicas[1].address = scene.nodes.back()->machine().name();
  scene.layouts->judge(write, result);
  CHECK(scene.report.violations.at(0).rule == "machines");
}

TEST_CASE("absent: a member that does not serve beside the absent one is found") {
  Watched cluster({}, 4);
  cluster.kill(2);
  cluster.kill(3);
  change_amid_absences(cluster.scene);
  CHECK(cluster.found() == "absent");
}

TEST_CASE_METHOD(Watched, "serves: a read that fails beside one absent member is found") {
  // The read follows a change, which cannot end without a member if keys have fewer replicas.
  const membership::LayoutPtr drawn = scene.layouts->ledger().newest();
  for (const auto& keyspace : drawn->keyspaces) {
    if (keyspace.replication_factor >= kReplicas) continue;
    REQUIRE(scene.layouts->must_choose(
        [name = keyspace.name](auto& layout) { return alter_keyspace(layout, name, {3}); }));
    REQUIRE(scene.layouts->must_settle());
  }
  scene.workload.keys.resize(1);
  for (const auto& member : scene.nodes) scene.world.cut(Door::kAddress, member->address());
  change_amid_absences(scene);
  CHECK(found().starts_with("serves"));
}

TEST_CASE_METHOD(Watched, "copies: a refusal has to say where the copy's own node runs") {
  scene.copies = std::make_unique<Copies>(scene);
  scene.pass(4s);
  Copies::Copy& copy = scene.copies->add(node(0), 0);
  scene.copies->start(copy);
  REQUIRE(scene.world.run_until([&] { return copy.process->failed().has_value(); }, 120s));
  CHECK(found().empty());
  copy.process->on_other_boot({ErrorCode::StaleCopy, "another process runs"});
  copy.process->on_other_boot({ErrorCode::StaleCopy, "another process runs at 127.0.0.2:7401"});
  CHECK(found() == "copies copies");
}

TEST_CASE_METHOD(Watched, "copies: a node that stays away after its copies are gone is found") {
  scene.copies = std::make_unique<Copies>(scene);
  kill(0);
  scene.copies->retire();
  CHECK(found() == "copies");
}

TEST_CASE_METHOD(Watched, "copies: one in its node's place brings no write of another network") {
  scene.copies = std::make_unique<Copies>(scene);
  Copies& copies = *scene.copies;
  for (const unsigned network : {1U, 2U}) {
    Copies::Copy& copy = copies.add(node(network), network);
    copies.start(copy);
    copies.start(copy);
    copies.test_write(copy, "any");
  }
  REQUIRE(copies.take(node(1)));
  put("test1", Copies::test_value("test1"));
  copies.judge();
  CHECK(found().empty());
  put("test2", Copies::test_value("test2"));
  copies.judge();
  CHECK(found() == "copies");
}

TEST_CASE("members: a value of ours in the other cluster is found") {
  Scene scene(Watched::options_with({Fault::Stranger}, 3));
  REQUIRE(scene.settle_strangers());
  scene.strangers->judge();
  REQUIRE(scene.report.violations.empty());
  Door door(scene.world, {"127.0.7.1", node::NodeConfig().client_port}, Random(1));
  const std::string key = draw_key_names(scene.draw("keys"), 1).front();
  REQUIRE_FALSE(door.write({key, "ours", std::nullopt}, "one", door.mint_op()).error);
  scene.strangers->judge();
  CHECK(scene.report.violations.at(0).what.ends_with("it has data of ours"));
}

TEST_CASE("scratch: a second winner, and values that stay or go wrongly, are found") {
  Watched cluster({Fault::Keyspaces});
  Scratch& scratch = *cluster.scene.scratch;
  const Instant loss = cluster.now();
  cluster.scene.history.lost(cluster.node(0).name(), loss);
  cluster.scene.history.lost(cluster.node(1).name(), loss);
  client::ReadResult read;
  read.required = 2;
  read.values.push_back({"shown", ""});
  scratch.judge_creation("tmp1");
  scratch.judge_read(1, {{"shown", {1, loss}}, {"lost", {1, loss}}, {"old", {6, loss}}}, read);
  CHECK(cluster.found().empty());

  scratch.judge_creation("tmp1");
  scratch.judge_read(8, {{"shown", {1, loss}}}, read);
  scratch.judge_read(1, {{"lost", {1, loss + 1ms}}}, read);
  cluster.put(kScratchKey, "value");
  scratch.note_write(1);
  scratch.must_vanish();
  CHECK(cluster.found() == "winner truncated lost trash");
}

TEST_CASE("scratch: a value outlasts the loss of one disk of three, whatever faults the run has") {
  Watched cluster({Fault::Keyspaces, Fault::OldCopy});
  History& history = cluster.scene.history;
  const Instant begun = cluster.now();
  const std::string first = cluster.node(0).name(), second = cluster.node(1).name();
  history.lost(first, begun);
  std::string excuse;
  SECTION("one wipe") {}
  SECTION("another wipe before the write") { history.lost(second, begun - 1ms); }
  SECTION("another wipe since") {
    history.lost(second, begun);
    excuse = "lost_quorum";
  }
  SECTION("a recovery that leaves most owners") {
    cluster.scene.pass(5s);
    history.lost_most(begun, cluster.scene.keys_spared_by({first}));
  }
  SECTION("a recovery that spares no key") {
    history.lost_most(begun);
    excuse = "lost_quorum";
  }
  SECTION("an old disk that nobody need notice") {
    history.went_back(first, begun);
    excuse = "old_copy";
  }
  client::ReadResult read;
  read.required = 2;
  cluster.scene.scratch->judge_read(1, {{"value", {1, begun}}}, read);
  CHECK(cluster.found() == (excuse.empty() ? "lost" : ""));
  if (excuse.empty()) return;
  CHECK(history.excuses.uses(excuse) == 1);
  cluster.scene.scratch->judge_read(1, {{"later", {1, begun + 1ms}}}, read);
  CHECK(cluster.found() == "lost");
}

}  // namespace
}  // namespace parley::sim
