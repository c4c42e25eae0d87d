// The rule that decides between two lives of one node id.
#include "membership/identity/own_life.h"

#include "tests/catch.h"
#include "tests/unit/membership/swim_bench.h"

namespace parley::membership {
namespace {

using Verdict = OwnLife::Verdict;

const Endpoint kHere{"127.0.0.1", 7401}, kThere{"127.0.0.9", 7401};
constexpr Instant kStart{Duration(1s)};
constexpr Duration kPatience = 60s;

// Life 9 of a disk that told the others of 7 and 9; up to 5 all is settled.
const Lineage kLineage{9, 90, 5, {{{7, 70}, 0}, {{9, 90}, 0}}};

struct Stage {
  explicit Stage(bool restarted = true) : life(kLineage, kHere, kPatience) {
    if (restarted) life.introduce(now);
  }
  Verdict told(std::uint8_t by, Generation generation, std::uint64_t nonce, Liveness liveness,
               std::optional<Endpoint> where = std::nullopt) {
    life.hear(now, {generation, nonce, liveness, std::move(where), id(by), true});
    return judge();
  }
  Verdict met(Generation generation, std::uint64_t nonce, bool serves) {
    life.hear(now, {generation, nonce, Liveness::Alive, kThere, NodeId{}, serves});
    return judge();
  }
  Verdict accepted(std::uint8_t by) {
    life.accepted(id(by), now);
    return judge();
  }
  Verdict judge() {
    return life.judge(now, {4, [this](const NodeId& node) { return !down.contains(node); }});
  }

