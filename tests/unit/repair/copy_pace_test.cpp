#include "repair/copy_pace.h"

#include "tests/catch.h"

namespace parley::repair {
namespace {

struct Stage {
  // How many of these portions go within `span` while clients are served at this rate.
  std::size_t portions_in(Duration span, double served_a_second, const CopyPace::Portion& portion) {
    std::size_t portions = 0;
    for (const Instant end = now + span; now < end; now += 1ms) {
      served += served_a_second / 1000;
      if (pace.wait(now, static_cast<std::uint64_t>(served)) > Duration{0}) continue;
      pace.done(now, portion);
      ++portions;
    }
    return portions;
  }
  // Once it has seen that clients are there.
  double busy_rate(const CopyPace::Portion& portion) {
    portions_in(1s, 2000, portion);
    return static_cast<double>(portions_in(10s, 2000, portion)) / 10;
  }
  Instant now{Duration(1s)};
  double served = 0;
  CopyPace pace{1000};
};

}  // namespace

TEST_CASE("copy pace: nothing waits on a node that clients leave alone", "[repair]") {
  Stage stage;
  const CopyPace::Portion slow{.copies = 100, .took = 1s};
  CHECK(stage.portions_in(1s, 0, slow) == 1000);
  CHECK(stage.portions_in(1s, 50, slow) == 1000);
  CHECK_FALSE(stage.pace.is_in_use());
  stage.busy_rate(slow);
  CHECK(stage.pace.is_in_use());
  stage.portions_in(200ms, 0, slow);
  CHECK(stage.portions_in(1s, 0, slow) == 1000);  // at once, when they have gone
}

TEST_CASE("copy pace: the longer portions take the fewer go, between two bounds", "[repair]") {
  Stage stage;
  CHECK(stage.busy_rate({.copies = 160, .took = 0ms}) == Approx(50).epsilon(0.02));
  CHECK(stage.busy_rate({.copies = 160, .took = 300us}) == Approx(33.3).epsilon(0.04));
  CHECK(stage.busy_rate({.copies = 160, .took = 1200us}) == Approx(8.3).epsilon(0.04));
  CHECK(stage.busy_rate({.copies = 160, .took = 1s}) == Approx(6.25).epsilon(0.04));
}

TEST_CASE("copy pace: what is urgent goes at the highest rate, and its listings are free",
          "[repair]") {
  Stage stage;
  CHECK(stage.busy_rate({.copies = 160, .took = 1s, .urgent = true}) == Approx(50).epsilon(0.02));
  CHECK(stage.busy_rate({.listed = 1024, .took = 1s, .urgent = true}) == Approx(1000));
}

TEST_CASE("copy pace: large values and listings count, and nobody waits for longer than a second",
          "[repair]") {
  Stage stage;
  CHECK(stage.busy_rate({.copies = 10, .bytes = 480_KiB, .took = 1s}) == Approx(25).epsilon(0.04));
  CHECK(stage.busy_rate({.listed = 2560, .took = 1s}) == Approx(25).epsilon(0.04));
  stage.pace.done(stage.now, {.copies = 1'000'000});
  const auto served = static_cast<std::uint64_t>(stage.served);
  CHECK(stage.pace.wait(stage.now, served) == 1s);
  CHECK(stage.pace.wait(stage.now + 1s, served + 2000) == Duration{0});
}

}  // namespace parley::repair
