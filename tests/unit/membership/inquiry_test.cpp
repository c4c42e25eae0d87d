#include "membership/identity/inquiry.h"

#include "tests/catch.h"

namespace parley::membership {

TEST_CASE("inquiry: ends with the answer of more than half (most are needed)", "[membership]") {
  Inquiry inquiry;
  CHECK_FALSE(inquiry.is_open());
  inquiry.begin(4, Inquiry::Needs::Most);
  CHECK_FALSE(inquiry.answered(true));
  CHECK_FALSE(inquiry.answered(true));
  CHECK(inquiry.is_open());
  CHECK(inquiry.answered(true));
  CHECK_FALSE(inquiry.is_open());
  CHECK_FALSE(inquiry.answered(true));
}

TEST_CASE("inquiry: ends when nobody is left to answer (calls fail)", "[membership]") {
  const auto needs = GENERATE(Inquiry::Needs::Most, Inquiry::Needs::All);
  Inquiry inquiry;
  inquiry.begin(2, needs);
  CHECK_FALSE(inquiry.answered(false));
  CHECK(inquiry.answered(false));
}

TEST_CASE("inquiry: waits for each one (all are needed)", "[membership]") {
  Inquiry inquiry;
  inquiry.begin(3, Inquiry::Needs::All);
  CHECK_FALSE(inquiry.answered(true));
  CHECK_FALSE(inquiry.answered(true));
  CHECK(inquiry.answered(true));
}

TEST_CASE("inquiry: what comes after its end counts for nothing", "[membership]") {
  Inquiry inquiry;
  inquiry.begin(3, Inquiry::Needs::All);
  inquiry.end();
  CHECK_FALSE(inquiry.is_open());
  CHECK_FALSE(inquiry.answered(true));
}

}  // namespace parley::membership
