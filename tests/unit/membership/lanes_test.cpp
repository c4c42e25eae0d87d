// Lanes: few peers, even shares and little moved data, through all changes of a machine.
#include "membership/layout/lanes.h"

#include <cmath>
#include <set>

#include "base/random.h"
#include "membership/layout/machines.h"
#include "tests/catch.h"
#include "tests/unit/membership/test_layouts.h"

namespace parley::membership {
namespace {

using namespace lettered;

NodeId id_in_seat(char machine, std::uint32_t seat) {
  return NodeId{{static_cast<std::uint8_t>(machine), static_cast<std::uint8_t>((seat - 1) * 101)}};
}

Layout with_joining_seats(Layout layout, char machine, std::uint32_t first, std::uint32_t last,
                          std::uint32_t vnodes = 64) {
  for (std::uint32_t seat = first; seat <= last; ++seat) {
    NodeRecord record = record_of(machine);
    record.node = id_in_seat(machine, seat);
    record.rack = std::to_string((machine - 'A') % 3);
    layout =
        after(layout, begin_join,
              Applicant{with_seat(record, {ring::machine_begun_by(id(machine)), seat}), vnodes, 0});
  }
  return layout;
}

Layout with_change_ended(const Layout& layout) {
  return after(after(layout, hand_over), end_with_all);
}

// A founds the cluster as a lone node. Then it grows, while the others join.
Layout machines_of_sizes(const std::vector<std::uint32_t>& sizes, bool has_racks = false,
                         std::uint32_t vnodes = 64) {
  Layout layout = layout_of("A");
  layout.members[0].record.ring = {
      id('A'),  1, ring::RingStatus::Normal, "0", ring::allocate_slots({}, id('A'), vnodes),
      has_racks};
  char machine = 'A';
  for (const std::uint32_t size : sizes) {
    layout = with_joining_seats(layout, machine, machine == 'A' ? 2 : 1, size, vnodes);
    ++machine;
  }
  return with_change_ended(layout);
}

ring::Ring ring_in(const Layout& layout) { return *ring::Ring::build(layout.ring_records()); }

// The share of the slots whose three owners all have the same seat.
double share_in_lanes(const Layout& layout) {
  const ring::Ring ring = ring_in(layout);
  constexpr std::size_t kStep = 64;
  double slots = 0;
  for (std::size_t slot = 0; slot < kSlotCount; slot += kStep) {
    std::set<std::uint32_t> seats;
    for (const NodeId& node : ring.preference_list(static_cast<Slot>(slot), 3))
      seats.insert(seat_of(layout.find(node)->record).number);
    if (seats.size() == 1) slots += kStep;
  }
  return slots / kSlotCount;
}

// Of the shares of all nodes, or those of one machine, relative to their mean.
double max_share_deviation(const Layout& layout, char machine = 0) {
  const ring::Ring ring = ring_in(layout);
  std::vector<double> shares;
  double sum = 0;
  for (const NodeId& node : ring.nodes()) {
    if (machine == 0 || lettered::name_of(node) == machine)
      sum += shares.emplace_back(ring.owned_share(node, 3));
  }
  const double mean = sum / static_cast<double>(shares.size());
  return std::max(std::ranges::max(shares) / mean - 1, 1 - std::ranges::min(shares) / mean);
}

// The share of the slots of which a machine gains a copy.
double gained_by_machine(const Layout& earlier, const Layout& later, char machine) {
  const ring::Ring from = ring_in(earlier), to = ring_in(later);
  constexpr std::size_t kStep = 16;
  double slots = 0;
  for (std::size_t slot = 0; slot < kSlotCount; slot += kStep) {
    const auto owns = [&](const ring::Ring& ring) {
      return has(names_of(ring.preference_list(static_cast<Slot>(slot), 3)), machine);
    };
    if (owns(to) && !owns(from)) slots += kStep;
  }
  return slots / kSlotCount;
}

TEST_CASE("lanes: a node shares its keys with the nodes in its seat, and shares are even") {
  const Layout three = machines_of_sizes({8, 8, 8});
  CHECK(share_in_lanes(three) > 0.95);
  CHECK(max_share_deviation(three) < 0.05);
  for (const bool has_racks : {false, true}) {
    const Layout six = machines_of_sizes({4, 4, 4, 4, 4, 4}, has_racks);
    CHECK(share_in_lanes(six) > 0.95);
    CHECK(max_share_deviation(six) < 0.15);
  }
}

TEST_CASE("lanes: the nodes of each machine have even shares (unequal machines)") {
  const Layout layout = machines_of_sizes({3, 5, 1, 2, 4});
  for (const char machine : {'A', 'B', 'D', 'E'})
    CHECK(max_share_deviation(layout, machine) < 0.15);
}

TEST_CASE("lanes: a machine that grows only takes keys, and one that shrinks only gives some") {
  const Layout small = machines_of_sizes({1, 3, 3, 3});
  const Layout growing = with_joining_seats(small, 'A', 2, 3);
  CHECK(view_of(growing).change->is_join());
  const Layout large = with_change_ended(growing);
  CHECK(share_in_lanes(large) > 0.95);
  CHECK(gained_by_machine(small, large, 'A') > 0.2);
  for (const char other : {'B', 'C', 'D'}) CHECK(gained_by_machine(small, large, other) == 0);
  const Layout leaving = after(large, begin_leave, id_in_seat('A', 2));
  for (const Layout& shrinking :
       {leaving, after(large, begin_removal, std::vector{id_in_seat('A', 2)})}) {
    CHECK(view_of(shrinking).change->is_leave());
    const Layout shrunk = with_change_ended(shrinking);
    CHECK(gained_by_machine(large, shrunk, 'A') == 0);
    CHECK(max_share_deviation(shrunk, 'A') < 0.1);
  }
}

TEST_CASE("lanes: the weight of one node sets its part of the machine") {
  const Layout layout = machines_of_sizes({2, 1, 1});
  const NodeId second = id_in_seat('A', 2);
  for (const auto& [vnodes, share] : {std::pair{16U, 0.2}, std::pair{192U, 0.75}}) {
    const Layout later =
        with_change_ended(after(layout, begin_shift, second, ring::ShiftWish{"", vnodes}));
    CHECK(later.find(second)->record.ring.slots.size() == vnodes);
    CHECK(std::abs(ring_in(later).owned_share(second, 3) - share) < 0.03);
  }
}

TEST_CASE("lanes: an abort that names any node of the machine restores the ring") {
  const Layout layout = machines_of_sizes({3, 1, 1}, false, 8);
  const NodeId third = id_in_seat('A', 3);
  for (const Layout& begun :
       {with_joining_seats(layout, 'A', 4, 5, 8), after(layout, begin_leave, third),
        after(layout, begin_removal, std::vector{third}),
        after(layout, begin_shift, third, ring::ShiftWish{"", 20})}) {
    for (const ring::RingRecord& record : begun.ring_records()) {
      if (lettered::name_of(record.node) != 'A') continue;
      for (const Layout& step : {begun, after(begun, hand_over)}) {
        const Layout aborted = after(step, abort_change, record.node);
        CHECK_FALSE(aborted.is_changing());
        CHECK(ring_in(aborted).digest() == ring_in(layout).digest());
      }
    }
  }
}

TEST_CASE("lanes: no slot is claimed twice (a lost node returns while its machine grows)") {
  const Layout growing = with_joining_seats(machines_of_sizes({3, 1, 1}, false, 8), 'A', 4, 7, 8);
  const NodeId lost = id_in_seat('A', 2);
  const Layout removing = after(growing, begin_removal, std::vector{lost});
  const Layout grown = with_change_ended(after(removing, object_to_removal, lost));
  CHECK(ring_in(grown).vnodes().size() == ring_in(with_change_ended(growing)).vnodes().size());
}

TEST_CASE("lanes: a plan has the ring that the leave brings (before it, and while it copies)") {
  const Layout layout = machines_of_sizes({3, 1, 1}, false, 8);
  const Layout leaving = after(layout, begin_leave, id_in_seat('A', 2));
  for (const Layout& now : {layout, leaving}) {
    auto later = now.ring_records();
    std::ranges::find(later, id_in_seat('A', 2), &ring::RingRecord::node)->status =
        ring::RingStatus::Left;
    CHECK(ring::Ring::build(with_lanes(std::make_shared<Layout>(now), later))->digest() ==
          ring_in(with_change_ended(leaving)).digest());
  }
}

Status edit_lanes_at_random(Layout& layout, Random& random, std::uint32_t fresh_seat) {
  const char machine = static_cast<char>('A' + random.below(2));
  const auto nodes = with_further_nodes(layout, {id(machine)});
  const NodeId node = nodes[random.below(nodes.size())];
  const bool is_first = node == id(machine);
  NodeRecord record = with_seat(record_of('Z'), {ring::machine_begun_by(id(machine)), fresh_seat});
  record.node = id_in_seat(machine, fresh_seat);
  switch (random.below(10)) {
    case 0:
    case 1: return begin_join(layout, {record, 4, 0});
    case 2: return is_first ? Done{} : begin_leave(layout, node);
    case 3: return is_first ? Done{} : begin_removal(layout, {node});
    case 4: return begin_shift(layout, node, {"", 1 + random.below(8)});
    case 5: return abort_change(layout, node);
    case 6: object_to_removal(layout, node); return Done{};
    default: layout.hands_over ? end_with_all(layout) : hand_over(layout); return Done{};
  }
}

TEST_CASE("lanes: slots stay distinct and in the order of the seats (any sequence of edits)") {
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    Random random(seed);
    Layout layout = machines_of_sizes({4, 3, 1}, false, 4);
    for (std::uint32_t step = 10; step < 110; ++step) {
      CAPTURE(seed, step);
      const auto next = next_layout(
          layout, [&](Layout& one) { return edit_lanes_at_random(one, random, step); }, step);
      if (!next) continue;
      if (!layout.hands_over && !next->hands_over)
        REQUIRE(ring_in(*next).digest() == ring_in(layout).digest());
      layout = *next;
      std::map<std::pair<std::uint64_t, std::uint32_t>, std::vector<Slot>> lanes;
      for (const LayoutMember& member : layout.members) {
        const ring::RingRecord& ring = member.record.ring;
        if (!ring.goes() && !ring.has_left())
          lanes[{ring.machine_id(), seat_of(member.record).number}] = later_slots(ring);
      }
      std::map<std::uint64_t, std::vector<Slot>> machines;
      for (const auto& [seat, slots] : lanes) {
        REQUIRE_FALSE(slots.empty());
        std::ranges::copy(slots, std::back_inserter(machines[seat.first]));
      }
      for (const auto& [machine, slots] : machines)
        REQUIRE(std::ranges::adjacent_find(slots, std::greater_equal()) == slots.end());
    }
  }
}

}  // namespace
}  // namespace parley::membership
