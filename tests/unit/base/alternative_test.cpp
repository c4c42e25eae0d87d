#include "base/alternative.h"

#include "base/send_time.h"
#include "tests/catch.h"

using namespace parley;

TEST_CASE("alternative: the code and the beginning stay, and the majority is named once",
          "[base][alternative]") {
  const Error sent = with_alternative({ErrorCode::Unknown, "it was sent"}, Alternative::RandomIds);
  CHECK(sent.code == ErrorCode::Unknown);
  CHECK(sent.message ==
        "it was sent; this needs a majority; available instead: random ids, such as UUIDs");
  CHECK(with_alternative({ErrorCode::Unavailable, "no majority"}, Alternative::RandomIds).message ==
        "no majority; available instead: random ids, such as UUIDs");
}

TEST_CASE("alternative: errors with other causes get none", "[base][alternative]") {
  for (const ErrorCode code : {ErrorCode::Overloaded, ErrorCode::ClockSkew, ErrorCode::Refused})
    CHECK(with_alternative({code, "why"}, Alternative::LevelOne).message == "why");
  CHECK_FALSE(may_lack_majority(misdated_write()));
  const Error unheard{ErrorCode::ClockSkew, "it needs the clocks of most members to agree"};
  CHECK(with_alternative(unheard, Alternative::LevelOne).message != unheard.message);
  CHECK(with_other_alternative({ErrorCode::Unavailable, "why"}, Alternative::RowsOrMap).message ==
        "why");
}

TEST_CASE("alternative: that of a step is replaced whole, in the words of either port",
          "[base][alternative]") {
  const Error failed{ErrorCode::Unavailable, "no majority"};
  for (std::size_t i = 0; i < kAlternativeWords.size(); ++i) {
    const AlternativeWords& words = kAlternativeWords.at(i);
    CAPTURE(words.what);
    Error step = with_alternative(failed, static_cast<Alternative>(i));
    step.message += "; more";
    CHECK(in_redis_words(step.message) ==
          "no majority" + words.text(words.how_in_redis) + "; more");
    CHECK(with_other_alternative(step, Alternative::RandomIds).message ==
          "no majority; more; available instead: random ids, such as UUIDs");
  }
}
