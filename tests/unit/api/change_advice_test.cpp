// What operators are told before and during a change: refusals, warnings, and whom it waits for.
#include "api/admin/changes/change_plan.h"
#include "api/admin/changes/change_report.h"
#include "api/admin/changes/level_warnings.h"
#include "api/admin/changes/rack_order.h"
#include "membership/layout/layout_codec.h"
#include "repair/purge/purge_plan.h"
#include "replication/level.h"
#include "tests/catch.h"
#include "tests/unit/membership/dc_layouts.h"

namespace parley::api {
namespace {

namespace lettered = membership::lettered;
using lettered::id;
using membership::Layout;
using membership::View;

void set_features(membership::Member& member, std::uint64_t features) {
  member.record.version = features << membership::NodeRecord::kFeaturesAt | 1U;
}

View view_at_a(const Layout& layout, std::string_view down = "") {
  View view = lettered::view_of(layout, down, 'A');
  for (membership::Member& member : view.members) set_features(member, membership::kFeatures);
  return view;
}

membership::MemberRacks two_racks() {
  return {{id('A'), "r1"}, {id('B'), "r1"}, {id('C'), "r1"}, {id('D'), "r2"}};
}

TEST_CASE("rack order: it names the members that have no rack") {
  View view = view_at_a(lettered::layout_of("ABCD"));
  view.members[0].record.rack = view.members[1].record.rack = "started";
  client::RingOrder order{client::RingWord::EnableRacks, {"127.0.0.2"}, {}, 0, {}, {"named"}};
  const auto racks = *racks_of(view, order);
  CHECK(racks == membership::MemberRacks{{id('A'), "started"}, {id('B'), "named"}});
  CHECK(check_racks(view, racks)
            .error()
            .message.starts_with("no rack is known for 127.0.0.3, 127.0.0.4:"));
  CHECK(check_racks(view, two_racks()).ok());
  for (const auto& wrong : std::vector<std::vector<std::string>>{{}, {""}, {"a b"}, {"a", "b"}}) {
    order.racks = wrong;
    CHECK(racks_of(view, order).error().code == ErrorCode::InvalidArgument);
  }
}

TEST_CASE("plan: it is about one centre, and warns only of levels that count there") {
  const auto plan_leave = [](const View& view, char node) {
    auto plan = ChangePlanner().leave(view, {id(node)}, 1000);
    add_level_warnings(view, plan);
    return plan;
  };
  View view = view_at_a(lettered::east_and_west());
  const auto in_west = plan_leave(view, 'D');
  CHECK(in_west.dc == "west");
  CHECK(in_west.others.size() == 2);
  CHECK((in_west.copies == 3 && in_west.copies_after == 2));
  CHECK(in_west.keyspaces[0].level_warning.empty());
  CHECK(plan_leave(view, 'B').keyspaces[0].level_warning.ends_with("whenever a node is down"));
  view.keyspaces[0].read_level = level_code(*replication::parse_level("local_quorum"));
  CHECK(plan_leave(view, 'D').keyspaces[0].level_warning.starts_with("reads at"));
  const auto join = ChangePlanner().join(view, {}, 1000, *view.find_dc("west"));
  CHECK(join.others.front().address == "127.0.0.4");
  CHECK(join.own.gains_bytes > 0);
}

TEST_CASE("rack order: it is one change, which can be aborted until its end") {
  const Layout first = lettered::layout_of("ABCD");
  const Layout copying = lettered::after(first, membership::begin_racks, two_racks());
  const Layout handing = lettered::after(copying, membership::hand_over);
  for (Layout step : {copying, handing}) {
    CHECK(*membership::decode<Layout>(encode(step)) == step);
    CHECK(lettered::after(step, membership::abort_racks).members == first.members);
    CHECK(lettered::after(step, membership::begin_racks, two_racks()).stage == step.stage);
    CHECK(check_may_join(step).error().code == ErrorCode::NotReady);
    CHECK(begin_shift(step, id('A'), {"r1"}).error().code == ErrorCode::NotReady);
    CHECK(begin_racks(step, {{id('A'), "r9"}}).error().code == ErrorCode::Refused);
  }
  Layout ended = lettered::after(handing, lettered::end_with_all);
  CHECK(has_racks(view_at_a(ended)));
  CHECK(abort_racks(ended).error().code == ErrorCode::Refused);
  Layout grown = lettered::layout_of("ABCDE"),
         leaving = lettered::after(first, membership::begin_leave, id('D'));
  CHECK(begin_racks(grown, two_racks()).error().code == ErrorCode::Refused);
  CHECK(begin_racks(leaving, two_racks()).error().code == ErrorCode::NotReady);
}

TEST_CASE("level warnings: a plan says which default levels fail, and when") {
  const auto warning = [](const char* members, const char* down, const char* read,
                          const char* write) {
    View view = view_at_a(lettered::layout_of(members), down);
    view.keyspaces[0].read_level = level_code(*replication::parse_level(read));
    view.keyspaces[0].write_level = level_code(*replication::parse_level(write));
    auto plan = ChangePlanner().leave(view, {id('C')}, 0);
    add_level_warnings(view, plan);
    const auto& row = plan.keyspaces.at(0);
    return (row.levels_fail ? "! " : "") + row.level_warning.substr(0, row.level_warning.find(':'));
  };
  CHECK(warning("ABC", "", "one", "3") ==
        "! writes at the default level 3 will fail for lack of nodes");
  CHECK(warning("ABC", "C", "3", "any") ==
        "! reads at the default level 3 will fail for lack of nodes");
  CHECK(warning("ABC", "", "2", "2") ==
        "reads and writes at the default level 2 will fail whenever a node is down");
  CHECK(warning("ABCD", "C", "one", "all") ==
        "writes at the default level all fail for some keys until the return or removal of "
        "127.0.0.3");
  CHECK(warning("ABC", "", "one", "all").empty());
  CHECK(warning("ABCD", "", "3", "3").empty());
  CHECK(warning("ABCD", "C", "quorum", "quorum").empty());

  const View view = view_at_a(lettered::layout_of("ABCD"));
  auto racks = two_racks();
  for (const bool is_enough : {false, true}) {
    if (is_enough) racks[id('C')] = "r3";
    auto plan = ChangePlanner().racks(view, racks, 0);
    add_level_warnings(view, plan);
    CHECK(plan.keyspaces.at(0).level_warning.empty() == is_enough);
  }
}

TEST_CASE("change report: it names the version of a member that was rolled back") {
  const bool is_old = GENERATE(false, true), leaves = GENERATE(false, true);
  CAPTURE(is_old, leaves);
  Layout layout = lettered::layout_of("ABC");
  layout.formats = membership::kNewestRelease;
  if (leaves) layout = lettered::after(layout, membership::begin_leave, id('B'));
  View view = view_at_a(layout);
  view.members[2].record.serves = false;
  if (is_old) set_features(view.members[2], features_of(membership::kOldestRelease));
  const auto report = change_report(view, {});
  for (const std::string& text : {report.state, repair::purge_holdup(view)->reason})
    CHECK((text.find("an earlier version") != std::string::npos) == is_old);
  CHECK(report.waits_for == std::vector<std::string>(leaves || is_old ? 1 : 0, "127.0.0.3"));
}

}  // namespace
}  // namespace parley::api
