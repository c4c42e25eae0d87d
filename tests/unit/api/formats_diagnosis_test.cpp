// What the doctor says of the way back to an earlier release.
#include "tests/unit/api/patient.h"

namespace parley::api::doctor {
namespace {

// `asked` is empty for `parley status`, which does not know the node that has answered.
Patient with_formats(const char* formats, const char* asked, const char* version) {
  Patient p("abc");
  p.status.formats = formats;
  p.self.version = asked;
  for (client::StatusRow& row : p.status.nodes) row.version = version;
  return p;
}

TEST_CASE("diagnosis: the way back names the release whose formats are in use", "[api][doctor]") {
  for (const char* formats : {"0.6", "0.7"}) {
    Patient p = with_formats(formats, "0.8.0", "0.8.0");
    check_diagnosis(p, "ok formats_pending", std::string("no node back to ") + formats);
    p.status.formats_held_by = {"10.0.0.1"};
    check_diagnosis(p, "ok can_go_back", std::string("can still go back to ") + formats);
    check_diagnosis(p, "ok can_go_back", "--compatible-with of pod-1");
  }
  check_diagnosis(with_formats("0.6", "", "0.7.0"), "ok formats_pending", "once all are up");
  check_diagnosis(with_formats("0.9", "", "0.10.0"), "ok formats_pending", "no node back to 0.9");
}

TEST_CASE("diagnosis: no formats are pending (the node asked knows no newer ones)",
          "[api][doctor]") {
  check_diagnosis(with_formats("0.6", "0.6.1", "0.6.1"), "ok", "");
  check_diagnosis(with_formats("0.6", "", "0.6.0"), "ok", "");
  check_diagnosis(with_formats("0.6", "", ""), "ok", "");
  check_diagnosis(with_formats("", "0.6.0", "0.6.0"), "ok", "");
  Patient mixed = with_formats("0.6", "", "0.7.0");
  mixed.at(0).version = "0.6.0";
  check_diagnosis(mixed, "warning versions_differ", "pod-0 runs version 0.6.0");
}

}  // namespace
}  // namespace parley::api::doctor
