// The doctor names the causes of refused requests and of lost records.
#include "api/doctor/diagnosis.h"
#include "tests/catch.h"
#include "tests/unit/api/patient.h"

namespace parley::api::doctor {
namespace {

TEST_CASE("diagnosis: many refused requests are a warning, and other refusals a notice",
          "[api][doctor]") {
  check_symptoms({
      {"warning requests_refused", "refused 60 requests (shed), and 40 requests (full)",
       [](Patient& p) {
         p.at(1).conditions = {{"requests_refused", "request\nshed", 60},
                               {"requests_refused", "request\nfull", 40}};
       }},
      {"ok requests_refused", "99 requests",
       [](Patient& p) {
         p.at(1).conditions = {{"requests_refused", "request\nshed", 99}};
       }},
      {"ok requests_refused", "500 background requests",
       [](Patient& p) {
         p.at(1).conditions = {{"requests_refused", "background request\nbusy", 500}};
       }},
      {"ok clients_denied", "1 login (wrong)",
       [](Patient& p) {
         p.at(1).conditions = {{"clients_denied", "login\nwrong", 1}};
       }},
  });
}

TEST_CASE("diagnosis: a replaced disk is not called damaged", "[api][doctor]") {
  Patient patient("abc");
  const std::uint64_t salvages = GENERATE(1U, 2U);
  patient.at(1).conditions = {{"records_lost", "salvage", salvages}, {"disk_replaced", ""}};
  const client::Finding lost = diagnose(patient).findings.at(0);
  CHECK(lost.summary.find("an empty disk or an old copy") != std::string::npos);
  CHECK((lost.summary.find("damaged") != std::string::npos) == (salvages == 2));
  if (salvages == 1) CHECK(lost.cure.find("missing runs") == std::string::npos);
}

}  // namespace
}  // namespace parley::api::doctor
