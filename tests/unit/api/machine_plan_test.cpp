// Plans, reports and orders of changes, where a machine has several nodes.
#include "api/admin/changes/machine_plan.h"

#include "api/admin/changes/change_plan.h"
#include "api/admin/changes/change_report.h"
#include "api/admin/changes/rack_order.h"
#include "membership/layout/machines.h"
#include "tests/catch.h"
#include "tests/unit/membership/test_layouts.h"

namespace parley::api {
namespace {

using namespace membership::lettered;

// A is node 2 of D's machine.
membership::Layout with_a_beside_d() {
  const auto record = with_seat(record_of('A'), {ring::machine_begun_by(id('D')), 2});
  const auto joining =
      after(layout_of("BCD", "BCD"), membership::begin_join, membership::Applicant{record, 4});
  return after(after(joining, membership::hand_over), end_with_all);
}

TEST_CASE("plan: a machine has one row, and a further node alone is named with its port") {
  const auto view = view_of(with_a_beside_d(), "", 'B');
  auto plan = ChangePlanner().shift(view, id('D'), {"", 1}, 1000);
  sum_by_machine(view, plan);
  CHECK_FALSE(plan.is_over);
  CHECK(plan.others.size() == 2);
  CHECK(plan.own.owns_after == 1);
  plan = ChangePlanner().leave(view, {id('A')}, 1000);
  sum_by_machine(view, plan);
  CHECK(plan.address == "127.0.0.1:7401");
  for (const auto& row : plan.others) {
    CHECK(row.owns == Approx(1));
    CHECK(row.owns_after == Approx(1));
  }
}

TEST_CASE("change report: a machine that leaves is named once, by its first node") {
  const auto report =
      change_report(view_of(after(with_a_beside_d(), membership::begin_leave, id('D'))), {}, "");
  CHECK(report.address == "127.0.0.4");
  CHECK(report.nodes.size() == 1);
}

TEST_CASE("rack order: a further node gets the rack of its machine, and no other") {
  const auto view = view_of(with_a_beside_d());
  client::RingOrder order;
  order.nodes = {"127.0.0.4"};
  order.racks = {"one"};
  CHECK(racks_of(view, order)->at(id('A')) == "one");
  order.nodes.emplace_back("127.0.0.1:7401");
  order.racks.emplace_back("two");
  CHECK_FALSE(racks_of(view, order).ok());
}

}  // namespace
}  // namespace parley::api
