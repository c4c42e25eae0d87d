// What operators see of machines with several nodes.
#include <csignal>
#include <regex>

#include "tests/process/console_page.h"
#include "tests/process/doctor.h"
#include "tests/process/machines.h"

namespace parley::process_test {
namespace {

using namespace console_page;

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

TEST_CASE("machines: the console draws each once, names a key's node, and cuts at all nodes") {
  if (!has_browser()) return;
  const std::string token = "a-token-for-this-test";
  Machines machines(3);
  machines.boot_all({2, 2, 1}, {"--allow-faults", "--console-token", token});
  Browser browser;
  browser.size(1280, 1750, false);
  browser.open("http://" + machines.http_endpoint(0) + "/console#token=" + token);
  const std::string names =
      "[...document.querySelectorAll('#table b')].map(b => b.textContent).join()";
  REQUIRE(shows(browser, count_of("up") + " === 3 && " + names + " === 'a,b,c'"));
  browser.click("#all-seats");
  CHECK(browser.value(names) == "a,a.1,a.2,b,b.1,b.2,c");
  browser.click("#all-seats");

  const std::string faults = "state.members.map(n => n.faults?.length).join()";
  browser.click(node(0));
  browser.click(node(1));
  browser.click("#act");
  shows(browser,
        "document.querySelectorAll('.wire.cut').length === 1 && " + faults + " === '1,1,0,0,0'");
  // A node forgets its faults when it restarts, and another cut completes the first.
  kill(machines.pid_of(0, 2), SIGKILL);
  shows(browser, text_of("faults") + ".includes('from b (node 1)')", kMachineLimit);
  CHECK(browser.value("document.querySelectorAll('.wire.bad').length") == 1);
  browser.click("#act");
  shows(browser, "!busy && " + faults + " === '1,1,0,0,0'");
  browser.click("#act");
  shows(browser, faults + " === '0,0,0,0,0'");
  machines.await(5);

  const auto asked = machines.patient();
  const std::string second = asked->status()->nodes.at(3).node;
  std::string key = "key";
  while (!says(machines.ok({"endpoints", key, "-o", "json"}), second)) key += "y";
  kill(machines.pid_of(1, 2), SIGSTOP);
  shows(browser, count_of("partial") + " === 1 && " + names + " === 'a,b,b.1,b.2,c'");
  CHECK(browser.value(text_of("t-nodes-note")) == "b.2 down");
  machines.ok({"put", key, "value", "--blind"});
  browser.click("#key");
  browser.type(key);
  browser.press("Enter");
  shows(browser, text_of("detail-body") + ".includes('b.2 " + machines.address(1) + "no answer')");
  shows(browser, text_of("t-hints") + " === '1'");
  browser.screenshot("machines-1280-light");
  browser.size(390, 2900, true);
  CHECK(browser.says("document.documentElement.scrollWidth <= innerWidth"));
  browser.screenshot("machines-390-dark");
  kill(machines.pid_of(1, 2), SIGCONT);
}

}  // namespace
}  // namespace parley::process_test
