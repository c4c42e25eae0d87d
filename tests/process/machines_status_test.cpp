// What operators see of machines with several nodes.
#include <csignal>
#include <regex>

#include "tests/process/doctor.h"
#include "tests/process/machines.h"

namespace parley::process_test {
namespace {

// The first and the last two columns of each row, and the names of the centres.
std::string rows_of(const std::string& status) {
  const std::regex row(R"((?:^|\n)( *[UD][NJLM]) .* (\S+) +(\S+)|Datacenter: (\w+))");
  return std::regex_replace(status, row, "$1 $2 $3$4;", std::regex_constants::format_no_copy);
}

TEST_CASE("machines: status and doctor show one row each, and a node that differs (two centres)") {
  Machines machines(3);
  machines.boot_all({1, 2}, {"--rack", "r1"});
  machines.ok({"dc", "add", "west", "--first", "east"});
  machines.boot(2, 2, {"--dc", "west", "--rack", "r2"});
  machines.await(5);
  const std::string east = "  east;UN east/a 1/1;UN east/b 2/2;", west = "  west;UN west/c ";
  CHECK(rows_of(machines.ok({"status"})) == east + west + "2/2;");
  CHECK(says(rows_of(machines.ok({"status", "--all-nodes"})),
             "2/2;  UN east/b.1 #1;  UN east/b.2 #2;"));
  CHECK(says(machines.ok({"ring"}), machines.address(1) + " owns 100.0% of the keys, 1.00 times"));
  CHECK(cli_json(machines, 0, {"status"}).json.at("machines").at(1).at("owns") == 1);

  const std::string down = "warning member_down node_loss dc_majority";
  for (const int seat : {2, 1}) {
    const std::string number = std::to_string(seat);
    kill(machines.pid_of(2, seat), SIGSTOP);
    CHECK(await_verdict(machines, 0, down).at(0).at("nodes") == Json::array({"west/c." + number}));
    CHECK(rows_of(machines.ok({"status"})) == east + west +
                                                  (seat == 2
                                                       ? "1/2;  UN west/c.1 #1;  DN west/c.2 #2;"
                                                       : "1/2;  DN west/c.1 #1;  UN west/c.2 #2;"));
    CHECK(eventually(kMachineLimit, [&] {
      return says(machines.page(2, "/metrics").body, "parley_ready{process=\"" + number + "\"} 0");
    }));
    kill(machines.pid_of(2, seat), SIGCONT);
    machines.await(5);
  }
  machines.kill9(2);
  machines.await(3, 2);
  CHECK(rows_of(machines.ok({"status"})) == east + "  west;DN west/c 0/2;");
  CHECK(says(machines.cli(0, {"doctor"}).out, "2 of 3 machines up (3 of 5 nodes)"));
}

}  // namespace
}  // namespace parley::process_test
