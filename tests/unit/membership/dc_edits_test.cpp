// Data centres in a layout: what operators may order, and what a change then waits for.
#include "membership/layout/distribution.h"
#include "membership/layout/layout_codec.h"
#include "membership/topology/removal.h"
#include "tests/catch.h"
#include "tests/unit/membership/dc_layouts.h"

namespace parley::membership {
namespace {

using namespace lettered;

constexpr ring::DcId kEast = 0, kWest = 1;
constexpr KeyspaceId kCarts{{8}};

// What the keyspace is to have, with a star for each home.
std::string placement(const Layout& layout, std::string_view name = "default") {
  const Distribution later = find_keyspace(layout, name)->after();
  std::string text;
  for (const ring::DcId dc : later.factors.dcs()) {
    text += (text.empty() ? "" : ",") + dc_name(layout, dc) + "=" +
            std::to_string(later.factors.of(dc)) + (later.homes.contains(dc) ? "*" : "");
  }
  return text;
}

template <typename Edit, typename... Arguments>
void check_refused(const std::string& cause, Layout layout, Edit edit,
                   const Arguments&... arguments) {
  const Status status = edit(layout, arguments...);
  const std::string message = status ? "ok" : status.error().message;
  CAPTURE(cause, message);
  CHECK(message.find(cause) != std::string::npos);
}

Layout filling_west() {
  return after(with_dc(layout_of("ABC"), "west", "DEF"), alter_keyspace, "default",
               placed({{"east", 3}, {"west", 3}}));
}

TEST_CASE("dc add: labels mean nothing before it, and it moves no key (mixed labels)") {
  const Layout mixed = after_change(after(layout_of("ABC"), begin_join, applicant_in("west", 'D')));
  CHECK(encode(mixed)[0] == 1);
  CHECK(view_of(mixed).ring->of(kEast).nodes().size() == 4);
  Layout named = after(mixed, add_dc, "west", "east");
  CHECK(placement_tag(view_of(named)) == placement_tag(view_of(mixed)));
  CHECK(view_of(named).dc_of(id('D')) == kEast);
  CHECK(placement(named, "system") == "east=3*");
  CHECK(after(named, add_dc, "west", "east").dcs == named.dcs);
  check_refused("--first", mixed, add_dc, "west", "");
  check_refused("leaves at the moment", after(mixed, begin_leave, id('D')), add_dc, "a", "b");
  check_refused("counts only once", named, add_dc, "north", "south");
  check_refused("spelled west", named, add_dc, "West", "");
  check_refused("has east, west", named, begin_join, applicant_in("default", 'E'));
  for (const char* name : {"", "a b", "a/b", "a=3", "a,b", "-a"})
    check_refused("is named by", named, add_dc, name, "");
  while (named.dcs.size() < ring::kMaxDcs)
    named = after(named, add_dc, "dc" + std::to_string(named.dcs.size()), "");
  CHECK(decode<Layout>(encode(named)).value() == named);
  check_refused("at most 16", named, add_dc, "more", "");
}

TEST_CASE("centres: the second form has them and machines, and nothing inconsistent is read") {
  Layout machines = layout_of("ABC"), levels = machines;
  machines.members[1].record.ring.machine = 7;
  levels.keyspaces[0].read_level = 5;
  const Layout leaving = after(east_and_west(), remove_dc, DcRemoval{"west"});
  for (const Layout& layout : {machines, levels, leaving}) {
    CHECK(encode(layout)[0] == 2);
    CHECK(decode<Layout>(encode(layout)).value() == layout);
  }
  for (const auto& damage : std::vector<std::function<void(Layout&)>>{
           [](Layout& one) { one.members[0].record.ring.dc = 2; },
           [](Layout& one) { one.members[0].record.ring.dc = 200; },
           [](Layout& one) { std::swap(one.dcs[0], one.dcs[1]); },
           [](Layout& one) { one.dcs[1].id = 200; }, [](Layout& one) { one.leaving_dcs.add(5); },
           [](Layout& one) { one.keyspaces[0].dcs.homes = {}; },
           [](Layout& one) { one.keyspaces[0].later_dcs.homes.add(kWest); },
           [](Layout& one) { one.keyspaces[0].later_dcs = {}; },
           [](Layout& one) { ++one.keyspaces[0].replication_factor; }}) {
    Layout damaged = leaving;
    damage(damaged);
    CHECK(!decode<Layout>(encode(damaged)));
  }
}

TEST_CASE("centres: factors and homes that are not named come from default, or stay") {
  const Layout base = with_dc(with_dc(east_and_west(), "north", "G"), "south", "");
  const auto created = [&](const KeyspaceSettings& settings) {
    return placement(after(base, create_keyspace, "carts", kCarts, settings), "carts");
  };
  const auto altered = [&](const KeyspaceSettings& settings) {
    return placement(after(base, alter_keyspace, "default", settings));
  };
  CHECK(created({}) == "east=3*,west=3");
  CHECK(created({2}) == "east=2*,west=2");
  CHECK(created(placed({{"west", 1}, {"east", 2}})) == "east=2*,west=1");
  CHECK(created(placed({{"north", 1}, {"west", 2}})) == "west=2,north=1*");
  CHECK(altered({5}) == "east=5*,west=5");
  CHECK(altered(placed({}, {"west"})) == "east=3,west=3*");
  CHECK(altered(placed({{"east", 3}, {"west", 0}})) == "east=3*");
  for (const auto& [cause, settings] : std::map<std::string, KeyspaceSettings>{
           {"west=0 to take", placed({{"east", 5}})},
           {"--home", placed({{"east", 0}, {"west", 3}})},
           {"at least one", placed({{"east", 0}, {"west", 0}})},
           {"named twice", placed({{"east", 3}, {"east", 3}})},
           {"1 to 7, not 19", placed({{"east", 19}, {"west", 3}})},
           {"not 16 in 3", placed({{"east", 7}, {"west", 7}, {"north", 2}})},
           {"--dc south", placed({{"east", 3}, {"west", 3}, {"south", 1}})},
           {"no data centre 'wset'", placed({}, {"wset"})},
           {"a home needs replicas", placed({}, {"north"})},
           {"above the replication factor 3", {.read_level = 16 + 4}}})
    check_refused(cause, base, alter_keyspace, "default", settings);
  check_refused("parley dc add", layout_of("ABC"), alter_keyspace, "default", placed({{"a", 3}}));
  // An application creates its keyspace at each start, whatever operators have made of it.
  const Layout moved = after(base, create_keyspace, "carts", kCarts, placed({{"west", 3}}));
  CHECK(after(moved, create_keyspace, "carts", kCarts, KeyspaceSettings{}).keyspaces ==
        moved.keyspaces);
  CHECK(after(moved, create_keyspace, "carts", kCarts, placed({}, {"west"})).keyspaces ==
        moved.keyspaces);
  check_refused("factor is west=3, not east=3", moved, create_keyspace, "carts", kCarts,
                placed({{"east", 3}}));
  const auto both = placed({{"east", 3}, {"west", 3}});
  const Layout rehomed = after(base, create_keyspace, "carts", kCarts, placed({}, {"west"}));
  CHECK(after(rehomed, create_keyspace, "carts", kCarts, both).keyspaces == rehomed.keyspaces);
  check_refused("home is west, not east", rehomed, create_keyspace, "carts", kCarts,
                placed({}, {"east"}));
}

TEST_CASE("centres: system follows default, also through an abort and a truncation") {
  const Layout filling = after(filling_west(), hand_over);
  CHECK(placement(filling, "system") == "east=3*,west=3");
  CHECK(!after(filling, alter_keyspace, "default", placed({{"east", 3}})).is_changing());
  check_refused("factor of each centre", filling, alter_keyspace, "default", KeyspaceSettings{3});
  const Layout filled =
      after_change(after(filling, truncate_keyspace, "default", kCarts, WallTime{1}, nullptr));
  CHECK(placement(filled) == "east=3*,west=3");
  CHECK(placement(filled, "system") == "east=3*,west=3");
  CHECK(filled.keyspaces.back().distribution() == Distribution::single(3));
  check_refused("alter that one", filled, alter_keyspace, "system", placed({}, {"west"}));
  CHECK(placement(after(filled, alter_keyspace, "system", KeyspaceSettings{5}), "system") ==
        "east=5*,west=5");
}

TEST_CASE("centres: a new one serves no local level before the end, and the home stays sole") {
  const Layout copying = filling_west();
  for (const Layout& layout : {copying, after(copying, hand_over), after_change(copying)}) {
    const View view = view_of(layout);
    const KeyspaceRecord& keyspace = view.keyspaces[0];
    const Owners owners = owners_of(view, keyspace, key_slot());
    CHECK(owners.in_homes() == 0b111);
    CHECK(is_sole_home(view, keyspace, kEast));
    CHECK(serves_local_levels(view, keyspace, kEast));
    CHECK(serves_local_levels(view, keyspace, kWest) == !layout.is_changing());
  }
}

TEST_CASE("centres: slots with the same owners are judged once, however many vnodes there are") {
  const auto ranges = moved_ranges(view_of(filling_west()));
  REQUIRE(ranges.size() == 1);
  CHECK(ranges[0].slots.ranges() == std::vector<SlotRanges::Range>{{0, kSlotCount - 1}});
}

TEST_CASE("centres: a move of the home fences requests, although the owners stay") {
  const Layout copying = after(east_and_west(), alter_keyspace, "default", placed({}, {"west"}));
  const View before = view_of(copying), view = view_of(after(copying, hand_over), "AF");
  const KeyspaceRecord& keyspace = view.keyspaces[0];
  const auto planned = owners_of(before, before.keyspaces[0], key_slot()).nodes;
  CHECK(owners_of(view, keyspace, key_slot()).nodes == planned);
  CHECK(!is_same_placement(view, keyspace, key_slot(), placement_tag(before), planned));
  CHECK(!is_sole_home(view, keyspace, kEast));
  CHECK(!is_sole_home(view, keyspace, kWest));
  const ChangeVerdict verdict = judge_change(view, moved_ranges(view), {});
  CHECK(names_of(verdict.awaited) == "BCDE");
  CHECK(verdict.missed.empty());
}

TEST_CASE("centres: a local change neither waits for another centre nor copies from it") {
  const Layout base = east_and_west("ABCG");
  for (const Layout& layout :
       {after(base, begin_join, applicant_in("east", 'H')), after(base, begin_leave, id('B')),
        after(base, begin_removal, ids_of_letters("B")),
        after(base, alter_keyspace, "default", placed({{"east", 4}, {"west", 3}}))}) {
    const View view = view_of(layout, "DEF", 'A');
    CHECK(blocked_by(view).empty());
    CHECK(!fetches_from_other_dcs(view));
    REQUIRE(!moved_ranges(view).empty());
    for (const MovedRange& range : moved_ranges(view))
      CHECK((names_of(range.earlier) + names_of(range.later)).find_first_of("DEF") == Bytes::npos);
  }
}

TEST_CASE("centres: a member that missed the filling catches up in its centre alone") {
  const Layout handing = after(
      after(filling_west(), create_keyspace, "carts", kCarts, placed({{"east", 3}})), hand_over);
  const View absent = view_of(handing, "F");
  const auto missed = judge_change(absent, moved_ranges(absent), {}).missed;
  const View view = view_of(after(handing, end_change, missed), "", 'F');
  CHECK(who_missed_in(view, kWest, key_slot()) == view.find(id('F')));
  CHECK(who_missed_in(view, kEast, key_slot()) == nullptr);
  CHECK(who_missed(view, view.keyspaces[0], key_slot()) != nullptr);
  CHECK(who_missed(view, *view.keyspace(kCarts), key_slot()) == nullptr);
  CHECK(!has_fetched_missed(view, {{{id('A'), {}}, {id('B'), {}}, {id('C'), {}}}}));
  CHECK(has_fetched_missed(view, {{{id('D'), {}}, {id('E'), {}}}}));
}

TEST_CASE("centres: the last node stays where there are replicas, and may leave elsewhere") {
  const Layout base = with_dc(east_and_west("ABC", "D"), "north", "E");
  check_refused("parley dc remove west", base, begin_leave, id('D'));
  check_refused("parley dc remove west", base, check_dcs_remain, ids_of_letters("D"));
  CHECK(moved_ranges(view_of(after(base, begin_leave, id('E')))).empty());
  const Layout leaving = after(east_and_west("ABC", "DE"), begin_leave, id('D'));
  CHECK(!after(leaving, begin_removal, ids_of_letters("E")).find(id('D'))->record.ring.goes());
}

TEST_CASE("centres: the first node of each decides whether racks count there") {
  Applicant racked = applicant_in("west", 'D');
  racked.record.rack = "r1";
  Layout layout = after(with_dc(layout_of("ABC"), "west", ""), begin_join, racked);
  layout = with_dc(after_change(layout), "west", "E");
  CHECK(view_of(layout).ring->of(kWest).spreads());
  CHECK(!view_of(layout).ring->of(kEast).spreads());
  const MemberRacks racks = {
      {id('A'), "r1"}, {id('B'), "r2"}, {id('C'), "r3"}, {id('D'), "r1"}, {id('E'), "default"}};
  const Layout begun = after(layout, begin_racks, racks);
  CHECK(after(begun, abort_racks).ring_records() == layout.ring_records());
  CHECK(view_of(after_change(begun)).ring->spreads());
}

TEST_CASE("dc remove: members, replicas and homes go in one change (also those in the trash)") {
  const Layout base =
      after(east_and_west(), create_keyspace, "carts", kCarts, placed({{"east", 2}}));
  check_refused("only home of 'default', 'carts'", base, remove_dc, DcRemoval{"east"});
  check_refused("is being removed", base, remove_dc, DcRemoval{"east", {"east"}});
  check_refused("one change", filling_west(), remove_dc, DcRemoval{"west"});
  const Layout begun = after(after(base, remove_dc, DcRemoval{"east", {"west"}}), hand_over);
  CHECK(after(begun, remove_dc, DcRemoval{"east"}).stage == begun.stage);
  check_refused("east is being removed", begun, alter_keyspace, "carts", placed({{"west", 3}}));
  check_refused("east is being removed", begun, begin_join, applicant_in("east", 'G'));
  const Layout aborted = after(begun, abort_change, id('B'));
  CHECK((!aborted.is_changing() && aborted.leaving_dcs.empty()));
  CHECK(aborted.keyspaces == base.keyspaces);

  Layout ended = after(after(begun, drop_keyspace, "carts", WallTime{1}, nullptr), end_with_all);
  ended = after(ended, undrop_keyspace, "carts", "carts", TrashAccount{});
  CHECK(placement(ended, "carts") == "west=2*");
  CHECK(placement(ended, "system") == "west=3*");
  CHECK(names_of(view_of(ended).ring->nodes()) == "DEF");
  CHECK(ended.dcs.size() == 1);
  check_refused("no centre other", ended, remove_dc, DcRemoval{"west"});
  CHECK(after(after(ended, add_dc, "north", ""), remove_dc, DcRemoval{"north"}).dcs == ended.dcs);
}

TEST_CASE("dc remove: a lost home needs a majority, and consent to what only it had") {
  const Layout base =
      after(east_and_west(), create_keyspace, "carts", kCarts, placed({{"east", 2}}));
  const auto lost = ids_of_letters("ABC");
  CHECK(lost_members(view_of(base, "ABC", 'D'), "east")
            .error()
            .message.ends_with("parley recover 127.0.0.1 127.0.0.2 127.0.0.3"));
  const Layout recovered = after(after(base, begin_removal, lost), begin_series, lost);
  CHECK(blocked_by(view_of(recovered, "ABC")).ends_with("parley dc remove east --home west"));
  CHECK(lost_members(view_of(recovered, "ABC", 'D'), "east").value() == lost);
  check_refused("keys of 'carts' would", recovered, remove_dc, DcRemoval{"east", {"west"}, lost});
  const Layout begun = after(recovered, remove_dc, DcRemoval{"east", {"west"}, lost, true});
  CHECK(blocked_by(view_of(begun, "ABC")).empty());
  // A node that returns in time hands its data over, and does not stop the removal.
  const View back = view_of(after(after(begun, hand_over), object_to_removal, id('A')), "BC");
  CHECK(back.find(id('A'))->record.ring.status == ring::RingStatus::Leaving);
  CHECK((!hands_over(back) && blocked_by(back).empty()));
}

TEST_CASE("dc remove: a centre that is lost while it fills leaves the keyspace as it was") {
  const Layout begun = after(after(filling_west(), hand_over), remove_dc,
                             DcRemoval{"west", {}, ids_of_letters("DEF")});
  CHECK(moved_ranges(view_of(begun, "DEF")).empty());
  CHECK(placement(after_change(begun)) == "east=3*");
}

}  // namespace
}  // namespace parley::membership
