// When samples of the other clocks stop confirming a time.
#include "membership/peer_clocks.h"
#include "runtime/rpc/rpc_deadline.h"
#include "tests/catch.h"

namespace parley::membership {
namespace {

using Source = ClusterTime::Source;

struct Sampler {
  WallTime wall(Duration lead = {}) const {
    return {1'780'000'000'000 + to_millis(now.time_since_epoch() + lead)};
  }
  // `gained`: by both its clocks. `set`: by its wall clock alone.
  void hear(std::uint8_t n, Duration gained = {}, Duration set = {}, Duration round_trip = 1ms) {
    now += 2ms;
    NodeId node;
    node.octets[0] = n;
    clocks.heard({node, generation, tells_wall ? wall(gained + set) : WallTime{},
                  travelling_ms(now + gained), now - round_trip},
                 now);
  }
  void hear_all(std::uint8_t count) {
    members = count;
    for (std::uint8_t n = 1; n < count; ++n) hear(n);
    now += 2s;
  }
  ClusterTime time(Duration lead = {}) const {
    return clocks.cluster_time(now, wall(lead), members, 5s);
  }
  Duration off() const {
    return std::chrono::round<std::chrono::seconds>(clocks.off(now, wall(), members).value());
  }

  Instant now{std::chrono::milliseconds(UINT32_MAX - 3000)};  // the readings are about to wrap
  std::size_t members = 0;
  Generation generation = 1;
  bool tells_wall = true;
  PeerClocks clocks;
};

TEST_CASE_METHOD(Sampler, "clock samples: old ones confirm nothing, and set no time",
                 "[membership]") {
  hear_all(3);
  CHECK(time().source == Source::OwnClock);
  CHECK(time().age == 2001ms);
  CHECK(time(-1h).source == Source::OtherClocks);
  now += PeerClocks::kMaxAge;
  CHECK(time().source == Source::Remembered);
  CHECK(time(-1h).source == Source::Unconfirmed);
  CHECK(time(-1h).now == wall(-1h));
  CHECK(time(1h).now <= wall(1ms));
  hear(1);
  CHECK(time().source == Source::OwnClock);
}

TEST_CASE_METHOD(Sampler, "clock samples: one jump puts all in doubt (also in a slow answer)",
                 "[membership]") {
  hear_all(3);
  hear(1, 0s, GENERATE(1h, -1h), GENERATE(1ms, 900ms));
  CHECK(time().source == Source::Unconfirmed);
  now += 1s;
  CHECK(time().source == Source::Unconfirmed);
  CHECK(off() == 0s);
  hear(2);
  CHECK(time().source == Source::OwnClock);
}

TEST_CASE_METHOD(Sampler, "clock samples: one answer shows a standstill", "[membership]") {
  hear_all(5);
  hear(1, 20s);
  CHECK(off() == -20s);
  now += 1s;
  hear(2);  // it stood still too
  now += 1s;
  CHECK(time().source == Source::Unconfirmed);
  for (const int n : {1, 3, 4}) hear(static_cast<std::uint8_t>(n), 20s);
  CHECK(time().source == Source::OtherClocks);
  CHECK(off() == -20s);
}

TEST_CASE_METHOD(Sampler, "clock samples: an answer from before a standstill confirms nothing",
                 "[membership]") {
  hear_all(3);
  hear(1, 20s);
  hear(2, 0s, 0s, 100ms);
  CHECK(time().source == Source::Unconfirmed);
  CHECK(off() == -20s);
}

TEST_CASE_METHOD(Sampler, "clock samples: a jump is noted also in an answer that is no sample",
                 "[membership]") {
  hear_all(3);
  hear(1);
  hear(1, 0s, 0s, 100ms);
  CHECK(clocks.last_jump() == Instant::min());
  ++generation;  // So only the wall clock tells.
  const bool is_new_member = GENERATE(false, true);
  hear(is_new_member ? 3 : 1, 20s, 0s, is_new_member ? 900ms : 100ms);
  CHECK(time().source == Source::OwnClock);
  CHECK(clocks.last_jump() == now);
}

TEST_CASE_METHOD(Sampler, "clock samples: a peer's reboot is no standstill", "[membership]") {
  hear_all(3);
  ++generation;
  tells_wall = false;
  hear(1, 1h);
  CHECK(time().source == Source::OwnClock);
}

}  // namespace
}  // namespace parley::membership
