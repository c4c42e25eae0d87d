// A node gets another weight, or is in another rack.
#include "ring/shift.h"

#include <algorithm>

#include "base/random.h"
#include "ring/change.h"
#include "ring/ring_shelf.h"
#include "ring/shares.h"
#include "tests/catch.h"

namespace parley::ring {
namespace {

constexpr std::size_t kFactor = 3;

std::vector<RingRecord> cluster(std::uint64_t seed, std::size_t nodes, std::size_t racks) {
  Random random(seed);
  std::vector<RingRecord> out;
  while (out.size() < nodes) {
    const std::string rack = "r" + std::to_string(out.size() % racks);
    RingRecord record{random.id<NodeId>(), 1, RingStatus::Normal, rack, {}, racks > 1};
    record.slots = allocate_slots(*Ring::build(out), record.node, 32, rack);
    out.push_back(record);
  }
  return out;
}

std::vector<RingRecord> with(std::vector<RingRecord> records, std::size_t at, const Stand& stand) {
  records[at].rack = stand.rack;
  records[at].slots = stand.slots;
  return records;
}

// Another weight replaces at most one owner of a key, and none beside the node itself.
void check_step(const Ring& before, const Ring& after, const NodeId& node) {
  for (std::size_t i = 0; i < kSlotCount; i += 61) {
    const auto slot = static_cast<Slot>(i);
    const auto old = before.preference_list(slot, kFactor);
    std::size_t gained = 0;
    for (const NodeId& owner : after.preference_list(slot, kFactor)) {
      if (std::find(old.begin(), old.end(), owner) == old.end()) ++gained;
    }
    const bool stays = before.owns(node, slot, kFactor) && after.owns(node, slot, kFactor);
    if (gained > (stays ? 0U : 1U)) FAIL("slot " << slot << " has " << gained << " new owners");
  }
}

TEST_CASE("shift: a node gets its wish, and by a weight only gains keys or only loses some",
          "[ring][property]") {
  const std::size_t racks = GENERATE(1U, 2U, 3U, 5U), nodes = GENERATE(3U, 4U, 9U);
  const auto records = cluster(racks * 16 + nodes, nodes, racks);
  for (const ShiftWish& wish :
       {ShiftWish{"", 80}, ShiftWish{"", 5}, ShiftWish{"r1", 0}, ShiftWish{"new", 40}}) {
    if (!wish.rack.empty() && racks == 1) continue;
    const std::size_t at = nodes / 2;
    INFO(racks << " racks, " << nodes << " nodes, to '" << wish.rack << "' " << wish.vnodes);
    const Stand stand = plan_shift(records, records[at], wish);
    CHECK((stand == records[at].stand()) == has_wish(records[at], wish));
    const auto later = with(records, at, stand);
    CHECK(has_wish(later[at], wish));
    if (wish.rack.empty()) check_step(*Ring::build(records), *Ring::build(later), records[at].node);
  }
}

TEST_CASE("shift: a node without keys gets none by another rack, and some by a weight", "[ring]") {
  auto records = cluster(5, 5, 3);
  records[2].slots.clear();
  CHECK(plan_shift(records, records[2], {"r1", 0}) == Stand{"r1", {}});
  CHECK(plan_shift(records, records[2], {"", 16}).slots.size() == 16);
}

TEST_CASE("shift: a node has its share by weight", "[ring][property]") {
  const auto records = cluster(7, 8, 1);
  for (const std::size_t vnodes : {8U, 16U, 64U, 96U}) {
    const Stand stand = plan_shift(records, records[2], {"", vnodes});
    CHECK(stand.slots.size() == vnodes);
    const auto after = Ring::build(with(records, 2, stand));
    const double fair = 3.0 * static_cast<double>(vnodes) / static_cast<double>(7 * 32 + vnodes);
    CHECK(after->owned_share(records[2].node, kFactor) == Approx(fair).epsilon(0.25));
    const auto shares = compare_shares(*Ring::build(records), *after, kFactor);
    for (const auto& [node, share] : shares) {
      CHECK(share.after == Approx(after->owned_share(node, kFactor)));
      // Nobody gives and takes.
      if (node == records[2].node) CHECK((share.gains > 0) == (vnodes > 32));
    }
  }
}

TEST_CASE("shift: both of its steps have the same two rings, and count as its wish", "[ring]") {
  auto records = cluster(3, 6, 3);
  RingRecord& mover = records[1];
  const ShiftWish wish{"r2", 0}, earlier{mover.rack, 0};
  const Stand stand = plan_shift(records, mover, wish);
  const std::uint64_t before = Ring::build(records)->digest(),
                      after = Ring::build(with(records, 1, stand))->digest();
  mover.way = {stand};
  for (const bool is_made : {false, true}) {
    mover.status = is_made ? RingStatus::Shifted : RingStatus::Shifting;
    if (is_made) mover.swap_stand();
    const auto change = Change::of_all(records, is_made, 1);
    CHECK(change->is_shift());
    CHECK(change->node() == mover.node);
    CHECK(change->before().digest() == before);
    CHECK(change->after().digest() == after);
    CHECK(Ring::build(records)->digest() == (is_made ? after : before));
    CHECK(has_wish(mover, wish));
    CHECK_FALSE(has_wish(mover, earlier));
  }
}

TEST_CASE("ring shelf: a ring is built once while a change goes to and fro", "[ring]") {
  auto records = cluster(9, 5, 1);
  RingShelf shelf;
  const auto first = shelf.get(records);
  CHECK(first->digest() == Ring::build(records)->digest());
  records[2].status = RingStatus::Leaving;  // it owns its slots still
  ++records[2].version;
  CHECK(shelf.get(records) == first);
  records[2].status = RingStatus::Emptying;
  const auto second = shelf.get(records);
  CHECK(second->digest() == Ring::build(records)->digest());
  CHECK(second != first);
  records[2].status = RingStatus::Leaving;
  CHECK(shelf.get(records) == first);
  records[2].status = RingStatus::Left;
  CHECK(shelf.get(records) == second);
}

TEST_CASE("shares: what is gone with some nodes", "[ring]") {
  const auto records = cluster(11, 5, 1);
  const auto ring = Ring::build(records);
  const auto none = shares_without(*ring, {}, kFactor);
  CHECK(none.some == 0);
  const auto one = shares_without(*ring, {records[0].node}, kFactor);
  CHECK(one.some == Approx(ring->owned_share(records[0].node, kFactor)));
  CHECK(one.most == 0);
  std::vector<NodeId> all;
  all.reserve(records.size());
  for (const RingRecord& record : records) all.push_back(record.node);
  CHECK(shares_without(*ring, all, kFactor).all == Approx(1));
}

}  // namespace
}  // namespace parley::ring
