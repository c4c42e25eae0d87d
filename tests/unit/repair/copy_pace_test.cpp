#include "repair/copy_pace.h"

#include "tests/catch.h"

namespace parley::repair {
namespace {

struct Stage {
  // How many copies go within `span` while clients are served at this rate.
  std::size_t copies_in(Duration span, double served_a_second, std::size_t bytes = 0) {
    std::size_t copies = 0;
    for (const Instant end = now + span; now < end; now += 1ms) {
      served += served_a_second / 1000;
      if (pace.wait(now, static_cast<std::uint64_t>(served)) > Duration{0}) continue;
      pace.moved(now, 10, 10 * bytes);
      copies += 10;
    }
    return copies;
  }
  Instant now{Duration(1s)};
  double served = 0;
  CopyPace pace{1000};
};

}  // namespace

TEST_CASE("copy pace: nothing waits on a node that clients leave alone", "[repair]") {
  Stage stage;
  CHECK(stage.copies_in(1s, 0) == 10'000);
  CHECK(stage.copies_in(1s, 50) == 10'000);
}

TEST_CASE("copy pace: a fifth of what clients get, but never less than asked for", "[repair]") {
  Stage stage;
  stage.copies_in(200ms, 2000);
  const std::size_t least = stage.copies_in(1s, 2000);
  CHECK(least >= 980);
  CHECK(least <= 1020);
  stage.copies_in(200ms, 25'000);
  const std::size_t share = stage.copies_in(1s, 25'000);
  CHECK(share >= 4900);
  CHECK(share <= 5100);
  stage.copies_in(200ms, 0);
  CHECK(stage.copies_in(1s, 0) == 10'000);  // at once, when they have gone
}

TEST_CASE("copy pace: portions are small only while clients are there", "[repair]") {
  Stage stage;
  stage.copies_in(200ms, 2000);
  CHECK(stage.pace.portion_of(512) == 64);
  CHECK(stage.pace.portion_of(3) == 3);
  stage.copies_in(300ms, 0);
  CHECK(stage.pace.portion_of(512) == 512);
}

TEST_CASE("copy pace: large values weigh more, and nobody waits for longer than a second",
          "[repair]") {
  Stage stage;
  stage.copies_in(200ms, 2000);
  const std::size_t large = stage.copies_in(1s, 2000, 48 * 1024);
  CHECK(large >= 230);
  CHECK(large <= 270);
  stage.pace.moved(stage.now, 1'000'000, 0);
  const auto served = static_cast<std::uint64_t>(stage.served);
  CHECK(stage.pace.wait(stage.now, served) == 1s);
  CHECK(stage.pace.wait(stage.now + 1s, served + 2000) == Duration{0});
}

}  // namespace parley::repair
