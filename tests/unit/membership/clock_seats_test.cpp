// Whose clocks confirm a time, where there are data centres or several nodes on a machine.
#include "membership/peer_clocks.h"
#include "tests/catch.h"

namespace parley::membership {
namespace {

using enum ClusterTime::Source;

// The clocks of node 0. Each centre is a list of the sizes of its machines.
struct Seated {
  explicit Seated(const std::vector<std::vector<int>>& dcs) {
    for (std::size_t dc = 0; dc < dcs.size(); ++dc) {
      for (const int size : dcs[dc]) {
        const std::uint64_t machine = records.size() + 1;
        for (int i = 0; i < size; ++i) {
          ring::RingRecord& record = records.emplace_back();
          record.node.octets[0] = static_cast<std::uint8_t>(records.size());
          record.dc = static_cast<ring::DcId>(dc);
          record.machine = machine;
        }
      }
    }
    clocks.set_members(records[0].node, records);
  }
  WallTime wall(Duration lead = {}) const {
    return {1'780'000'000'000 + to_millis(now.time_since_epoch() + lead)};
  }
  void hear(std::size_t first, std::size_t last, Duration lead = {}) {
    for (std::size_t i = first; i <= last; ++i) clocks.heard(records[i].node, wall(lead), now, 0ms);
  }
  ClusterTime time() const { return clocks.cluster_time(now, wall(), records.size(), 5s); }

  std::vector<ring::RingRecord> records;
  PeerClocks clocks;
  Instant now{Duration(100s)};
};

TEST_CASE("clocks of centres: the own centre confirms a time, but not for destroying data") {
  Seated node({{1, 1, 1}, {1, 1, 1}});
  node.hear(3, 3);
  CHECK(node.time().source == Unconfirmed);
  node.hear(1, 1);
  CHECK(node.time().source == OwnClock);
  CHECK_FALSE(node.time().is_global());
  node.hear(2, 2);
  CHECK(node.time().is_global());
  node.now += 1h;
  node.hear(1, 2);
  CHECK(node.time().source == OwnClock);
  CHECK_FALSE(node.time().is_global());
}

TEST_CASE("clocks of centres: a centre outvotes its wrong clock (cut off)") {
  Seated node({{1, 1, 1}, {1, 1, 1}});
  node.hear(1, 2, 1h);
  CHECK(node.time().source == OtherClocks);
  CHECK(node.time().now == node.wall(1h));
}

TEST_CASE("clocks of centres: two centres differ only if most of their clocks do") {
  Seated node({{1, 1}, {1, 1}});
  const auto skew = [&node] { return node.clocks.dc_skew(node.now, node.wall(), 5s); };
  node.hear(1, 2);
  node.hear(3, 3, 1h);
  CHECK_FALSE(skew());
  node.hear(2, 2, 1min);
  CHECK(skew() == DcSkew{1, 0, 1min});
  node.hear(2, 3, -6s);
  CHECK(skew() == DcSkew{0, 1, 6s});
  node.hear(2, 3, -5s);
  CHECK_FALSE(skew());
}

TEST_CASE("clocks of centres: one machine does not confirm itself") {
  Seated node({{3}, {1, 1}});
  node.hear(1, 2);
  CHECK(node.time().source == Unconfirmed);
}

TEST_CASE("clocks of centres: a centre that was found wrong does not become right in a cut") {
  Seated node({{1, 1}, {1, 1, 1}});
  node.hear(1, 1);
  node.hear(2, 4, 1h);
  CHECK(node.time().source == OtherClocks);
  node.now += 1h;
  node.hear(1, 1);
  CHECK(node.time().source == Unconfirmed);
}

TEST_CASE("clocks of centres: the samples of one centre do not displace another's (200 members)") {
  Seated node({std::vector(100, 1), std::vector(100, 1)});
  node.hear(1, 99);
  CHECK(node.time().is_fresh());
  CHECK_FALSE(node.time().is_global());
  node.hear(100, 199);
  node.hear(1, 99);
  CHECK(node.time().is_global());
}

TEST_CASE("clocks of machines: a large machine has one clock") {
  Seated small({{1, 1, 200}});
  small.hear(1, 1);
  CHECK(small.time().is_global());
  small.hear(2, 201, 1h);
  CHECK(small.time().source == OwnClock);
  CHECK(small.clocks.off(small.now, small.wall(), 202) == Duration{0});

  Seated large({{8, 1, 1}});
  large.hear(1, 7);
  CHECK(large.time().source == Unconfirmed);
  large.hear(8, 9, 1h);
  CHECK(large.time().source == OtherClocks);
}

TEST_CASE("clocks of machines: a machine keeps its seat when one of its nodes leaves") {
  Seated node({{1, 2, 1}});
  node.hear(1, 2);
  node.clocks.forget(node.records[2].node);
  CHECK(node.time().is_global());
}

}  // namespace
}  // namespace parley::membership
