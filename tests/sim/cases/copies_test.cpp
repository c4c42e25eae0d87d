// A backup's copies run beside the nodes: whoever lives and serves stays, and whoever comes in the
// place of one that is gone has first what the others have.
#include <algorithm>

#include "tests/sim/run/quiet.h"
#include "tests/sim/truth/converge.h"

namespace parley::sim {
namespace {

constexpr unsigned kClosed = 1;
constexpr Duration kMeet = 15s;
constexpr Duration kRebuildMost = 60s;
constexpr const char* kPatience = "10s";

struct Beside : Quiet {
  Beside() {
    scene.copies = std::make_unique<Copies>(scene);
    for (const auto& one : scene.nodes) {  // what they have now is the copies' too
      REQUIRE(one->config().set_option("membership.takeover_timeout", kPatience).ok());
    }
    put("before", "old");
  }

  SimProcess& node(std::size_t number) { return *scene.nodes[number]; }
  Copies& copies() { return *scene.copies; }

  // Each life is one more than the node's, and is heard by whoever is in the same network.
  void live_elsewhere(int lives) {
    for (int i = 0; i < lives; ++i) {
      for (const auto& copy : copies().all()) copies().start(*copy);
      scene.pass(3s);
    }
  }
  // Copies of all, or of the first one, with more lives than the nodes have had. `restarted`: the
  // nodes have had another life since the backup.
  void copy(bool all, bool restarted) {
    for (std::size_t i = 0; i < (all ? 3 : 1); ++i) copies().add(node(i), kClosed);
    for (std::size_t i = 0; i < 3 && restarted; ++i) {
      kill(i);
      node(i).start();
      REQUIRE(scene.world.run_until([this, i] { return node(i).ready(); }, 10s));
      scene.pass(3s);
    }
    live_elsewhere(4);
    put("after", "new");
  }

