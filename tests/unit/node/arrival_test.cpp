#include "node/consent/arrival.h"

#include "tests/catch.h"

using parley::node::Arrival;
using parley::ring::RingStatus;
using Step = Arrival::Step;

TEST_CASE("arrival: a joiner enters when it has copied all and the others serve", "[api]") {
  CHECK(Arrival{RingStatus::Joining, true, false}.next() == Step::Wait);
  CHECK(Arrival{RingStatus::Joining, false, true}.next() == Step::Wait);
  CHECK(Arrival{RingStatus::Joining, true, true}.next() == Step::Enter);
}

TEST_CASE("arrival: an entering node steps back when another is away (unless it has all)",
          "[api]") {
  CHECK(Arrival{RingStatus::Entering, true, false}.next() == Step::Wait);
  CHECK(Arrival{RingStatus::Entering, false, false}.next() == Step::StepBack);
  CHECK(Arrival{RingStatus::Entering, false, true}.next() == Step::Serve);
}

TEST_CASE("arrival: a rebuilt member serves, and a join that was taken back never does", "[api]") {
  CHECK(Arrival{RingStatus::Normal, false, false}.next() == Step::Wait);
  CHECK(Arrival{RingStatus::Normal, false, true}.next() == Step::Serve);
  CHECK(Arrival{RingStatus::Left, true, true}.next() == Step::Wait);
}
