// What the doctor must not advise.
#include "tests/unit/api/patient.h"

namespace parley::api::doctor {
namespace {

void check_never_says(const Facts& facts, std::initializer_list<const char*> words) {
  for (const client::Finding& finding : diagnose(facts).findings) {
    for (const char* word : words) {
      CAPTURE(finding.id, finding.cure, word);
      CHECK(finding.cure.find(word) == std::string::npos);
    }
  }
}

TEST_CASE("advice: no rule calls back the nodes that recover has named", "[api][doctor]") {
  Patient p("aaaaaa");
  p.change.kind = RingChangeKind::Removal;
  const bool knows_votes = GENERATE(true, false);
  for (const std::size_t i : {3U, 4U, 5U}) {
    p.at(i).status = "DL";
    p.change.nodes.push_back({p.at(i).address, p.at(i).node});
    if (knows_votes) p.lost.push_back(p.at(i).node);
  }
  p.hint(3, 1, 1000);
  p.at(3).version = "0.6.0";
  p.at(4).faults = 1;
  p.at(5).refusal = "another secret";
  p.at(1).not_ready = "it starts";
  p.status.missed_change = {p.at(3).address};
  p.status.waiting = {{"10.0.0.9", "id", "its turn"}};
  p.status.formats = "0.7";
  p.self.version = "0.8.0";
  check_diagnosis(p,
                  "critical keys_unavailable member_down member_not_ready change_missed "
                  "hints_only_copy join_waits change_running hints_waiting formats_pending",
                  "Keep pod-3, pod-4 and pod-5 stopped");
  check_never_says(p, {"Bring", "Start", "start", "recover"});
}

TEST_CASE("advice: a member that is being removed counts as a voter (no recover)",
          "[api][doctor]") {
  Patient p("aaaa");
  p.levels("one");
  p.moves(3, RingChangeKind::Removal, "DL");
  p.stop({2});
  check_diagnosis(p, "critical majority_down member_down change_running", "Start pod-2, or");
  p.lost = {p.at(3).node};
  check_diagnosis(p, "warning member_down change_running", "");
}

TEST_CASE("advice: no change is offered without a majority (three against three)",
          "[api][doctor]") {
  Patient p("aaaaaa");
  p.moves(0, RingChangeKind::Leave, "UL");
  p.change.can_end = true;
  p.change.waits_for = {p.at(4).address};
  p.stop({4, 5});
  check_diagnosis(p, "critical keys_unavailable member_down change_waits", "topology abort");
  p.stop({3});
  check_never_says(p, {"topology abort", "parley remove"});
  p.at(3).refusal = "another secret";
  check_never_says(p, {"recover"});
}

TEST_CASE("advice: another factor has to wait (no majority, or it changes)", "[api][doctor]") {
  Patient p("abc");
  p.keyspace(1, "one", "one");
  p.stop({1, 2});
  check_diagnosis(p, "critical majority_down keys_unavailable member_down node_loss",
                  "First cure majority_down. Run `parley keyspace alter");
  p.carts().later_factor = 5;
  check_never_says(p, {"keyspace alter"});
}

TEST_CASE("advice: nobody is to be started while all are up", "[api][doctor]") {
  Patient p("abc");
  p.status.waiting = {{"10.0.0.9", "id", "its admission"}};
  p.status.missed_change = {p.at(1).address};
  p.status.formats = "0.7";
  p.self.version = "0.8.0";
  p.at(2).status = "UJ";
  p.hint(2, 1, 1000);
  check_diagnosis(p,
                  "warning member_not_ready change_missed join_waits hints_only_copy "
                  "hints_waiting formats_pending",
                  "reach each other's peer ports");
  check_never_says(p, {"Bring", "Start", "start", "topology"});
}

}  // namespace
}  // namespace parley::api::doctor
