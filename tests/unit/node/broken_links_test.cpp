// What the doctor, the probe, the console and the report of a change make of broken links.
#include "api/admin/changes/change_report.h"
#include "api/console/console_links.h"
#include "api/doctor/rules.h"
#include "node/level_probe.h"
#include "replication/replica_plan.h"
#include "tests/unit/api/patient.h"
#include "tests/unit/membership/test_layouts.h"

namespace parley::api::doctor {
namespace {

namespace letters = membership::lettered;

void break_link(Patient& patient, std::size_t from, std::size_t to) {
  patient.self.node = patient.at(0).node;
  patient.at(from).broken_links.push_back(
      {patient.at(to).node, patient.at(to).address + ":7401", "cannot connect: timed out"});
  if (from == 0) patient.status.no_answer.push_back(patient.at(to).address);
}

TEST_CASE("doctor: a broken link is named, and is critical where it fails requests") {
  check_symptoms({
      {"warning link_broken", "pod-1 cannot connect to pod-2 on TCP port 7401\n",
       [](Patient& p) { break_link(p, 1, 2); }},
      {"warning link_broken", "from 10.0.0.0 to 10.0.0.2:7401 (timed out)",
       [](Patient& p) { break_link(p, 0, 2); }},
      {"warning link_broken", "pod-0 and pod-1 cannot connect to pod-2",
       [](Patient& p) {
         break_link(p, 0, 2);
         break_link(p, 1, 2);
       }},
      {"critical keys_unavailable link_broken", "100% of the keys through pod-1",
       [](Patient& p) {
         break_link(p, 1, 0);
         break_link(p, 1, 2);
       }},
      {"critical keys_unavailable link_broken member_down", "through pod-0",
       [](Patient& p) {
         break_link(p, 0, 1);
         p.stop({2});
       }},
      {"warning member_down", "pod-2 is down",
       [](Patient& p) {
         break_link(p, 1, 2);
         p.stop({2});
       }},
  });
}

// Each of the four nodes owns three quarters of the keys, so any two share one half.
TEST_CASE("doctor: a write that is forwarded does not fail by the sender's broken link") {
  Patient patient("abcd");
  break_link(patient, 1, 2);
  const auto summary = [&](const char* read, const char* write) {
    patient.keyspace(3, read, write);
    return keys_unavailable(Cluster(patient)).summary;
  };
  CHECK(summary("one", "all").ends_with("fail for 50% of the keys through pod-1"));
  CHECK(summary("all", "one").ends_with("fail for 75% of the keys through pod-1"));
  break_link(patient, 0, 2);  // the owner that gets the write may fare no better
  CHECK(summary("one", "all").ends_with("fail for 75% of the keys through pod-0 and pod-1"));
  patient.keyspace(1, "one", "one");
  CHECK(keys_unavailable(Cluster(patient)).summary.starts_with("reads and writes"));
}

TEST_CASE("broken link: its replica fails the probe, and is asked last") {
  membership::View view = letters::view_of(letters::layout_of("ABC"), "", 'A');
  view.members[1].is_link_broken = true;
  CHECK(node::probe_level(view, "default", "quorum").ok());
  const Status all = node::probe_level(view, "default", "all");
  REQUIRE_FALSE(all.ok());
  CHECK(
      all.error().message.ends_with("cannot connect to " + to_text(view.members[1].record.peer())));
  const auto plan = replication::plan_replicas(view, letters::kKeyspace, letters::kKey,
                                               {replication::Level::Kind::All, 0});
  CHECK_FALSE(plan->refusal);
  CHECK(plan->owners[plan->asking_order().back()].node == letters::id('B'));
  view.members[2].is_link_broken = true;
  CHECK_FALSE(node::probe_level(view, "default", "quorum").ok());
  CHECK(node::probe_level(view, "default", "one").ok());
}

TEST_CASE("change report: a broken link is named, and no time is promised") {
  const auto view = letters::view_of(
      letters::after(letters::layout_of("ABCD"), membership::begin_leave, letters::id('A')), "",
      'C');
  PeerTaken taken{.gains = 100, .filled = 50, .since = 10s};
  CHECK(change_report(view, {{letters::id('D'), taken}}).left_ms > 0);
  taken.broken_links = {{to_text(letters::id('B')), "", ""}};
  const client::RingChange held = change_report(view, {{letters::id('D'), taken}});
  const std::string &from = view.members[3].record.address, &to = view.members[1].record.address;
  CHECK(held.left_ms == -1);
  CHECK(held.waits_for == std::vector{to, from});
  CHECK(held.state.starts_with("it waits for a broken link: " + from + " cannot connect to " + to));
}

TEST_CASE("change report: it names those that are down (no majority, or the mover rebuilds)") {
  // With one copy, only the next member gains keys.
  const auto layout =
      letters::after(letters::layout_of("ABCDE", "A"), membership::begin_leave, letters::id('A'));
  CHECK(change_report(letters::view_of(layout, "CDE", 'B'), {}).waits_for.size() == 3);
  auto view = letters::view_of(layout, "E", 'B');
  CHECK(change_report(view, {}).waits_for.empty());
  view.members[0].record.serves = false;
  CHECK(std::ranges::count(change_report(view, {}).waits_for, "127.0.0.5") == 1);
}

TEST_CASE("console: a reported link shows with its direction (no fault explains it)") {
  Patient patient("abc");
  break_link(patient, 2, 1);
  std::vector<LinkNews> links;
  add_broken_links(patient.status, links);
  REQUIRE(links.size() == 1);
  CHECK(links[0].a == "10.0.0.1");
  CHECK(links[0].to_a == LinkState::Bad);
  CHECK(links[0].to_b == LinkState::Sound);
  CHECK(links[0].because == std::vector<std::string>{"10.0.0.2: cannot connect to 10.0.0.1:7401"});
}

}  // namespace
}  // namespace parley::api::doctor