  bool is_member(std::size_t number) {
    const auto rows = scene.door(node(1)).gossip();
    return rows.ok() && std::any_of(rows->begin(), rows->end(), [&](const auto& row) {
             return row.address == node(number).name() && row.liveness == "alive";
           });
  }
  // The others take this process for the first node. From then on, whenever it answers, it has what
  // they have.
  void comes_in_its_place(const SimProcess& one) {
    const Instant limit = scene.world.now() + kRebuildMost;
    while (!is_member(0) && scene.world.now() < limit) scene.pass(50ms);
    int answers = 0;
    for (; answers < 20 && scene.world.now() < limit; scene.pass(100ms)) {
      CHECK(get(node(1), "after", "quorum") == "new");
      const std::string shown = get(one, "after", "one");
      if (shown.starts_with(kRefused)) continue;
      INFO(one.address() << ", answer " << answers++);
      REQUIRE(shown == "new");
    }
    const auto waits_for = scene.door(const_cast<SimProcess&>(one)).readiness();
    INFO((one.failed()     ? one.failed()->message
          : waits_for.ok() ? *waits_for
                           : waits_for.error().message));
    CHECK(answers == 20);
  }
  // Not by pass(), which starts again whatever ended.
  std::string refusal_of(SimProcess& one) {
    scene.world.run_until([&one] { return one.failed().has_value(); }, kMeet);
    return one.failed() ? one.failed()->message : "it was not refused";
  }
  void check_the_nodes_stay(bool copies_are_refused) {
    const std::uint64_t lives = node(0).lives();
    for (std::size_t i = 0; i < 3; ++i) {
      INFO(node(i).name() << (node(i).failed() ? ": " + node(i).failed()->message : ""));
      CHECK(node(i).lives() == lives);
      CHECK_FALSE(node(i).failed());
      CHECK(get(node(i), "after", "quorum") == "new");
    }
    for (const auto& copy : copies().all()) {
      INFO(copy->process->address());
      if (copies_are_refused) CHECK(copy->process->failed());
    }
    CHECK(agree_on_members(scene));
    CHECK(agree_on_views(scene));
    copies().judge();
    CHECK(found().empty());
  }
};

}  // namespace

TEST_CASE("copies: started more often in a closed network, they end no node when it opens",
          "[copies]") {
  Beside beside;
  const bool all = GENERATE(false, true);
  const bool anew = GENERATE(false, true);  // they are started once more where they meet the nodes
  beside.copy(all, GENERATE(false, true));
  for (const auto& copy : beside.copies().all()) {
    beside.copies().test_write(*copy, "any");
    if (anew) beside.scene.pass(3s);
    if (anew) beside.copies().end(*copy);
  }
  beside.scene.pass(3s);
  beside.copies().open(kClosed);
  for (const auto& copy : beside.copies().all()) {
    if (anew) beside.copies().start(*copy);
  }
  beside.scene.pass(kMeet);
  beside.check_the_nodes_stay(anew);
}

TEST_CASE("copies: two of one node, started beside it at once, are refused", "[copies]") {
  Beside beside;
  beside.put("after", "new");
  for (int i = 0; i < 2; ++i) beside.copies().add(beside.node(1), 0);
  for (int i = 0; i < 3; ++i) {
    for (const auto& copy : beside.copies().all()) beside.copies().start(*copy);
    beside.scene.pass(kMeet);
  }
  beside.check_the_nodes_stay(true);
}

TEST_CASE("copies: one that was refused takes its node's place when that is gone for good",
          "[copies]") {
  Beside beside;
  beside.copy(false, true);
  auto& copy = *beside.copies().all().front();
  beside.copies().open(kClosed);
  beside.copies().start(copy);
  CHECK(beside.refusal_of(*copy.process).find("127.0.0.1:7401") != std::string::npos);
  beside.kill(0);
  beside.scene.world.run_for(kMeet);
  beside.copies().start(copy);
  beside.comes_in_its_place(*copy.process);
  // Now it is the node: whoever was before does not end it, and is told where it is.
  beside.node(0).start();
  CHECK(beside.refusal_of(beside.node(0)).find(copy.process->address()) != std::string::npos);
  CHECK(beside.get(*copy.process, "after", "quorum") == "new");
  // And comes back when that one is gone.
  beside.copies().end(copy);
  beside.node(0).die(Death::Kill);
  beside.scene.world.run_for(kMeet);
  beside.node(0).start();
  beside.comes_in_its_place(beside.node(0));
  CHECK(agree_on_members(beside.scene));
}

// A supervisor starts a snapshot of a running node again and again.
TEST_CASE("copies: one that was refused does not take the place of a node that restarts",
          "[copies]") {
  Beside beside;
  auto& copy = beside.copies().add(beside.node(0), 0);
  beside.put("after", "new");
  beside.scene.pass(7s);  // the others hear how much the node has stored
  const int refusals = GENERATE(0, 1, 3);
  for (int i = 0; i < refusals; ++i) {
    beside.copies().start(copy);
    CHECK(beside.refusal_of(*copy.process).find("127.0.0.1:7401") != std::string::npos);
  }
  beside.kill(0);
  beside.scene.world.run_for(500ms);
  beside.copies().start(copy);
  beside.scene.world.run_for(2s);
  beside.node(0).start();
  CHECK(beside.refusal_of(*copy.process).find("127.0.0.1:7401") != std::string::npos);
  CHECK(beside.scene.world.run_until([&beside] { return beside.node(0).ready(); }, 10s));
  CHECK_FALSE(beside.node(0).failed());
}

TEST_CASE("copies: one is put in its node's place after it was started elsewhere", "[copies]") {
  Beside beside;
  beside.copy(GENERATE(false, true), true);
  const auto image = beside.copies().take(beside.node(0));
  REQUIRE(image);
  beside.kill(0);
  beside.scene.lose(beside.node(0).name());
  beside.node(0).disk().restore(*image);
  beside.scene.world.run_for(GENERATE(Duration(0ms), Duration(kMeet)));
  beside.node(0).start();
  beside.comes_in_its_place(beside.node(0));
  CHECK(agree_on_members(beside.scene));
}

// A snapshot of a running node's disk. That node had no other life since, but stored more.
TEST_CASE("copies: one of a life that went on has first what the others have too", "[copies]") {
  Beside beside;
  const bool all = GENERATE(false, true);
  beside.copy(all, false);
  // The others hear how much it has stored. `Standing` is sure of that later, and ends copies that
  // have served beside others before.
  beside.scene.pass(all ? 7s : 1s);
  auto& copy = *beside.copies().all().front();
  beside.copies().end(copy);
  beside.kill(0);
  beside.scene.world.run_for(kMeet);
  beside.copies().open(kClosed);
  beside.copies().start(copy);
  beside.comes_in_its_place(*copy.process);
}

// Two replicas go on together, cut off from the third one, and a copy of one of them is started
// beside that.
TEST_CASE("copies: while a replica may count on the node, its copy counts for nothing",
          "[copies]") {
  Beside beside;
  auto& copy = beside.copies().add(beside.node(0), 0);
  for (const std::size_t away : {0U, 1U}) {
    for (const std::string& there : {beside.node(2).address(), copy.process->address()}) {
      beside.scene.world.cut(beside.node(away).address(), there);
    }
  }
  beside.scene.world.run_for(kMeet);
  beside.copies().start(copy);
  Door& door = beside.scene.door(beside.node(0));
  const auto written = door.write({"after", "new", std::nullopt}, "quorum", door.mint_op());
  CHECK(written.outcome == client::Outcome::Ok);
  for (int i = 0; i < 15; ++i) {
    beside.scene.world.run_for(500ms);
    CHECK(beside.get(beside.node(2), "before", "quorum").starts_with(kRefused));
  }
  CHECK_FALSE(copy.process->ready());
  beside.scene.world.heal_all();
  beside.scene.pass(kMeet);
  CHECK(beside.get(beside.node(2), "after", "quorum") == "new");
}

// The one that is left tells what became of the other, in the name of a node that the others know.
TEST_CASE("copies: what they say of another one ends no node", "[copies]") {
  Beside beside;
  const std::size_t nodes = GENERATE(2U, 3U);
  for (std::size_t i = nodes; i > 0; --i) beside.copies().add(beside.node(i % nodes), kClosed);
  beside.live_elsewhere(1);
  beside.scene.pass(kMeet);  // they take each other for the nodes
  beside.copies().open(kClosed);
  beside.scene.pass(3s);
  beside.copies().end(*beside.copies().all().back());
  beside.scene.pass(kMeet);
  for (std::size_t i = 0; i < 3; ++i) CHECK(beside.node(i).lives() == 1);
  CHECK(beside.found().empty());
}

// Snapshots of volumes are not taken in the same moment: each of them knows others further than
// their own disks do, and all of them rebuild themselves.
TEST_CASE("copies: a whole cluster that is put back from snapshots serves again", "[copies]") {
  Beside beside;
  std::vector<DiskImage> images;
  for (int round = 0; round < 2; ++round) {
    for (std::size_t i = 0; i < 3; ++i) {
      beside.scene.pass(11s);
      if (round == 1) images.push_back(beside.node(i).disk().durable_image());
    }
  }
  beside.put("after", "new");
  beside.scene.pass(30s);
  for (std::size_t i = 0; i < 3; ++i) beside.kill(i);
  for (std::size_t i = 0; i < 3; ++i) {
    beside.scene.lose(beside.node(i).name());
    beside.node(i).disk().restore(images[i]);
    beside.node(i).start();
  }
  const auto all_serve = [&beside] {
    for (std::size_t i = 0; i < 3; ++i) {
      if (beside.get(beside.node(i), "before", "all") != "old") return false;
    }
    return true;
  };
  const Instant limit = beside.scene.world.now() + kRebuildMost;
  while (!all_serve() && beside.scene.world.now() < limit) beside.scene.pass(200ms);
  CHECK(all_serve());
  CHECK(agree_on_members(beside.scene));
}

// Both have their second life: the copy's is told to the others first.
TEST_CASE("copies: a node that moves is where it is, not where its copy was", "[copies]") {
  Beside beside;
  auto& copy = beside.copies().add(beside.node(0), kClosed);
  beside.live_elsewhere(1);
  beside.copies().open(kClosed);
  beside.scene.pass(5s);
  beside.copies().end(copy);
  beside.kill(0);
  beside.scene.pass(3s);
  beside.node(0).move("127.0.5.1");
  beside.scene.learn_addresses();
  beside.node(0).start();
  REQUIRE(beside.scene.world.run_until([&beside] { return beside.node(0).ready(); }, kMeet));
  beside.scene.pass(3s);
  Door plain(beside.scene.world, beside.node(1).client_endpoint(), Random(1));
  const auto rows = plain.gossip();
  REQUIRE(rows.ok());
  CHECK(std::any_of(rows->begin(), rows->end(),
                    [](const auto& row) { return row.address == "127.0.5.1"; }));
  beside.copies().start(copy);
  beside.scene.pass(kMeet);
  CHECK(beside.node(0).lives() == 2);
  CHECK(beside.found().empty());
}

}  // namespace parley::sim
