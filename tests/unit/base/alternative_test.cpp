#include "base/alternative.h"

#include "base/send_time.h"
#include "tests/catch.h"

using namespace parley;

TEST_CASE("alternative: the code and the beginning stay, and the majority is named once",
          "[base][alternative]") {
  const Error sent = with_alternative(for_lack_of_majority(ErrorCode::Unknown, "it was sent"),
                                      Alternative::RandomIds);
  CHECK(sent.code == ErrorCode::Unknown);
  CHECK(sent.message ==
        "it was sent; this needs a majority; available instead: random ids, such as UUIDs");
  CHECK(with_alternative({ErrorCode::Unavailable, "no majority"}, Alternative::RandomIds).message ==
        "no majority; available instead: random ids, such as UUIDs");
}

TEST_CASE("alternative: errors with other causes get none", "[base][alternative]") {
  const std::string words = "too few replicas answered, and it needs the clocks of most members";
  for (const ErrorCode code :
       {ErrorCode::Unknown, ErrorCode::Overloaded, ErrorCode::ClockSkew, ErrorCode::Refused})
    CHECK(with_alternative({code, words}, Alternative::LevelOne).message == words);
  CHECK_FALSE(may_lack_majority(misdated_write()));
  CHECK(with_other_alternative({ErrorCode::Unavailable, "why"}, Alternative::RowsOrMap).message ==
        "why");
}

TEST_CASE("alternative: no words keep it from an error that lacks a majority",
          "[base][alternative]") {
  for (const ErrorCode code : {ErrorCode::Unknown, ErrorCode::ClockSkew}) {
    const Error error = for_lack_of_majority(code, "no majority could read the key");
    CHECK(with_alternative(error, Alternative::RandomIds).message ==
          error.message + "; available instead: random ids, such as UUIDs");
  }
}

TEST_CASE("alternative: an unknown outcome lacks a majority only if its cause does",
          "[base][alternative]") {
  for (int number = 1; number <= static_cast<int>(ErrorCode::SerialKey); ++number) {
    CAPTURE(number);
    const auto code = static_cast<ErrorCode>(number);
    const Error unknown = unknown_after({code, "why", 100}, "; it was sent");
    CHECK(unknown.code == ErrorCode::Unknown);
    CHECK(unknown.message == "why; it was sent");
    CHECK(unknown.retry_after_ms == 0);
    CHECK(unknown.lacks_majority ==
          (code == ErrorCode::Unavailable || code == ErrorCode::NoAnswer ||
           code == ErrorCode::Unreachable));
    CHECK(unknown_after(unknown).lacks_majority == unknown.lacks_majority);
  }
  CHECK(unknown_after(for_lack_of_majority(ErrorCode::ClockSkew, "why")).lacks_majority);
}

TEST_CASE("alternative: a program replaces that of a node by its words alone",
          "[base][alternative]") {
  const Error named = with_alternative(for_lack_of_majority(ErrorCode::Unknown, "no majority"),
                                       Alternative::LevelOne);
  CHECK(with_other_alternative({named.code, named.message}, Alternative::RandomIds).message ==
        "no majority; available instead: random ids, such as UUIDs");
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
