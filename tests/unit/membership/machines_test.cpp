// Machines in the layout: their votes, and changes that take all of their nodes.
#include "membership/layout/machines.h"

#include "membership/identity/former_cluster.h"
#include "membership/layout/dc_edits.h"
#include "membership/layout/lanes.h"
#include "membership/layout/paxos.h"
#include "membership/topology/removal.h"
#include "tests/catch.h"
#include "tests/unit/membership/test_cluster.h"
#include "tests/unit/membership/test_layouts.h"

namespace parley::membership {
namespace {

using namespace lettered;

Applicant beside_a(char name, std::uint32_t number) {
  NodeRecord record = record_of(name);
  record.rack = "other";
  return {with_seat(record, {ring::machine_begun_by(id('A')), number}), 4, 0};
}

// A, D, E and F share a machine, and B and C each have their own.
Layout large_a() {
  Layout layout = layout_of("ABC");
  std::uint32_t number = 1;
  for (const char name : {'D', 'E', 'F'})
    layout = after(layout, begin_join, beside_a(name, ++number));
  return after(after(layout, hand_over), end_with_all);
}

std::string movers(const Layout& layout) {
  std::string names;
  for (const auto& record : layout.ring_records()) {
    if (record.moves() && !shifts_for_lane(layout, record)) names += lettered::name_of(record.node);
  }
  return names;
}

// `voters` has a bit for each member, of which A's is the lowest.
bool chooses(const Layout& layout, unsigned voters) {
  Tally tally(layout, {});
  for (const LayoutMember& member : layout.members) {
    (voters & 1U) != 0 ? tally.granted(member.record.node, true, {})
                       : tally.failed(member.record.node);
    voters >>= 1U;
  }
  REQUIRE(tally.verdict() != Tally::Verdict::Pending);
  return tally.verdict() == Tally::Verdict::Reached;
}

TEST_CASE("machines: each has one vote, and any two majorities meet") {
  const Layout layout = large_a();
  CHECK(chooses(layout, 0b000110));
  CHECK(chooses(layout, 0b111010));
  CHECK_FALSE(chooses(layout, 0b111001));
  for (unsigned voters = 0; voters < 64; ++voters)
    CHECK_FALSE((chooses(layout, voters) && chooses(layout, ~voters)));
  CHECK(check_majority(view_of(layout, "ADEF", 'B'), with_further_nodes(layout, {id('A')})).ok());
  CHECK_FALSE(check_majority(view_of(layout, "BC", 'A'), {id('B'), id('C')}).ok());
}

TEST_CASE("machines: a further node takes a free seat, and the rack of the first") {
  Layout layout = large_a();
  CHECK(layout.find(id('D'))->record.ring.rack == "default");
  CHECK(view_of(layout).ring->copies(5) == 3);
  CHECK_FALSE(begin_join(layout, beside_a('G', 2)).ok());
  layout = after(after(after(layout, begin_leave, id('D')), hand_over), end_with_all);
  CHECK(movers(after(layout, begin_join, beside_a('G', 2))) == "G");
  layout = after(after(after(layout, begin_leave, id('A')), hand_over), end_with_all);
  CHECK_FALSE(begin_join(layout, beside_a('G', 2)).ok());
}

TEST_CASE("machines: all nodes go with the first, and stay with any") {
  const Layout layout = large_a();
  CHECK(movers(after(layout, begin_leave, id('E'))) == "E");
  const Layout leaving = after(layout, begin_leave, id('A'));
  const Layout removing = after(layout, begin_removal, std::vector{id('A')});
  CHECK(movers(leaving) == "ADEF");
  CHECK(movers(removing) == "ADEF");
  for (const char name : {'A', 'E'}) {
    CHECK(movers(after(after(leaving, hand_over), abort_change, id(name))).empty());
    CHECK(movers(after(removing, object_to_removal, id(name))).empty());
  }
  CHECK(movers(after(leaving, begin_removal, std::vector{id('B'), id('C')})) == "BC");
}

TEST_CASE("machines: a machine stays in one rack") {
  MemberRacks racks;
  for (const char name : std::string("ABCDEF")) racks[id(name)] = name;
  Layout layout = after(after(after(large_a(), begin_racks, racks), hand_over), end_with_all);
  CHECK(layout.find(id('E'))->record.ring.rack == "A");
  const Layout moving = after(after(layout, begin_shift, id('A'), ring::ShiftWish{"B"}), hand_over);
  const auto racks_in = [](const Layout& later) {
    std::string all;
    for (const auto& record : later.ring_records()) all += record.rack;
    return all;
  };
  CHECK(racks_in(after(moving, end_with_all)) == "BBCBBB");
  const Layout removing = after(moving, begin_removal, std::vector{id('E')});
  for (const Layout& back :
       {after(moving, abort_change, id('E')), after(removing, object_to_removal, id('E'))}) {
    CHECK(movers(back).empty());
    CHECK(racks_in(back) == "ABCAAA");
  }
  CHECK_FALSE(begin_shift(layout, id('E'), {"B"}).ok());
  CHECK(begin_shift(layout, id('C'), {"B"}).ok());
}

TEST_CASE("machines: a machine gets its rack (one node is removed while racks are turned on)") {
  MemberRacks racks;
  for (const char name : std::string("ABC")) racks[id(name)] = name;
  const Layout removing =
      after(after(large_a(), begin_racks, racks), begin_removal, std::vector{id('E')});
  REQUIRE(removing.find(id('F'))->record.ring.shifts());
  for (const Layout& copying : {removing, after(after(removing, hand_over), step_back)}) {
    const Layout ended = after(after(copying, hand_over), end_with_all);
    for (const char name : {'A', 'D', 'F'}) CHECK(ended.find(id(name))->record.ring.rack == "A");
    CHECK(view_of(copying).change->after().digest() == view_of(ended).ring->digest());
  }
}

TEST_CASE("machines: a weight is for each node, also if the first has it already") {
  const std::size_t vnodes = GENERATE(1U, 8U);
  const Layout moving = after(large_a(), begin_shift, id('A'), ring::ShiftWish{"", vnodes});
  CHECK(after(moving, begin_shift, id('A'), ring::ShiftWish{"", vnodes}).stage == moving.stage);
  CHECK(moving.find(id('A'))->record.ring.shifts());
  const Layout moved = after(after(moving, hand_over), end_with_all);
  for (const char name : {'A', 'D', 'E', 'F'})
    CHECK(moved.find(id(name))->record.ring.slots.size() == vnodes);
  CHECK(view_of(moved).ring->vnodes().size() == 4 * vnodes + 2);
}

TEST_CASE("machines: an abort ends the join of all added nodes, and a decommission that of one") {
  const Layout growing =
      after(after(layout_of("ABC"), begin_join, beside_a('D', 2)), begin_join, beside_a('E', 3));
  CHECK(movers(after(after(growing, hand_over), abort_change, id('E'))).empty());
  const Layout smaller = after(growing, begin_leave, id('E'));
  CHECK(smaller.find(id('E'))->record.ring.has_left());
  CHECK(smaller.find(id('D'))->record.ring.comes());
}

TEST_CASE("machines: advice names a whole machine once, and a further node with its port") {
  const View view = view_of(large_a());
  CHECK(command_arguments(view, {id('D'), id('A'), id('B')}) == " 127.0.0.1 127.0.0.2");
  CHECK(command_arguments(view, {id('D')}) == " 127.0.0.4:7401");
  CHECK(may_remove(*view.find(id('D'))).error().message.ends_with(" 127.0.0.4:7401"));
}

TEST_CASE("machines: the removal of a large one costs its centre one copy") {
  CHECK(after(large_a(), begin_removal, std::vector{id('A')}).removed_in(ring::kFirstDc) == 1);
}

TEST_CASE("machines: further nodes do not hide that a founder has lost its disk") {
  const FormerCluster former(record_of('B').peer(), {record_of('A'), record_of('B')});
  const std::map<NodeId, NodeRecord> own = {{id('A'), record_of('A')},
                                            {id('D'), large_a().find(id('D'))->record}};
  CHECK(judge_former(former, own, record_of('A').peer(), true) == FormerVerdict::StopServing);
}

// The last node starts once the others have joined, as node 2 of the first one's machine.
void boot_with_further_node(TestCluster& cluster) {
  cluster.nodes.back()->seat = {ring::machine_begun_by(cluster[0].id), 2};
  for (const auto& node : cluster.nodes) {
    REQUIRE(node->boot(cluster.seeds(1)).ok());
    cluster.world.run_for(10s);
  }
}

TEST_CASE("machines: only its own machine replaces a further node") {
  TestCluster cluster(3);
  boot_with_further_node(cluster);
  REQUIRE(cluster.world.run_until([&] { return cluster.whole(); }, 60s));
  cluster[2].kill();
  TestNode joiner(cluster.world, 4, 1);
  const bool by_id = GENERATE(false, true);
  const bool has_seat = GENERATE(false, true);
  joiner.replaces = by_id ? to_text(cluster[2].id) : to_text(cluster[2].reached_at());
  if (has_seat) joiner.seat = cluster[2].seat;
  REQUIRE(joiner.boot(cluster.seeds(1)).ok());
  REQUIRE(cluster.world.run_until([&] { return !joiner.refused.empty(); }, 60s));
  CAPTURE(joiner.refused);
  CHECK(joiner.refused.ends_with("only that machine can replace it") == !has_seat);
  CHECK(joiner.becomes == (has_seat ? cluster[2].id : NodeId{}));
  joiner.kill();
}

TEST_CASE("machines: a further node is named after the centre of the first (it has no --dc)") {
  const Layout layout =
      after(after(layout_of("ABC"), add_dc, "west", "east"), begin_join, beside_a('D', 2));
  CHECK(layout.find(id('D'))->record.dc == "east");
}

}  // namespace
}  // namespace parley::membership
