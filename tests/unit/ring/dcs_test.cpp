// Each data centre has a ring of its own.
#include <algorithm>
#include <set>

#include "base/random.h"
#include "ring/change.h"
#include "ring/ring_shelf.h"
#include "ring/shares.h"
#include "ring/shift.h"
#include "tests/catch.h"

namespace parley::ring {
namespace {

constexpr DcId kEast = kFirstDc, kWest = 3, kNorth = 15;
constexpr Slot kUsedSlots = 24;  // few, so that centres claim the same ones

RingRecord node_in(DcId dc, std::uint8_t id, std::vector<Slot> slots) {
  RingRecord record{NodeId{{id}}, 1, RingStatus::Normal, "r", std::move(slots)};
  record.dc = dc;
  return record;
}

Factors factors_of(std::size_t east, std::size_t west, std::size_t north = 0) {
  Factors factors = Factors::only(kEast, east);
  factors.set(kWest, west);
  factors.set(kNorth, north);
  return factors;
}

std::vector<RingRecord> drawn(Random& random) {
  std::vector<RingRecord> records;
  for (const DcId dc : {kEast, kWest, kNorth}) {
    const bool spreads = random.below(2) == 0;
    for (auto count = random.below(6); count > 0; --count) {
      RingRecord record = node_in(dc, 0, {static_cast<Slot>(random.below(kUsedSlots))});
      record.node = random.id<NodeId>();
      record.rack = std::to_string(random.below(2));
      record.spreads = spreads;
      records.push_back(record);
    }
  }
  return records;
}

std::shared_ptr<const Ring> as_own_cluster(std::vector<RingRecord> records, DcId dc) {
  std::erase_if(records, [dc](const RingRecord& one) { return one.dc != dc; });
  for (RingRecord& record : records) record.dc = kFirstDc;
  return Ring::build(records);
}

TEST_CASE("ring of centres: each centre places keys as a cluster of its own would") {
  Random random(67);
  for (int round = 0; round < 100; ++round) {
    const auto records = drawn(random);
    const auto ring = Ring::build(records);
    const Factors factors = factors_of(random.below(4), random.below(4), random.below(4));
    const auto slot = static_cast<Slot>(random.below(kUsedSlots));
    std::vector<NodeId> owners;
    for (const DcId dc : {kEast, kWest, kNorth}) {
      const auto alone = as_own_cluster(records, dc);
      REQUIRE(ring->of(dc).digest() == alone->digest());
      for (const NodeId& node : alone->preference_list(slot, factors.of(dc))) {
        owners.push_back(node);
        REQUIRE(ring->owned_share(node, factors) == alone->owned_share(node, factors.of(dc)));
      }
      for (const auto& vnode : alone->vnodes())
        REQUIRE(std::ranges::count(ring->vnodes(), vnode.slot, &Ring::Vnode::slot) == 1);
    }
    REQUIRE(ring->preference_list(slot, factors) == owners);
    REQUIRE(ring->copies(factors) == owners.size());
    const auto owns = [&](const RingRecord& one) {
      return std::ranges::count(owners, one.node) > 0;
    };
    for (const RingRecord& one : records) {
      const RingRecord& other = records[random.below(records.size())];
      REQUIRE(ring->owns(one.node, slot, factors) == owns(one));
      REQUIRE(ring->common_slots(one.node, other.node, factors).contains(slot) ==
              (owns(one) && owns(other)));
    }
  }
}

TEST_CASE("ring of centres: the digest and the shelf tell centres and machines apart") {
  std::vector records = {node_in(kEast, 1, {5}), node_in(kEast, 2, {9})};
  RingShelf shelf;
  std::set digests = {shelf.get(records)->digest()};
  records[1].machine = records[0].machine_id();
  CHECK(digests.insert(shelf.get(records)->digest()).second);
  records[1].machine = 0;
  for (RingRecord& record : records) {
    record.dc = kWest;
    CHECK(digests.insert(shelf.get(records)->digest()).second);
  }
}

TEST_CASE("ring of centres: a join moves keys only within its centre") {
  std::vector records = {node_in(kEast, 1, {100}), node_in(kWest, 2, {100}),
                         node_in(kWest, 3, {32868})};
  records[2].status = RingStatus::Joining;
  const auto change = Change::of_all(records, false, 1);
  const NodeId east = records[0].node, joiner = records[2].node;
  CHECK_FALSE(change->before().owns(joiner, 200, factors_of(1, 1)));
  CHECK(change->will_own(joiner, 200, factors_of(1, 1)));
  CHECK_FALSE(change->will_own(joiner, 200, factors_of(1, 0)));
  CHECK(change->before().owns(east, 200, factors_of(1, 1)));
  CHECK(change->after().common_slots(east, joiner, factors_of(1, 1)).contains(200));
  CHECK_FALSE(change->after().common_slots(east, joiner, factors_of(1, 1)).contains(50));
  auto shares = compare_shares(change->before(), change->after(), factors_of(1, 1));
  CHECK(shares[joiner].gains == 0.5);
  CHECK(shares[east].after == 1);
  shares = compare_shares(change->after(), change->after(), factors_of(1, 0), factors_of(1, 2));
  CHECK(shares[joiner].gains == 1);
  const LostShares lost = shares_without(change->after(), {east}, factors_of(1, 2));
  CHECK(lost.most == 1);
  CHECK(lost.all == 0);
}

TEST_CASE("ring of centres: a node that gains weight keeps a slot that another centre has too") {
  const std::vector records = {node_in(kEast, 1, {7}), node_in(kWest, 2, {7}),
                               node_in(kWest, 3, {9})};
  CHECK(std::ranges::count(plan_shift(records, records[1], {"", 4}).slots, 7) == 1);
}

}  // namespace
}  // namespace parley::ring
