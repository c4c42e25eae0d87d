#include "runtime/rpc/rpc_deadline.h"

#include <algorithm>
#include <vector>

#include "tests/unit/runtime/rpc_fixture.h"

namespace parley::runtime {
namespace {

TEST_CASE("transit meter: the least trip counts as none, whatever the clocks say") {
  const Instant start = Instant{} + 5000s;
  for (const std::uint32_t peer : {0U, 4'000'000U, 4'294'967'290U}) {
    TransitMeter meter;
    CHECK(meter.waited(start, peer) == 0ms);
    CHECK(meter.waited(start + 1000ms, peer + 1000) == 0ms);
    CHECK(meter.waited(start + 2300ms, peer + 2000) == 300ms);
    // A quicker trip than ever moves the least.
    CHECK(meter.waited(start + 2995ms, peer + 3000) == 0ms);
    CHECK(meter.waited(start + 4000ms, peer + 4000) == 5ms);
  }
}

TEST_CASE("transit meter: what lay in a buffer while we were stopped is known as old") {
  for (const Duration stop : {30s, 600s}) {
    TransitMeter meter;
    const Instant start = Instant{} + 5000s;
    meter.waited(start, 100);
    const auto later = static_cast<std::uint32_t>(to_millis(stop));
    CHECK(meter.waited(start + stop, 200) == stop - 100ms);
    CHECK(meter.waited(start + stop, 300) == stop - 200ms);
    CHECK(meter.waited(start + stop, 100 + later) == 0ms);
  }
}

TEST_CASE("transit meter: an old least is forgotten after two windows") {
  TransitMeter meter;
  const Instant start = Instant{} + 5000s;
  // The peer's clock runs slow: each trip seems 10 ms longer than the one before.
  Duration worst{};
  for (int i = 0; i < 100; ++i) {
    const auto sent = static_cast<std::uint32_t>(i * 10'000);
    worst = std::max(worst, meter.waited(start + i * 10'010ms, sent));
  }
  CHECK(worst <= 140ms);
}

struct Trip {
  std::int64_t sent, received;  // ms, each by its own clock
};

// The waits that a meter tells which knows the connection for a while, both clocks at 0.
std::vector<std::int64_t> waits(const std::vector<Trip>& trips) {
  TransitMeter meter;
  const Instant start = Instant{} + 5000s;
  constexpr std::uint32_t kPeer = 4'294'967'000U;  // wraps soon
  meter.waited(start - 100ms, kPeer - 100);
  std::vector<std::int64_t> out;
  for (const Trip& trip : trips) {
    const Instant received = start + std::chrono::milliseconds(trip.received);
    const auto sent = kPeer + static_cast<std::uint32_t>(trip.sent);
    out.push_back(to_millis(meter.waited(received, sent)));
  }
  return out;
}

TEST_CASE("transit meter: a step that lasts between the clocks is no wait") {
  using Waits = std::vector<std::int64_t>;
  // The peer's clock stood still for 2 s.
  CHECK(waits({{100, 2100}, {300, 2301}, {601, 2601}, {700, 2700}, {800, 2805}}) ==
        Waits{2000, 2001, 0, 0, 5});
  // Ours did.
  CHECK(waits({{2100, 100}, {2200, 200}, {2300, 350}}) == Waits{0, 0, 50});
  // The one, then the other, then the one again.
  CHECK(waits({{100, 2100},
               {400, 2400},
               {700, 2700},
               {4000, 4000},
               {4100, 6100},
               {4400, 6400},
               {4700, 6700}}) == Waits{2000, 2000, 0, 0, 2000, 2000, 0});
  // Few frames: heartbeats alone.
  CHECK(waits({{0, 2000}, {1500, 3500}, {3000, 5000}, {4500, 6500}}) == Waits{2000, 2000, 0, 0});
  // One of them late by itself, on top of the step.
  CHECK(waits({{100, 2300}, {300, 2300}, {600, 2600}, {900, 2900}}) == Waits{2200, 2000, 2000, 0});
}

TEST_CASE("transit meter: what piled up is old, however long it takes to read") {
  // Sent every 10 ms while the receiver was stopped for 30 s; then read so many times as fast.
  for (const std::int64_t speed : {1000, 10, 2}) {
    std::vector<Trip> trips;
    for (std::int64_t sent = 0; sent < 29'900; sent += 10) {
      trips.push_back({sent, 30'000 + sent / speed});
    }
    const auto told = waits(trips);
    for (std::size_t i = 0; i < told.size(); ++i) {
      REQUIRE(told[i] == trips[i].received - trips[i].sent);
    }
  }
}

TEST_CASE("transit meter: a queue that grows is no step between the clocks") {
  for (const std::int64_t percent : {110, 200, 1000}) {
    std::vector<Trip> trips;
    for (std::int64_t sent = 0; sent <= 5000; sent += 10)
      trips.push_back({sent, sent * percent / 100});
    CHECK(waits(trips).back() == trips.back().received - trips.back().sent);
  }
}

TEST_CASE("transit meter: a step is found among uneven trips, and soon after another step") {
  std::vector<Trip> uneven, twice;
  for (std::int64_t sent = 0; sent <= 1200; sent += 10) {
    uneven.push_back({sent, 2000 + (sent + 99) / 100 * 100});  // read once in 100 ms
    twice.push_back({sent, sent + (sent < 200 ? 2000 : 4000)});
  }
  CHECK(waits(uneven).back() == 0);
  CHECK(waits(twice).back() == 0);
}

TEST_CASE("transit meter: a burst of one moment is old, however long it takes to read") {
  std::vector<Trip> trips;
  trips.reserve(1000);
  for (std::int64_t i = 0; i < 1000; ++i) trips.push_back({0, 5000 + i * 5});
  const auto told = waits(trips);
  CHECK(*std::min_element(told.begin(), told.end()) == 5000);
}

TEST_CASE("transit meter: stopped again and again, with one frame each time, all are old") {
  std::vector<Trip> trips;
  for (std::int64_t i = 0; i < 10; ++i) {
    trips.push_back({i * 3000, i * 3000 + 2500});
    trips.push_back({i * 3000 + 2600, i * 3000 + 2600});
  }
  const auto told = waits(trips);
  for (std::size_t i = 0; i < told.size(); i += 2) CHECK(told[i] == 2500);
}

// A virtual machine that is paused: its process stops and its clock with it.
void pause_machine(Two& two, Peer& peer, Duration span) {
  peer.node.pause();
  peer.node.loop().set_rate(1e-6);
  two.world.run_for(span);
  peer.node.loop().set_rate(1);
  peer.node.resume();
}

TEST_CASE("rpc: a machine that was paused is served again at once, and serves") {
  for (const bool caller : {true, false}) {
    Two two;
    two.warm_up();
    pause_machine(two, caller ? two.a : two.b, 2s);
    int expired = 0;
    for (int i = 0; i < 40; ++i) {
      Call call;
      call.start(two.a, two.b.at, 1s);
      two.finish(call);
      if (!call.ok()) ++expired;
      two.world.run_for(50ms);
    }
    INFO("paused: " << (caller ? "the caller" : "the called"));
    CHECK(expired <= 12);
    Call call;
    call.start(two.a, two.b.at, 100ms);
    CHECK(two.finish(call).ok());
  }
}

}  // namespace
}  // namespace parley::runtime
