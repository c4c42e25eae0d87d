// The rules that decide between two boots with one node id.
#include "membership/identity/acceptance.h"

#include "tests/catch.h"
#include "tests/unit/membership/swim_bench.h"

namespace parley::membership {
namespace {

using Step = Acceptance::Step;

const Endpoint kHere{"127.0.0.1", 7401}, kThere{"127.0.0.9", 7401};
constexpr Instant kStart{Duration(1s)};
constexpr Duration kTakeover = 60s;

// This is boot 9 of a disk. Boots up to 5 kept no history, and of the later ones it has run boot 7.
BootHistory ninth_boot() {
  BootHistory history{.generation = 9, .nonce = 90, .untracked = 5};
  history.add(7, 70);
  return history;
}

// Takes a restarted node up to the state Announced, in a cluster with four other members.
void announce(Acceptance& boot) {
  boot.on_restart(false);
  REQUIRE(boot.on_saved(kStart, 1) == Step::AskMembers);
  REQUIRE(boot.on_answer(true) == Step::Announce);
  boot.on_announced(kStart, 4, std::nullopt);
}

struct Stage {
  explicit Stage(bool restarted = true) : boot(ninth_boot(), kHere, kTakeover) {
    if (restarted) announce(boot);
  }
  Step report(std::uint8_t by, Generation generation, std::uint64_t nonce, Liveness liveness,
              std::optional<Endpoint> where = std::nullopt) {
    boot.on_other_boot(now, {generation, nonce, liveness, std::move(where), id(by)});
    return decide();
  }
  Step met(Generation generation, std::uint64_t nonce, bool is_accepted) {
    boot.on_other_boot(now, {generation, nonce, Liveness::Alive, kThere, NodeId{}, is_accepted});
    return decide();
  }
  Step accepted(std::uint8_t by) {
    boot.on_accepted_by(id(by), now);
    return decide();
  }
  // It gives Accept for as long as the boot stays accepted, so that this differs from waiting.
  Step decide() {
    const Step step =
        boot.decide(now, {4, [this](const NodeId& node) { return !down.contains(node); }});
    return step == Step::Wait && boot.is_accepted() ? Step::Accept : step;
  }

