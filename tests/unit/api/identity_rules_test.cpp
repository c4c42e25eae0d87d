#include "tests/unit/api/patient.h"

namespace parley::api::doctor {
namespace {

TEST_CASE("diagnosis: a claim to a name gives the claimant's address", "[api][doctor]") {
  Patient patient("abc");
  patient.status.waiting = {{"10.0.0.9", "id", "its operator", "pod-1"}};
  check_diagnosis(patient, "warning join_waits", "");  // it may be of another centre
  patient.at(2).conditions = {{"name_claimed", "id " + patient.at(1).node}};
  check_diagnosis(patient, "warning name_claimed", "10.0.0.9 has the name of pod-1, which runs");
  patient.stop({1});
  check_diagnosis(patient, "warning member_down name_claimed", "down, and waits for its operator");
}

TEST_CASE("diagnosis: the nodes with the rarer --dc label are to leave", "[api][doctor]") {
  Patient patient("abc");
  for (auto& row : patient.status.nodes) row.dc = "default";
  patient.at(0).dc = "west";
  check_diagnosis(patient, "warning dc_labels_mixed", "`parley decommission pod-0`");
  check_diagnosis(patient, "warning dc_labels_mixed", "`parley dc add west --first NAME`");
  patient.at(1).dc = "west";
  check_diagnosis(patient, "warning dc_labels_mixed", "pod-2 has no --dc");
  patient.at(2).dc = "west";
  check_diagnosis(patient, "ok", "");
}

}  // namespace
}  // namespace parley::api::doctor
