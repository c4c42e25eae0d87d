#include "base/laggards.h"

#include <functional>
#include <string>

#include "tests/catch.h"

namespace parley {
namespace {

using Book = Laggards<char>;

struct Stage {
  // Each of the nodes answers every 10 ms.
  void answer(const std::map<char, Duration>& times, Duration span = 1s) {
    for (const Instant end = now + span; now < end;) {
      now += 10ms;
      for (const auto& [node, took] : times) book.answered(node, took, now);
    }
  }
  std::string order(std::size_t needed = 2, Book::Probe probe = Book::Probe::No) {
    std::vector<char> nodes{'a', 'b', 'c'};
    book.put_last(nodes, needed, std::identity(), probe, now);
    return {nodes.begin(), nodes.end()};
  }
  Instant now{Duration(100s)};
  Book book;
};

}  // namespace

TEST_CASE("laggards: a node that is late for a while comes last, until it is quick again") {
  Stage stage;
  CHECK(stage.order() == "abc");
  stage.answer({{'a', 500ms}, {'b', 5ms}, {'c', 1ms}});
  CHECK(stage.order() == "bca");
  stage.answer({{'a', 5ms}});
  CHECK(stage.order() == "abc");
}

TEST_CASE("laggards: the order stays (nobody is late for long, or alone)") {
  Stage stage;
  SECTION("one stall holds up many requests") {
    for (int i = 0; i < 1000; ++i) stage.book.answered('a', 500ms, stage.now += 10us);
  }
  SECTION("few answers are late") {
    for (int i = 0; i < 10; ++i) stage.book.answered('a', 500ms, stage.now += 1s);
  }
  SECTION("it is slower than the others, but not late") {
    stage.answer({{'a', 40ms}, {'b', 1ms}, {'c', 1ms}});
  }
  SECTION("nothing is known of the others, and there is little to gain") {
    stage.answer({{'a', 150ms}});
  }
  SECTION("all are slow") { stage.answer({{'a', 900ms}, {'b', 300ms}, {'c', 300ms}}); }
  SECTION("too few are quick") { stage.answer({{'a', 500ms}, {'b', 500ms}, {'c', 1ms}}); }
  CHECK(stage.order() == "abc");
}

TEST_CASE("laggards: several come last if enough others are quick") {
  Stage stage;
  stage.answer({{'a', 500ms}, {'b', 500ms}});  // nothing is known of the third
  CHECK(stage.order(1) == "cab");
}

TEST_CASE("laggards: now and then one request finds out how quick a laggard is") {
  Stage stage;
  stage.answer({{'a', 500ms}});
  CHECK(stage.order(2, Book::Probe::Yes) == "bca");
  stage.now += Book::kProbePause;
  CHECK(stage.order(2, Book::Probe::No) == "bca");
  REQUIRE(stage.order(2, Book::Probe::Yes) == "abc");
  CHECK(stage.order(2, Book::Probe::Yes) == "bca");
  SECTION("it is still slow") {
    stage.book.answered('a', 500ms, stage.now += 500ms);
    CHECK(stage.order() == "bca");
  }
  SECTION("it is quick again") {
    stage.book.answered('a', 1ms, stage.now += 1ms);
    CHECK(stage.order() == "abc");
  }
}

TEST_CASE("laggards: what was heard long ago does not count") {
  Stage stage;
  stage.answer({{'a', 500ms}});
  stage.now += Book::kRemembered + 1ms;
  CHECK(stage.order() == "abc");
  stage.book.answered('a', 500ms, stage.now);
  CHECK(stage.order() == "abc");
}

}  // namespace parley
