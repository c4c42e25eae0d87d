#include "tools/cli/print/diagnosis_text.h"

#include <algorithm>

#include "api/doctor/diagnosis.h"
#include "tests/catch.h"
#include "tools/cli/print/table.h"

namespace parley::cli {
namespace {

TEST_CASE("doctor's screen: it fits the terminal, and names every finding (all at once)", "[cli]") {
  client::Diagnosis diagnosis{"warning", "blue", "pod-0", 100, 60, {}};
  const std::string filler(60, 'x'), command = "`parley remove pod-1`";
  for (const std::string& id : api::doctor::finding_ids())
    diagnosis.findings.push_back({id, "warning", filler, filler + " " + command, {"pod-99"}});
  const std::string screen = diagnosis_text(diagnosis, {80, 24});
  INFO(screen);
  CHECK(std::ranges::count(screen, '\n') < 24);
  CHECK(widest_line(screen) <= 80);
  CHECK(screen.find(command) != std::string::npos);
  for (const auto& finding : diagnosis.findings)
    CHECK(screen.find(finding.id) != std::string::npos);

  const std::string whole = diagnosis_text(diagnosis, {.names_all = true});
  CHECK(std::ranges::count(whole, '\n') == 1 + 3 * std::ssize(diagnosis.findings));
  CHECK(whole.find("  nodes: pod-99\n") != std::string::npos);
}

}  // namespace
}  // namespace parley::cli
