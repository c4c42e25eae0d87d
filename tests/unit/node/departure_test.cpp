// When a node that leaves takes its next step: the table of departure.h.
#include "node/consent/departure.h"

#include "tests/catch.h"

namespace parley::node {
namespace {

using ring::RingStatus;
using Step = Departure::Step;
constexpr Instant kNow{100s};

TEST_CASE("departure: each step waits for all others", "[api]") {
  struct Row {
    Departure::Seen seen;  // status, others serve, have all, holds hints
    Step step;
  };
  const std::vector<Row> rows = {
      {{RingStatus::Normal, true, true, false}, Step::Wait},
      {{RingStatus::Leaving, true, false, false}, Step::Wait},
      {{RingStatus::Leaving, false, true, false}, Step::Wait},
      {{RingStatus::Leaving, true, true, true}, Step::HandOver},  // hints may go meanwhile
      {{RingStatus::Emptying, true, false, false}, Step::Wait},
      {{RingStatus::Emptying, true, true, true}, Step::Wait},
      {{RingStatus::Emptying, false, true, false}, Step::StepBack},
      {{RingStatus::Emptying, true, true, false}, Step::Close},
      {{RingStatus::Emptying, true, true, false, true, true}, Step::End},
      {{RingStatus::Left, true, true, false}, Step::Wait},
      {{RingStatus::Shifting, true, false, false}, Step::Wait},
      {{RingStatus::Shifting, true, true, false, true, true}, Step::HandOver},
      {{RingStatus::Shifted, true, false, false, true, true}, Step::Wait},
      {{RingStatus::Shifted, false, true, false, true, true}, Step::StepBack},
      {{RingStatus::Shifted, true, true, false, true, true}, Step::End},
  };
  for (const Row& row : rows) {
    INFO(static_cast<int>(row.seen.status)
         << row.seen.others_serve << row.seen.others_have_all << row.seen.holds_hints);
    CHECK(Departure().next(kNow, row.seen) == row.step);
  }
}

TEST_CASE("departure: it steps back when others cannot take what they gain", "[api]") {
  Departure departure;
  Departure::Seen seen{RingStatus::Emptying, true, false, false};
  CHECK(departure.next(kNow, seen) == Step::Wait);
  CHECK(departure.next(kNow + 29s, seen) == Step::Wait);
  CHECK(departure.next(kNow + 30s, seen) == Step::StepBack);
  seen.status = RingStatus::Leaving;
  seen.others_have_all = true;
  CHECK(departure.next(kNow + 31s, seen) == Step::Wait);
  CHECK(departure.next(kNow + 60s, seen) == Step::HandOver);
}

TEST_CASE("departure: it steps back when writes never end", "[api]") {
  Departure departure;
  Departure::Seen seen{RingStatus::Emptying, true, true, false};
  CHECK(departure.next(kNow, seen) == Step::Close);
  CHECK(departure.next(kNow + 29s, seen) == Step::Close);
  CHECK(departure.next(kNow + 30s, seen) == Step::StepBack);
}

TEST_CASE("departure: it steps back as soon as another node does not serve", "[api]") {
  Departure::Seen seen{RingStatus::Emptying, false, true, false};
  CHECK(Departure().next(kNow, seen) == Step::StepBack);
  // Somebody may have heard that it has left, and count on newer copies.
  seen.may_stay = false;
  CHECK(Departure().next(kNow + 60s, seen) == Step::Wait);
}

}  // namespace
}  // namespace parley::node
