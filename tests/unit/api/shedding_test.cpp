#include "api/kv/shedding.h"

#include <array>

#include "tests/catch.h"

namespace parley::api {

TEST_CASE("shedding: a burst is served while its requests have half of their time") {
  Shedding shedding;
  const Instant now(1s);
  CHECK_FALSE(shedding.refuses({999ms, 2s, 8000, 1000}, now));
  CHECK_FALSE(shedding.refuses({14s, 30s}, now));
  CHECK_FALSE(shedding.refuses({799ms, 10ms}, now));  // one hasty client does not decide for all
  CHECK(shedding.spent(49ms, now) == 0ms);
  CHECK(shedding.spent(50ms, now) == 50ms);
  CHECK_FALSE(shedding.may_refuse(49ms));
  CHECK(shedding.may_refuse(50ms));
}

TEST_CASE("shedding: a swamped node begins after an eighth of the time") {
  Shedding shedding;
  const Instant now(100s);
  CHECK_FALSE(shedding.refuses({249ms, 2s, 8000, 1000, 0s, 50'000}, now));
  CHECK_FALSE(shedding.refuses({3s, 30s, 8000, 1000, 0s, 50'000}, now));
  CHECK_FALSE(shedding.refuses({999ms, 2s, 1000, 1000, 0s, 15'383}, now));
  SECTION("its loop has been running") {
    CHECK(shedding.refuses({250ms, 2s, 1000, 1000, 0s, 15'384}, now));
  }
  SECTION("the calls came during a stall") {
    CHECK_FALSE(shedding.refuses({1s, 2s, 1000, 1000, 1s, 15'384}, now));
  }
}

TEST_CASE("shedding: a swamped node begins after the short wait (it is full)") {
  Shedding shedding;
  const Instant now(100s);
  CHECK_FALSE(shedding.refuses({999ms, 2s, 8192, 1000, 0s, 8191, true}, now));
  CHECK_FALSE(shedding.refuses({62ms, 2s, 8192, 1000, 0s, 8192, true}, now));
  CHECK(shedding.refuses({63ms, 2s, 8192, 1000, 0s, 8192, true}, now));
}

TEST_CASE("shedding: after a long wait short ones are refused too, and crowds") {
  Shedding shedding;
  const Instant begun(100s), now = begun + Shedding::kLasts - 1ms;
  REQUIRE(shedding.refuses({1s, 2s}, begun));
  CHECK(shedding.may_refuse(0s));
  CHECK(shedding.refuses({70ms, 2s}, now));
  CHECK(shedding.refuses({0s, 2s, 512, 16}, now));
  CHECK_FALSE(shedding.refuses({60ms, 2s}, now));
  CHECK_FALSE(shedding.refuses({49ms, 10ms}, now));
  CHECK_FALSE(shedding.refuses({900ms, 30s}, now));
  CHECK_FALSE(shedding.refuses({0s, 2s, 511, 1000}, now));
  CHECK_FALSE(shedding.refuses({0s, 2s, 8000, 15}, now));
}

TEST_CASE("shedding: it ends in time, and begins anew more readily for as long again") {
  Shedding shedding;
  const Instant begun(100s), end = begun + Shedding::kLasts;
  REQUIRE(shedding.refuses({1s, 2s}, begun));
  REQUIRE(shedding.refuses({1s, 2s}, end - 1ms));
  CHECK_FALSE(shedding.refuses({249ms, 2s, 8000, 1000}, end));
  CHECK_FALSE(shedding.may_refuse(0s));
  SECTION("the load goes on") {
    CHECK(shedding.refuses({250ms, 2s}, end + Shedding::kLasts - 1ms));
    CHECK(shedding.refuses({70ms, 2s}, end + Shedding::kLasts));
  }
  SECTION("it has passed") { CHECK_FALSE(shedding.refuses({999ms, 2s}, end + Shedding::kLasts)); }
}

TEST_CASE("shedding: it goes on while the refused are many, and ends when they are not") {
  Shedding shedding;
  Instant now(100s);
  REQUIRE(shedding.refuses({1s, 2s}, now));
  // 10,000 calls a second, of which every `nth` comes in a crowd. How many of them are refused?
  const auto load = [&](int seconds, int nth) {
    int refused = 0;
    for (int i = 0; i < seconds * 10'000; ++i, now += 100us) {
      refused += shedding.refuses({0s, 2s, 1024, i % nth == 0 ? 16U : 0U}, now) ? 1 : 0;
    }
    return refused;
  };
  CHECK(load(20, 2) == 100'000);
  SECTION("they stay many") { CHECK(load(20, 2) == 50'000); }
  SECTION("they are enough to make it begin anew") { CHECK(load(7, 7) == 10'000); }
  SECTION("fewer are refused") {
    CHECK(load(3, 9) > 0);
    CHECK(load(1, 1) == 0);
  }
  SECTION("the load has passed") {
    now += 3s;
    CHECK(load(1, 1) == 0);
  }
}

TEST_CASE("shedding: a few calls do not make it last longer (all of them are refused)") {
  Shedding shedding;
  const Instant begun(100s), end = begun + Shedding::kLasts;
  REQUIRE(shedding.refuses({1s, 2s}, begun));
  for (Instant now = begun; now < end; now += 2ms) REQUIRE(shedding.refuses({70ms, 2s}, now));
  CHECK_FALSE(shedding.refuses({70ms, 2s}, end));
}

TEST_CASE("shedding: a wait counts from the end of a stall") {
  Shedding shedding;
  const Instant woke(100s);
  CHECK_FALSE(shedding.refuses({30s, 2s, 0, 0, 30s}, woke));
  CHECK_FALSE(shedding.refuses({31s, 2s}, woke + 999ms));
  CHECK(shedding.refuses({31s, 2s}, woke + 1s));
}

TEST_CASE("shedding: those that are refused together come back spread out") {
  Shedding shedding;
  std::array<int, 10> tenths{};
  for (int i = 0; i < 200; ++i) {
    const Duration pause = shedding.refuses({1s, 2s}, Instant(100s)).value_or(0s);
    REQUIRE(pause >= Shedding::kPauseLeast);
    REQUIRE(pause < Shedding::kPauseMost);
    const auto tenth =
        (pause - Shedding::kPauseLeast) * 10 / (Shedding::kPauseMost - Shedding::kPauseLeast);
    ++tenths.at(static_cast<std::size_t>(tenth));
  }
  for (const int count : tenths) CHECK(count >= 15);
}

}  // namespace parley::api