  Instant now = kStart;
  std::set<NodeId> down;
  Acceptance boot;
};

TEST_CASE("boot history: tells which boots a disk includes", "[membership]") {
  const BootHistory history = ninth_boot();
  CHECK(history.includes(9, 90));
  CHECK(history.includes(9, 0));  // The reporter does not know its nonce.
  CHECK_FALSE(history.includes(9, 91));
  CHECK(history.includes(7, 70));
  CHECK_FALSE(history.includes(7, 71));  // A copy of the disk has counted on by itself.
  CHECK_FALSE(history.includes(8, 0));   // This disk has told nobody of its eighth boot.
  CHECK(history.includes(5, 1));
  CHECK_FALSE(history.includes(10, 0));

  BootHistory copied = history;
  copied.add(7, {70, 3});  // It was copied when the seventh boot had made three commits.
  CHECK(copied.includes(7, {70, 3}));
  CHECK_FALSE(copied.includes(7, {70, 4}));
  copied.is_rebuilding = true;
  CHECK(copied.includes(7, {70, 4}));
  CHECK_FALSE(copied.includes(7, {71, 0}));
  copied.is_rebuilding = false;
  CHECK(copied.includes(9, {90, 8}));  // The present boot cannot be ahead of its own disk.
  copied.add(7, {71, 2});              // It has rebuilt itself because of that one.
  CHECK(copied.includes(7, {71, 2}));
  CHECK(copied.includes(7, {70, 3}));
  CHECK_FALSE(copied.includes(7, {72, 0}));

  const BootHistory upgraded{
      .generation = 15, .nonce = 150, .untracked = 14, .untracked_commits = 6};
  CHECK(upgraded.includes(14, 0));
  CHECK(upgraded.includes(9, {90, 6}));
  CHECK_FALSE(upgraded.includes(9, {90, 7}));  // That boot stored more than this disk ever did.

  BootHistory many{.generation = 1, .nonce = 1, .untracked = 0};
  for (Generation boot = 1; boot <= 5000; ++boot) {
    many.generation = many.nonce = boot;
    many.add(boot, boot);
  }
  CHECK(many.boots.size() <= 1024);
  CHECK(many.includes(4990, 4990));
  CHECK_FALSE(many.includes(2, 2));
}

TEST_CASE("boot history: the next boot includes the last one up to the disk's commits",
          "[membership]") {
  const auto next = BootHistory::at_start({.generation = 10, .nonce = 100, .commits = 8},
                                          ninth_boot().to_save(3));
  CHECK(next.includes(9, {90, 8}));
  CHECK_FALSE(next.includes(9, {90, 9}));
  CHECK(next.includes(7, 70));
  CHECK_FALSE(next.includes(8, 0));
}

TEST_CASE("acceptance: a restart saves its boot, asks some members, and only then gossips",
          "[membership]") {
  Stage stage(false);
  Acceptance& boot = stage.boot;
  boot.on_restart(false);
  CHECK_FALSE(boot.is_accepted());
  CHECK(boot.waiting_for() == kAwaitsDisk);
  SECTION("alone it is accepted at once") {
    CHECK(boot.on_saved(kStart, 0) == Step::Announce);
    boot.on_announced(kStart, 0, kThere);
    CHECK(boot.is_settled());
  }
  SECTION("most of the answers are enough") {
    CHECK(boot.on_saved(kStart, 4) == Step::AskMembers);
    CHECK(boot.on_answer(true) == Step::Wait);
    CHECK(boot.on_answer(true) == Step::Wait);
    CHECK(boot.on_answer(true) == Step::Announce);
  }
  SECTION("if calls fail, it goes on when none is left") {
    boot.on_saved(kStart, 2);
    CHECK(boot.on_answer(false) == Step::Wait);
    CHECK(boot.on_answer(false) == Step::Announce);
  }
  SECTION("a boot at another address gets time to answer") {
    boot.on_saved(kStart, 1);
    CHECK(stage.report(2, 7, 70, Liveness::Alive, kThere) == Step::Wait);
    CHECK(boot.on_answer(true) == Step::AwaitOtherBoot);
    CHECK(boot.expects_rival());
    CHECK(boot.on_timeout() == Step::Announce);
  }
  SECTION("after a pause the members still get their time to object") {
    boot.on_saved(kStart, 1);
    stage.now += 5s;
    CHECK(stage.decide() == Step::Wait);
    boot.on_answer(false);
    boot.on_announced(stage.now, 4, std::nullopt);
    CHECK(stage.decide() == Step::Wait);
    stage.now += 1s;
    CHECK(stage.decide() == Step::Accept);
  }
}

TEST_CASE("acceptance: a node that was replaced needs a majority, and says so", "[membership]") {
  Stage stage(false);
  stage.boot.on_restart(true);
  stage.boot.on_saved(kStart, 1);
  stage.boot.on_answer(false);
  stage.boot.on_announced(kStart, 4, std::nullopt);
  stage.now += 1h;
  CHECK(stage.accepted(2) == Step::Wait);
  CHECK(stage.accepted(3) == Step::Wait);
  CHECK(stage.boot.waiting_for().starts_with("most members to take this node back"));
  CHECK(stage.accepted(4) == Step::Accept);
}

TEST_CASE("acceptance: a rebuild covers earlier boots that had this address", "[membership]") {
  BootHistory history = ninth_boot();
  history.is_rebuilding = true;
  Acceptance boot(history, kHere, kTakeover);
  announce(boot);
  const OtherBoot earlier{8, 80, Liveness::Alive, kHere, id(2)};
  CHECK(boot.rebuild_makes_up_for(earlier));
  OtherBoot other = earlier;
  other.at = kThere;  // It may still run.
  CHECK_FALSE(boot.rebuild_makes_up_for(other));
  other = earlier;
  other.generation = 10;  // The next boot has to exceed it.
  CHECK_FALSE(boot.rebuild_makes_up_for(other));
  boot.history().is_rebuilding = false;
  CHECK_FALSE(boot.rebuild_makes_up_for(earlier));
}

TEST_CASE("acceptance: what a member tells of another boot, before this one serves",
          "[membership]") {
  struct Row {
    Generation generation;
    std::uint64_t nonce;
    Liveness liveness;
    std::optional<Endpoint> where;
    Step step;
    bool doubted;
  };
  using enum Liveness;
  const std::vector<Row> rows = {
      // Behind this disk: it is asked for the next one soon.
      {7, 70, Alive, std::nullopt, Step::Wait, false},
      {7, 70, Dead, kThere, Step::Wait, false},
      {3, 33, Alive, kThere, Step::Wait, false},
      // Others that were here, where nobody else can listen: this disk is an old copy, whosever
      // generation is the higher one.
      {7, 71, Dead, kHere, Step::Rebuild, true},
      {9, 91, Left, kHere, Step::Rebuild, true},
      {12, 120, Alive, kHere, Step::Rebuild, true},
      {7, 71, Alive, kHere, Step::Rebuild, true},
      // Others that may come back, or live: nothing is served until that is clear.
      {8, 80, Left, kThere, Step::Wait, true},
      {12, 120, Dead, std::nullopt, Step::Wait, true},
      {7, 71, Alive, kThere, Step::Wait, true},
      {12, 120, Suspect, std::nullopt, Step::Wait, true},
  };
  for (const Row& row : rows) {
    INFO("boot " << row.generation << "/" << row.nonce << " " << to_text(row.liveness));
    Stage stage;
    CHECK(stage.report(2, row.generation, row.nonce, row.liveness, row.where) == Step::Wait);
    stage.now += 500ms;  // the others may know more
    CHECK(stage.decide() == row.step);
    CHECK(stage.boot.is_in_doubt() == row.doubted);
    CHECK(stage.boot.max_generation() == std::max<Generation>(9, row.generation));
  }
}

TEST_CASE("acceptance: an old copy elsewhere lets the process come back that had more",
          "[membership]") {
  Stage stage;
  CHECK(stage.report(2, 8, 80, Liveness::Left, kThere) == Step::Wait);
  CHECK(stage.boot.waiting_for().starts_with("the process that this disk was copied from"));
  CHECK(stage.boot.other_addresses().contains(kThere));  // it is asked there
  stage.now += kTakeover - 1s;
  CHECK(stage.report(3, 8, 80, Liveness::Dead, kThere) == Step::Wait);
  SECTION("it does") { CHECK(stage.met(10, 100, true) == Step::Exit); }
  SECTION("somebody says that it does, and it does not answer") {
    CHECK(stage.report(4, 8, 80, Liveness::Alive, kThere) == Step::Wait);
    stage.now += 1s;
    CHECK(stage.decide() == Step::Rebuild);
  }
  SECTION("it does not") {
    stage.now += 1s;
    CHECK(stage.decide() == Step::Rebuild);
    CHECK(stage.boot.max_generation() == 9);
  }
}

TEST_CASE("acceptance: what comes back from a place shows that this process is there",
          "[membership]") {
  Acceptance boot(ninth_boot(), std::nullopt,
                  kTakeover);  // behind a wildcard or translated address
  announce(boot);
  const OtherMembers members{4, [](const NodeId&) { return true; }};
  boot.on_other_boot(kStart, {12, 120, Liveness::Alive, kHere, id(2), true});
  CHECK(boot.decide(kStart, members) == Step::Wait);
  CHECK(boot.other_addresses().contains(kHere));
  boot.on_own_address(kHere);
  CHECK(boot.decide(kStart + 500ms, members) == Step::Rebuild);
}

TEST_CASE("acceptance: an old copy restarts above all that the others know", "[membership]") {
  Stage stage;
  CHECK(stage.report(2, 12, 120, Liveness::Left, kHere) == Step::Wait);
  CHECK(stage.report(3, 12, 120, Liveness::Left, kHere) == Step::Wait);
  CHECK(stage.report(4, 12, 120, Liveness::Left, kHere) == Step::Wait);
  CHECK(stage.report(5, 13, 130, Liveness::Left, kHere) == Step::Rebuild);
  CHECK(stage.boot.max_generation() == 13);
}

TEST_CASE("acceptance: whoever serves stays, whatever the generations", "[membership]") {
  for (const Generation other : {3U, 9U, 12U}) {
    Stage late;
    CHECK(late.met(other, 55, true) == Step::Exit);
    CHECK(late.boot.rival_address() == "127.0.0.9:7401");
    Stage serving(false);
    CHECK(serving.met(other, 55, false) == Step::Accept);
    CHECK(serving.met(other, 55, true) == Step::Accept);  // the others decide between these
  }
  // Neither serves: the earlier boot goes, and of one generation the lesser nonce.
  CHECK(Stage().met(8, 999, false) == Step::Wait);
  CHECK(Stage().met(9, 89, false) == Step::Wait);
  CHECK(Stage().met(9, 91, false) == Step::Exit);
  CHECK(Stage().met(10, 1, false) == Step::Exit);
}

TEST_CASE("acceptance: it serves when most of the others accept it, or nobody is there",
          "[membership]") {
  Stage stage;
  CHECK(stage.accepted(2) == Step::Wait);
  CHECK(stage.accepted(3) == Step::Wait);  // two of four are not most
  CHECK(stage.accepted(4) == Step::Accept);
  CHECK(stage.boot.is_accepted());

  Stage alone;
  alone.now += 999ms;
  CHECK(alone.decide() == Step::Wait);
  alone.now += 1ms;
  CHECK(alone.decide() == Step::Accept);

  Stage known;  // as one whose boot before this is over, where that was or here
  known.report(2, 7, 70, Liveness::Alive);
  known.report(2, 7, 70, Liveness::Alive, kHere);
  known.report(3, 7, 70, Liveness::Dead, kThere);
  known.now += 1s;
  CHECK(known.decide() == Step::Accept);

  Stage objected;  // a member accepts its earlier boot elsewhere, and may be right
  CHECK(objected.report(2, 7, 70, Liveness::Alive, kThere) == Step::Wait);
  CHECK(objected.boot.other_addresses().contains(kThere));
  objected.now += 10s;
  CHECK(objected.decide() == Step::Wait);
  SECTION("until it finds out that the earlier one is over") {
    CHECK(objected.accepted(2) == Step::Accept);
  }
  SECTION("or is gone itself") {
    objected.down.insert(id(2));
    CHECK(objected.decide() == Step::Accept);
  }
  SECTION("or most of the others accept this one") {
    objected.accepted(3);
    objected.accepted(4);
    CHECK(objected.accepted(5) == Step::Accept);
  }
}

TEST_CASE("acceptance: a doubt ends when nobody accepts the other boot any more", "[membership]") {
  Stage stage;
  CHECK(stage.report(2, 12, 120, Liveness::Alive, kThere) == Step::Wait);
  const Instant told = stage.now;
  for (const std::uint8_t member : std::vector<std::uint8_t>{3, 4, 5})
    CHECK(stage.accepted(member) == Step::Wait);
  stage.now += 6s;
  CHECK(stage.decide() == Step::Wait);           // who told of it still accepts it
  stage.boot.on_accepted_by(id(2), told - 1ms);  // an answer to what was asked before
  CHECK(stage.decide() == Step::Wait);
  CHECK(stage.accepted(2) == Step::Rebuild);
  CHECK(stage.boot.max_generation() == 12);
}

TEST_CASE("acceptance: a doubt ends in time where whoever raised it is lost", "[membership]") {
  Stage stage;
  stage.report(2, 12, 120, Liveness::Alive, kThere);
  stage.down = {id(2), id(4), id(5)};
  stage.now += kTakeover;
  CHECK(stage.decide() == Step::Wait);  // nobody is there who could give what is missing here
  CHECK(stage.accepted(3) == Step::Rebuild);

  Stage early;
  early.report(2, 12, 120, Liveness::Alive, kThere);
  early.down = stage.down;
  early.now += kTakeover - 1ms;
  CHECK(early.accepted(3) == Step::Wait);
  early.now += 1ms;
  CHECK(early.decide() == Step::Rebuild);
}

TEST_CASE("acceptance: one that serves goes only when most of the others took another for it",
          "[membership]") {
  Stage stage(false);
  CHECK(stage.report(2, 12, 120, Liveness::Alive, kThere) == Step::Accept);
  CHECK(stage.report(3, 12, 120, Liveness::Alive, kThere) == Step::Accept);
  CHECK_FALSE(stage.boot.is_in_doubt());
  SECTION("where half of them did, the earlier boot stays") {
    CHECK(stage.report(2, 8, 80, Liveness::Alive, kThere) == Step::Exit);
  }
  SECTION("they did") {
    CHECK(stage.report(4, 12, 120, Liveness::Alive) == Step::Exit);
    CHECK(stage.boot.rival_address() == "127.0.0.9:7401");
  }
  SECTION("they come back to it") {
    CHECK(stage.accepted(2) == Step::Accept);
    CHECK(stage.report(4, 12, 120, Liveness::Alive, kThere) == Step::Accept);
    CHECK(stage.boot.objections().size() == 2);
  }
  SECTION("the other one is over, and who knew it insists: what it was told is missing here") {
    CHECK(stage.report(2, 12, 120, Liveness::Dead, kThere) == Step::Accept);
    stage.now += 10s;
    CHECK(stage.decide() == Step::Rebuild);
  }
  SECTION("the other one is over, and who knew it has forgotten that") {
    CHECK(stage.report(2, 12, 120, Liveness::Dead, kThere) == Step::Accept);
    stage.now += 5s;
    CHECK(stage.accepted(2) == Step::Accept);
    stage.now += 5s;
    stage.down.insert(id(3));
    CHECK(stage.decide() == Step::Accept);
  }
  SECTION("news of its own earlier boots is none") {
    CHECK(stage.report(4, 7, 70, Liveness::Dead) == Step::Accept);
    CHECK(stage.boot.objections().size() == 2);
  }
}

TEST_CASE("acceptance: machines decide whether one that serves was replaced", "[membership]") {
  // Nodes 2 and 3 have a machine each, and 4 to 6 share one.
  const auto are_most = [](const std::set<NodeId>& nodes) {
    return nodes.contains(id(2)) && nodes.contains(id(3));
  };
  const bool small_ones_object = GENERATE(false, true);
  Stage stage(false);
  for (std::uint8_t node = 2; node <= 6; ++node) {
    if ((node <= 3) == small_ones_object) {
      stage.report(node, 12, 120, Liveness::Alive, kThere);
    } else {
      stage.accepted(node);
    }
  }
  const OtherMembers members{5, [](const NodeId&) { return true; }, are_most};
  CHECK(stage.boot.decide(stage.now, members) == (small_ones_object ? Step::Exit : Step::Wait));
}

}  // namespace
}  // namespace parley::membership
