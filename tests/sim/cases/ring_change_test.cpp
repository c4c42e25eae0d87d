// A node joins or leaves the ring, in every interleaving (ring_change_explorer.h).
#include "tests/sim/cases/ring_change_explorer.h"

namespace parley::sim::ring_explorer {
namespace {

struct Weakened {
  const char* rule;
  Without without;
  Way way;
  std::size_t records_most;
};

// Each with the fewest records of the mover that show it.
constexpr std::array kWeakened = {
    Weakened{"data is copied before the ring changes", Without::AnyCopy, Way::Joins, 3},
    Weakened{"data is copied before the ring changes", Without::AnyCopy, Way::Leaves, 3},
    Weakened{"data is copied from every owner", Without::SeveralSources, Way::Joins, 3},
    Weakened{"data is copied from every owner", Without::SeveralSources, Way::Leaves, 3},
    Weakened{"a node gives its copies when it knows the step", Without::SourceKnowsStep, Way::Joins,
             3},
    Weakened{"reads ask the same owners as writes", Without::ReadsFollowRing, Way::Joins, 3},
    Weakened{"who gains a key counts only when the change is over", Without::GainersWait,
             Way::Joins, 3},
    Weakened{"who gains a key counts only when the change is over", Without::GainersWait,
             Way::Leaves, 3},
    Weakened{"data is copied a second time, from the later ring", Without::SecondCopy, Way::Joins,
             3},
    Weakened{"data is copied a second time, from the later ring", Without::SecondCopy, Way::Leaves,
             3},
    Weakened{"a node compares when the step is saved", Without::SaveBeforeComparing, Way::Joins, 3},
    Weakened{"a node compares when the step is saved", Without::SaveBeforeComparing, Way::Leaves,
             3},
    Weakened{"a copy is checked on arrival", Without::CheckOnArrival, Way::Joins, 3},
    Weakened{"a copy is checked on arrival", Without::CheckOnArrival, Way::Leaves, 3},
    Weakened{"a copy that had to wait is checked again", Without::CheckAfterDelay, Way::Joins, 3},
    Weakened{"a copy that had to wait is checked again", Without::CheckAfterDelay, Way::Leaves, 3},
    Weakened{"after a step back all is copied again", Without::CopiesOfThisAttempt, Way::Joins, 5},
    Weakened{"`Left` is on disk before it is told", Without::DurableLeft, Way::Leaves, 5},
    Weakened{"who gains a key counts only when the change is over", Without::GainersWait,
             Way::IsRemoved, 3},
    Weakened{"who gains a key counts only when the change is over", Without::GainersWait,
             Way::Grows, 3},
    Weakened{"who gains a key counts only when the change is over", Without::GainersWait,
             Way::Shrinks, 3},
    Weakened{"data is copied a second time, from the later ring", Without::SecondCopy, Way::Grows,
             3},
    Weakened{"data is copied a second time, from the later ring", Without::SecondCopy, Way::Shrinks,
             3},
    Weakened{"data is copied a second time, from the later ring", Without::SecondCopy,
             Way::IsRemoved, 3},
    Weakened{"a node compares when the step is saved", Without::SaveBeforeComparing, Way::IsRemoved,
             3},
    Weakened{"a copy is checked on arrival", Without::CheckOnArrival, Way::IsRemoved, 3},
    Weakened{"a copy that had to wait is checked again", Without::CheckAfterDelay, Way::IsRemoved,
             3},
};

}  // namespace

TEST_CASE("a joining node: no read at quorum misses a write (every interleaving)",
          "[ring_change]") {
  CHECK(RingExplorer({.way = Way::Joins, .records_most = 5}).find_loss() == "");
}

TEST_CASE("a leaving node: no read at quorum misses a write (every interleaving)",
          "[ring_change]") {
  CHECK(RingExplorer({.way = Way::Leaves, .records_most = 4}).find_loss() == "");
}

TEST_CASE("a removed node: no read at quorum misses a write (every interleaving)",
          "[ring_change]") {
  CHECK(RingExplorer({.way = Way::IsRemoved, .records_most = 3}).find_loss() == "");
}

TEST_CASE("a node with another weight: no read at quorum misses a write (every interleaving)",
          "[ring_change]") {
  for (const Way way : {Way::Grows, Way::Shrinks}) {
    INFO(to_text(way));
    CHECK(RingExplorer({.way = way, .records_most = 4}).find_loss() == "");
  }
}

// Not of a removal: the lost node takes along what it alone has, and may answer at `one` while it
// is only cut off.
TEST_CASE("a changing ring: the levels one and all still meet (every interleaving)",
          "[ring_change]") {
  for (const Way way : {Way::Joins, Way::Leaves, Way::Grows, Way::Shrinks}) {
    INFO(to_text(way));
    Scope scope{.way = way,
                .records_most = 4,
                .repeats = false,
                .write = LevelKind::All,
                .read = LevelKind::One};
    CHECK(RingExplorer(scope).find_loss() == "");
    std::swap(scope.write, scope.read);
    CHECK(RingExplorer(scope).find_loss() == "");
    scope.without = Without::DisplacedSource;
    CHECK(RingExplorer(scope).find_loss() != "");
  }
}

TEST_CASE("a changing ring: levels meet while keys gain or lose a replica (every interleaving)",
          "[ring_change]") {
  const Nodes absent = GENERATE(kOfThree, kOfTwo);
  const Way way = GENERATE(Way::Joins, Way::Leaves);
  INFO(to_text(way) << (absent == kOfTwo ? " of the second node" : " of the third node"));
  for (const auto& [write, read] :
       {std::pair(LevelKind::Quorum, LevelKind::Quorum), std::pair(LevelKind::All, LevelKind::One),
        std::pair(LevelKind::One, LevelKind::All)}) {
    const Scope scope{.way = way, .write = write, .read = read, .absent = absent};
    CHECK(RingExplorer(scope).find_loss() == "");
  }
  // The exploration gets as far as the end of the change.
  const bool joins = way == Way::Joins;
  const Scope careless{.way = way,
                       .without = Without::AnyCopy,
                       .write = joins ? LevelKind::All : LevelKind::One,
                       .read = joins ? LevelKind::One : LevelKind::All,
                       .absent = absent};
  CHECK(RingExplorer(careless).find_loss() != "");
}

TEST_CASE("a removed node: no read at quorum misses a write (two nodes remain)", "[ring_change]") {
  CHECK(RingExplorer({.way = Way::IsRemoved, .absent = kOfThree}).find_loss() == "");
}

TEST_CASE("a changing ring: each rule is needed", "[ring_change]") {
  for (const auto& [rule, without, way, records_most] : kWeakened) {
    INFO(rule << " (" << to_text(way) << ")");
    RingExplorer explorer({way, records_most, without, false});
    CHECK(explorer.find_loss() != "");
  }
}

TEST_CASE("a changing ring: the exploration loses nothing by what it leaves out", "[ring_change]") {
  for (const Without without :
       {Without::Nothing, Without::GainersWait, Without::SecondCopy, Without::SaveBeforeComparing,
        Without::CheckOnArrival, Without::CheckAfterDelay}) {
    for (const Way way : {Way::Joins, Way::Leaves, Way::IsRemoved}) {
      INFO(to_text(way) << " without rule " << static_cast<int>(without));
      RingExplorer reduced({way, 3, without, false}), whole({way, 3, without, false, false});
      CHECK(reduced.find_loss().empty() == whole.find_loss().empty());
      CHECK(reduced.states() < whole.states());
    }
  }
}

}  // namespace parley::sim::ring_explorer
