// A node is reached at another address than it advertises, and there a second cluster answers.
#include "tests/process/harness.h"

using namespace parley;
using namespace parley::process_test;

TEST_CASE("forwarded port: neither the library nor a verb touches the other cluster") {
  PatientCluster other({.nodes = 1, .flags = {"--allow-faults"}});
  REQUIRE(other.start());
  PatientCluster named({.nodes = 1, .flags = {"--allow-faults", "--advertise", other.address(0)}});
  named.launch(0);
  REQUIRE(named.wait_ready(0));

  const auto db = named.client({0}, 30s);
  for (int i = 0; i < 50; ++i) CHECK_FALSE(db->put("put" + std::to_string(i), "v").error);
  std::string rows;
  for (int i = 0; i < 2000; ++i)
    rows += Json{{"key", std::to_string(i)}, {"value", "v"}}.dump() + "\n";
  CHECK(named.cli(0, {"import", "-"}, rows).exit_code == 0);
  CHECK(cli_json(named, 0, {"backup", named.data_dir(0) + "-backup"}).json["keys"] == 2050);

  const RunResult fault = named.cli(0, {"fault", "skew", "1", "1s"});
  CHECK(fault.exit_code != 0);
  CHECK_THAT(fault.err, Catch::Contains("another node answers"));
  const RunResult measured = named.cli(0, {"consistency", "measure", "--duration", "1s"});
  CHECK(measured.exit_code != 0);
  CHECK_THAT(measured.err, Catch::Contains("another cluster"));

  CHECK(other.cli(0, {"count"}).out == "0\n");
  CHECK(other.client({0}, 30s)->faults().value().empty());
}
