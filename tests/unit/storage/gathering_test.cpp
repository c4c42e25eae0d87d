#include "storage/gathering.h"

#include "tests/catch.h"

namespace parley::storage {
namespace {

// After many batches of 64, whose answers all had this lag.
Gathering settled(Duration most, Duration lag) {
  Gathering gathering(most);
  for (int batch = 0; batch < 200; ++batch) {
    gathering.ran(64, 0);
    gathering.answered_after(lag);
  }
  return gathering;
}

}  // namespace

TEST_CASE("gathering: the wait grows with the lag of the answers, from 2 ms to its limit") {
  CHECK(settled(8ms, 0us).wait_most() == 2ms);
  CHECK(settled(8ms, 100us).wait_most() == 2ms);
  CHECK(std::chrono::round<std::chrono::microseconds>(settled(8ms, 300us).wait_most()) == 4800us);
  CHECK(settled(8ms, 600us).wait_most() == 8ms);
  CHECK(settled(100ms, 1h).wait_most() == 100ms);
}

TEST_CASE("gathering: a limit of 2 ms or less is the wait, whatever the lag") {
  const Duration most = GENERATE(as<Duration>{}, 0ms, 1ns, 500us, 2ms);
  const Duration lag = GENERATE(as<Duration>{}, 0ms, 1ms, 1s);
  CHECK(settled(most, lag).wait_most() == most);
}

TEST_CASE("gathering: one stall counts little, and is soon forgotten") {
  Gathering gathering = settled(8ms, 0ms);
  gathering.answered_after(10s);
  CHECK(gathering.wait_most() == 4ms);
  for (int batch = 0; batch < 6; ++batch) gathering.answered_after(0ms);
  CHECK(gathering.wait_most() == 2ms);
}

TEST_CASE("gathering: a lone requester never waits (also on busy processors)") {
  CHECK(Gathering(8ms).wait_most() == 0ms);
  Gathering gathering = settled(8ms, 1s);
  gathering.ran(1, 0);
  CHECK(gathering.wait_most() == 0ms);
}

TEST_CASE("gathering: the first request after a pause does not wait (the processors were busy)") {
  Gathering gathering = settled(8ms, 1s);
  gathering.paused();
  CHECK(gathering.wait_most() == 0ms);
}

TEST_CASE(
    "gathering: a few requesters wait only briefly (bulk work beside them, busy processors)") {
  Gathering gathering = settled(8ms, 1s);
  gathering.ran(1, 1);
  CHECK(gathering.wait_most() == 2ms);
  gathering.ran(4, 3);
  CHECK(gathering.wait_most() == 2ms);
  gathering.ran(4, 4);
  CHECK(gathering.wait_most() == 8ms);
}

TEST_CASE("gathering: company is seven eighths of many, and half of few") {
  const auto company = [](std::size_t finished, std::size_t waiting) {
    Gathering gathering(8ms);
    gathering.ran(finished, waiting);
    return gathering.company();
  };
  CHECK(company(2, 1) == 1);
  CHECK(company(4, 3) == 3);
  CHECK(company(4, 4) == 7);
  CHECK(company(40, 24) == 56);
}

TEST_CASE("gathering: company follows fewer requesters down, but not after one small batch") {
  Gathering gathering = settled(8ms, 0ms);
  gathering.ran(2, 0);
  CHECK(gathering.company() == 53);
  for (int batch = 0; batch < 40; ++batch) gathering.ran(2, 0);
  CHECK(gathering.company() == 1);
}

}  // namespace parley::storage
