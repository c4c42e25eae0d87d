// Machines change, and addresses with them: as long as the seeds lead to one running member, all
// find each other again.
#include "tests/sim/run/quiet.h"
#include "tests/sim/truth/converge.h"
#include "tests/sim/truth/verdicts.h"

namespace parley::sim {
namespace {

constexpr Duration kFindMost = 30s;
constexpr Duration kServeMost = 3s;
constexpr Duration kPatience = 20s;  // for a replica that is down
constexpr const char* kNobody = "127.0.5.250";

struct Moving : Quiet {
  // `patience`: for whoever may run with a copy of a disk.
  explicit Moving(Duration patience = 1s) {
    scene.listings.may_appear("moved");
    put("moved", "there");
    for (const auto& one : scene.nodes) {
      REQUIRE(one->config().membership.takeover_timeout.set(patience).ok());
    }
  }

  SimProcess& node(std::size_t number) { return *scene.nodes[number]; }

  void end(std::size_t number, bool told) {
    if (!told) return kill(number);
    bool ended = false;
    node(number).stop([&ended] { ended = true; });
    REQUIRE(scene.world.run_until([&ended] { return ended; }, 30s));
  }
  void place(std::size_t number, const std::string& address) { node(number).move(address); }
  void start(std::size_t number, const std::vector<std::string>& seeds) {
    node(number).config().seeds.clear();
    for (const auto& seed : seeds) node(number).config().seeds.push_back({seed, 7401});
    scene.learn_addresses();
    node(number).start();
  }

  // Each of them takes each other one for alive, in bounded time.
  bool find_each_other(const std::vector<std::size_t>& who) {
    const Instant limit = scene.world.now() + kFindMost;
    Addresses names;
    for (const std::size_t one : who) names.insert(node(one).name());
    while (scene.world.now() < limit) {
      bool all = true;
      for (const std::size_t one : who) {
        const auto rows = scene.door(node(one)).gossip();
        all = all && rows.ok() && !rows->empty() && dead_in_core(*rows, names).empty();
      }
      if (all) return true;
      scene.pass(200ms);
    }
    return false;
  }

  // An address may be heard of a moment later than who is there.
  std::string get_soon(std::size_t from) {
    const Instant limit = scene.world.now() + kServeMost;
    std::string shown = get(node(from), "moved", "quorum");
    while (shown.starts_with(kRefused) && scene.world.now() < limit) {
      scene.pass(100ms);
      shown = get(node(from), "moved", "quorum");
    }
    return shown;
  }

  // Whoever knows one of them alone is served by it.
  void check_all_is_well() {
    CHECK(agree_on_members(scene));
    CHECK(agree_on_views(scene));
    for (const auto& one : scene.nodes) {
      INFO(one->name() << " at " << one->address());
      CHECK(get(*one, "moved", "quorum") == "there");
    }
    CHECK(converge(scene));
    judge_values(scene);
    CHECK(found().empty());
  }
};

}  // namespace

TEST_CASE("move: all nodes come back at new addresses, and one seed is right", "[move]") {
  Moving moving;
  const bool told = GENERATE(false, true);
  for (std::size_t i = 0; i < 3; ++i) moving.end(i, told);
  for (std::size_t i = 0; i < 3; ++i) moving.place(i, "127.0.5." + std::to_string(i + 1));
  // The first one is named by the others, and names one of them.
  moving.start(0, {kNobody, "127.0.5.2"});
  moving.start(1, {"127.0.0.1", "127.0.5.1"});
  moving.start(2, {"127.0.5.1", "127.0.0.2"});
  moving.check_all_is_well();
}

// To the others one that is paused or cut off looks like one that crashed. So its disk may be a
// copy, and it serves when every replica accepts it. With a member down, it is accepted after a
// second, and the timeout counts from then.
TEST_CASE("move: how soon a node serves at another address", "[move]") {
  struct Row {
    bool told;  // to stop
    bool moves, one_is_down;
    Duration least, most;
  };
  const Row row = GENERATE(values<Row>({{false, true, false, 0s, 500ms},
                                        {true, true, true, 0s, 1500ms},
                                        {false, false, true, 0s, 1500ms},
                                        {false, true, true, kPatience + 1s, kPatience + 1500ms}}));
  INFO(row.told << row.moves << row.one_is_down);
  Moving moving(kPatience);
  SimProcess& node = moving.node(0);
  if (row.one_is_down) moving.end(2, false);
  moving.end(0, row.told);
  moving.scene.world.run_for(kFindMost);
  if (row.moves) moving.place(0, "127.0.5.1");
  const Instant begun = moving.scene.world.now();
  node.start();
  CHECK(moving.scene.world.run_until([&node] { return node.ready(); }, row.most));
  CHECK(moving.scene.world.now() - begun >= row.least);
  // Killed again, it is where it was.
  moving.scene.world.run_for(1s);
  moving.end(0, false);
  node.start();
  CHECK(moving.scene.world.run_until([&node] { return node.ready(); }, 2s));
}

TEST_CASE("move: two move while the third is down, which comes back where it was", "[move]") {
  Moving moving;
  for (std::size_t i = 0; i < 3; ++i) moving.end(i, false);
  moving.place(1, "127.0.5.2");
  moving.place(2, "127.0.5.3");
  moving.start(1, {"127.0.0.1", "127.0.5.3"});
  moving.start(2, {"127.0.5.2"});
  CHECK(moving.find_each_other({1, 2}));
  CHECK(moving.get_soon(1) == "there");
  // What it was told when it was first started, and what it remembers, is of the past.
  moving.start(0, {"127.0.0.2", "127.0.0.3"});
  moving.check_all_is_well();
}

TEST_CASE("move: two swap their addresses", "[move]") {
  Moving moving;
  const bool third_runs = GENERATE(true, false);
  moving.end(0, false);
  moving.end(1, true);
  if (!third_runs) moving.end(2, false);
  moving.place(0, "127.0.0.2");
  moving.place(1, "127.0.0.1");
  moving.start(0, {"127.0.0.1", "127.0.0.2", "127.0.0.3"});
  moving.start(1, {"127.0.0.1", "127.0.0.2", "127.0.0.3"});
  CHECK(moving.find_each_other({0, 1}));
  if (!third_runs) moving.start(2, {"127.0.0.1"});
  moving.check_all_is_well();
}

TEST_CASE("move: a node goes to where another one was, which is somewhere else", "[move]") {
  Moving moving;
  moving.end(0, false);
  moving.end(1, false);
  moving.place(0, "127.0.5.1");
  moving.place(1, "127.0.0.1");
  moving.start(1, {"127.0.5.1"});  // nobody is there yet
  moving.scene.pass(5s);
  moving.start(0, {kNobody, "127.0.0.3"});
  moving.check_all_is_well();
}

}  // namespace parley::sim