  Instant now = kStart;
  std::set<NodeId> down;
  OwnLife life;
};

TEST_CASE("lineage: which lives are behind a disk", "[membership]") {
  CHECK(kLineage.holds(9, 90));
  CHECK(kLineage.holds(9, 0));  // its nonce is not known to who tells of it
  CHECK_FALSE(kLineage.holds(9, 91));
  CHECK(kLineage.holds(7, 70));
  CHECK_FALSE(kLineage.holds(7, 71));  // a copy of the disk counted on by itself
  CHECK_FALSE(kLineage.holds(8, 0));   // this disk told nobody of its eighth life
  CHECK(kLineage.holds(5, 1));
  CHECK_FALSE(kLineage.holds(10, 0));

  Lineage copied = kLineage;  // when the seventh life had made three commits
  copied.told = {{{7, 70}, 3}};
  CHECK(copied.holds(7, {70, 3}));
  CHECK_FALSE(copied.holds(7, {70, 4}));  // it went on
  copied.rebuilding = true;
  CHECK(copied.holds(7, {70, 4}));
  CHECK_FALSE(copied.holds(7, {71, 0}));
  copied.rebuilding = false;
  CHECK(copied.holds(9, {90, 8}));    // the disk's own life cannot be ahead of it
  add_life(copied.told, 7, {71, 2});  // it rebuilt itself because of that one
  CHECK(copied.holds(7, {71, 2}));
  CHECK(copied.holds(7, {70, 3}));
  CHECK_FALSE(copied.holds(7, {72, 0}));

  Lineage upgraded{15, 150, 14, {}};  // the fourteenth life was the last of an earlier version
  upgraded.settled_commits = 6;
  CHECK(upgraded.holds(14, 0));
  CHECK(upgraded.holds(9, {90, 6}));
  CHECK_FALSE(upgraded.holds(9, {90, 7}));  // that life stored more than this disk ever did

  Lineage many{1, 1, 0, {}};
  for (Generation life = 1; life <= 5000; ++life) {
    many.generation = many.nonce = life;
    many.add(life, life);
  }
  CHECK(many.told.size() <= 1024);
  CHECK(many.holds(4990, 4990));
  CHECK_FALSE(many.holds(2, 2));  // forgotten: better one rebuild too many
}

TEST_CASE("own life: a rebuild covers earlier lives that ran in this place", "[membership]") {
  Lineage lineage = kLineage;
  lineage.rebuilding = true;
  OwnLife life(lineage, kHere, kPatience);
  life.introduce(kStart);
  const OtherLife earlier{8, 80, Liveness::Alive, kHere, id(2)};
  CHECK(life.rebuilds_past(earlier));
  OtherLife other = earlier;
  other.at = kThere;  // it may still run
  CHECK_FALSE(life.rebuilds_past(other));
  other = earlier;
  other.generation = 10;  // the next life has to be above it
  CHECK_FALSE(life.rebuilds_past(other));
  lineage.rebuilding = false;
  life.set_lineage(lineage);
  CHECK_FALSE(life.rebuilds_past(earlier));
}

TEST_CASE("own life: what a member tells of another life, before this one serves", "[membership]") {
  struct Row {
    Generation generation;
    std::uint64_t nonce;
    Liveness liveness;
    std::optional<Endpoint> where;
    Verdict verdict;
    bool doubted;
  };
  using enum Liveness;
  const std::vector<Row> rows = {
      // Behind this disk: it is asked for the next one soon.
      {7, 70, Alive, std::nullopt, Verdict::Wait, false},
      {7, 70, Dead, kThere, Verdict::Wait, false},
      {3, 33, Alive, kThere, Verdict::Wait, false},
      // Others that were here, where nobody else can listen: this disk is an old copy, whosever
      // generation is the higher one.
      {7, 71, Dead, kHere, Verdict::BeginAgain, true},
      {9, 91, Left, kHere, Verdict::BeginAgain, true},
      {12, 120, Alive, kHere, Verdict::BeginAgain, true},
      {7, 71, Alive, kHere, Verdict::BeginAgain, true},
      // Others that may come back, or live: nothing is served until that is clear.
      {8, 80, Left, kThere, Verdict::Wait, true},
      {12, 120, Dead, std::nullopt, Verdict::Wait, true},
      {7, 71, Alive, kThere, Verdict::Wait, true},
      {12, 120, Suspect, std::nullopt, Verdict::Wait, true},
  };
  for (const Row& row : rows) {
    INFO("life " << row.generation << "/" << row.nonce << " " << to_text(row.liveness));
    Stage stage;
    CHECK(stage.told(2, row.generation, row.nonce, row.liveness, row.where) == Verdict::Wait);
    stage.now += 500ms;  // the others may know more
    CHECK(stage.judge() == row.verdict);
    CHECK(stage.life.doubted() == row.doubted);
    CHECK(stage.life.highest() == std::max<Generation>(9, row.generation));
  }
}

TEST_CASE("own life: an old copy elsewhere lets the process come back that had more",
          "[membership]") {
  Stage stage;
  CHECK(stage.told(2, 8, 80, Liveness::Left, kThere) == Verdict::Wait);
  CHECK(stage.life.awaits_return());
  CHECK(stage.life.places().contains(kThere));  // it is asked there
  stage.now += kPatience - 1s;
  CHECK(stage.told(3, 8, 80, Liveness::Dead, kThere) == Verdict::Wait);
  SECTION("it does") { CHECK(stage.met(10, 100, true) == Verdict::Refused); }
  SECTION("somebody says that it does, and it does not answer") {
    CHECK(stage.told(4, 8, 80, Liveness::Alive, kThere) == Verdict::Wait);
    stage.now += 1s;
    CHECK(stage.judge() == Verdict::BeginAgain);
  }
  SECTION("it does not") {
    stage.now += 1s;
    CHECK(stage.judge() == Verdict::BeginAgain);
    CHECK(stage.life.highest() == 9);
  }
}

TEST_CASE("own life: what comes back from a place shows that this process is there",
          "[membership]") {
  OwnLife life(kLineage, std::nullopt, kPatience);  // behind a wildcard or translated address
  life.introduce(kStart);
  const Company company{4, [](const NodeId&) { return true; }};
  life.hear(kStart, {12, 120, Liveness::Alive, kHere, id(2), true});
  CHECK(life.judge(kStart, company) == Verdict::Wait);
  CHECK(life.places().contains(kHere));
  life.is_at(kHere);
  CHECK(life.judge(kStart + 500ms, company) == Verdict::BeginAgain);
}

TEST_CASE("own life: an old copy begins again above all that the others know", "[membership]") {
  Stage stage;
  CHECK(stage.told(2, 12, 120, Liveness::Left, kHere) == Verdict::Wait);
  CHECK(stage.told(3, 12, 120, Liveness::Left, kHere) == Verdict::Wait);
  CHECK(stage.told(4, 12, 120, Liveness::Left, kHere) == Verdict::Wait);
  CHECK(stage.told(5, 13, 130, Liveness::Left, kHere) == Verdict::BeginAgain);
  CHECK(stage.life.highest() == 13);
}

TEST_CASE("own life: whoever serves stays, whatever the generations", "[membership]") {
  for (const Generation other : {3U, 9U, 12U}) {
    Stage late;
    CHECK(late.met(other, 55, true) == Verdict::Refused);
    CHECK(late.life.rival_at() == "127.0.0.9:7401");
    Stage serving(false);
    CHECK(serving.met(other, 55, false) == Verdict::Serve);
    CHECK(serving.met(other, 55, true) == Verdict::Serve);  // the others decide between these
  }
  // Neither serves: the earlier life goes, and of one generation the lesser nonce.
  CHECK(Stage().met(8, 999, false) == Verdict::Wait);
  CHECK(Stage().met(9, 89, false) == Verdict::Wait);
  CHECK(Stage().met(9, 91, false) == Verdict::Refused);
  CHECK(Stage().met(10, 1, false) == Verdict::Refused);
}

TEST_CASE("own life: it serves when most of the others hold with it, or nobody is there",
          "[membership]") {
  Stage stage;
  CHECK(stage.accepted(2) == Verdict::Wait);
  CHECK(stage.accepted(3) == Verdict::Wait);  // two of four are not most
  CHECK(stage.accepted(4) == Verdict::Serve);
  CHECK(stage.life.serves());

  Stage alone;
  alone.now += 999ms;
  CHECK(alone.judge() == Verdict::Wait);
  alone.now += 1ms;
  CHECK(alone.judge() == Verdict::Serve);

  Stage known;  // as one whose life before this is over, where that was or here
  known.told(2, 7, 70, Liveness::Alive);
  known.told(2, 7, 70, Liveness::Alive, kHere);
  known.told(3, 7, 70, Liveness::Dead, kThere);
  known.now += 1s;
  CHECK(known.judge() == Verdict::Serve);

  Stage objected;  // a member holds with its earlier life elsewhere, and may be right
  CHECK(objected.told(2, 7, 70, Liveness::Alive, kThere) == Verdict::Wait);
  CHECK(objected.life.places().contains(kThere));
  objected.now += 10s;
  CHECK(objected.judge() == Verdict::Wait);
  SECTION("until it finds out that the earlier one is over") {
    CHECK(objected.accepted(2) == Verdict::Serve);
  }
  SECTION("or is gone itself") {
    objected.down.insert(id(2));
    CHECK(objected.judge() == Verdict::Serve);
  }
  SECTION("or most of the others hold with this one") {
    objected.accepted(3);
    objected.accepted(4);
    CHECK(objected.accepted(5) == Verdict::Serve);
  }
}

TEST_CASE("own life: a doubt ends when nobody holds with the other life any more", "[membership]") {
  Stage stage;
  CHECK(stage.told(2, 12, 120, Liveness::Alive, kThere) == Verdict::Wait);
  const Instant told = stage.now;
  for (const std::uint8_t member : std::vector<std::uint8_t>{3, 4, 5})
    CHECK(stage.accepted(member) == Verdict::Wait);
  stage.now += 6s;
  CHECK(stage.judge() == Verdict::Wait);   // who told of it still holds with it
  stage.life.accepted(id(2), told - 1ms);  // an answer to what was asked before
  CHECK(stage.judge() == Verdict::Wait);
  CHECK(stage.accepted(2) == Verdict::BeginAgain);
  CHECK(stage.life.highest() == 12);
}

TEST_CASE("own life: a doubt ends in time where whoever raised it is lost", "[membership]") {
  Stage stage;
  stage.told(2, 12, 120, Liveness::Alive, kThere);
  stage.down = {id(2), id(4), id(5)};
  stage.now += kPatience;
  CHECK(stage.judge() == Verdict::Wait);  // nobody is there who could give what is missing here
  CHECK(stage.accepted(3) == Verdict::BeginAgain);

  Stage early;
  early.told(2, 12, 120, Liveness::Alive, kThere);
  early.down = stage.down;
  early.now += kPatience - 1ms;
  CHECK(early.accepted(3) == Verdict::Wait);
  early.now += 1ms;
  CHECK(early.judge() == Verdict::BeginAgain);
}

TEST_CASE("own life: one that serves goes only when most of the others took another for it",
          "[membership]") {
  Stage stage(false);
  CHECK(stage.told(2, 12, 120, Liveness::Alive, kThere) == Verdict::Serve);
  CHECK(stage.told(3, 12, 120, Liveness::Alive, kThere) == Verdict::Serve);
  CHECK_FALSE(stage.life.doubted());
  SECTION("where half of them did, the earlier life stays") {
    CHECK(stage.told(2, 8, 80, Liveness::Alive, kThere) == Verdict::Refused);
  }
  SECTION("they did") {
    CHECK(stage.told(4, 12, 120, Liveness::Alive) == Verdict::Refused);
    CHECK(stage.life.rival_at() == "127.0.0.9:7401");
  }
  SECTION("they come back to it") {
    CHECK(stage.accepted(2) == Verdict::Serve);
    CHECK(stage.told(4, 12, 120, Liveness::Alive, kThere) == Verdict::Serve);
    CHECK(stage.life.objections().size() == 2);
  }
  SECTION("the other one is over, and who knew it insists: what it was told is missing here") {
    CHECK(stage.told(2, 12, 120, Liveness::Dead, kThere) == Verdict::Serve);
    stage.now += 10s;
    CHECK(stage.judge() == Verdict::BeginAgain);
  }
  SECTION("the other one is over, and who knew it has forgotten that") {
    CHECK(stage.told(2, 12, 120, Liveness::Dead, kThere) == Verdict::Serve);
    stage.now += 5s;
    CHECK(stage.accepted(2) == Verdict::Serve);
    stage.now += 5s;
    stage.down.insert(id(3));
    CHECK(stage.judge() == Verdict::Serve);
  }
  SECTION("news of its own earlier lives is none") {
    CHECK(stage.told(4, 7, 70, Liveness::Dead) == Verdict::Serve);
    CHECK(stage.life.objections().size() == 2);
  }
}

TEST_CASE("own life: machines decide whether one that serves was replaced", "[membership]") {
  // Nodes 2 and 3 have a machine each, and 4 to 6 share one.
  const auto are_most = [](const std::set<NodeId>& nodes) {
    return nodes.contains(id(2)) && nodes.contains(id(3));
  };
  const bool small_ones_object = GENERATE(false, true);
  Stage stage(false);
  for (std::uint8_t node = 2; node <= 6; ++node) {
    if ((node <= 3) == small_ones_object) {
      stage.told(node, 12, 120, Liveness::Alive, kThere);
    } else {
      stage.accepted(node);
    }
  }
  const Company company{5, [](const NodeId&) { return true; }, are_most};
  CHECK(stage.life.judge(stage.now, company) ==
        (small_ones_object ? Verdict::Refused : Verdict::Serve));
}

}  // namespace
}  // namespace parley::membership
