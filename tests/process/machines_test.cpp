// Machines of several nodes: `parleyd --nodes`.
#include <csignal>
#include <filesystem>

#include "tests/process/machines.h"

namespace parley::process_test {
namespace {

namespace fs = std::filesystem;

constexpr auto kLimit = kMachineLimit;

TEST_CASE("machines: three of four nodes lose one under load, and an empty one takes its place") {
  Machines machines(3);
  for (std::size_t i = 0; i < 3; ++i) machines.boot(i, 4);
  machines.await(12);
  for (int key = 0; key < 30; ++key) {
    const auto owners = machines.owners(0, std::to_string(key));
    REQUIRE(std::set(owners.begin(), owners.end()).size() == 3);
  }
  const auto ids = machines.ids();
  Load load(machines.client({0, 1}, 20s, false), "load");
  let_work(load);
  machines.kill9(2);
  machines.await(8, 4);
  const Expected acked = finish(load, {machines.address(2)});

  fs::remove_all(machines.data_dir(2));
  machines.boot(2, 1);
  machines.await(12);
  CHECK(machines.ids() == ids);
  CHECK(count_wrong(*machines.patient(), acked, "all") == 0);
}

TEST_CASE("machines: one grows and shrinks under load, and a forgotten flag stops no node") {
  Machines machines(3);
  for (std::size_t i = 0; i < 3; ++i) machines.boot(i, 1);
  machines.await(3);
  CHECK_FALSE(fs::exists(machines.data_dir(2) + "/nodes"));
  Load load(machines.patient(), "load");
  for (const int nodes : {3, 1}) {
    let_work(load);
    REQUIRE(machines.terminate(2, kLimit) == 0);
    machines.boot(2, nodes);
    machines.await(5);
  }
  // Its address alone would mean the whole machine.
  const std::string second = machines.address(2) + ":7411";
  CHECK(says(machines.cli(0, {"remove", "c.2", "--yes"}).err, "parley decommission " + second));
  const RunResult plan = machines.cli(0, {"decommission", second});
  CHECK(says(plan.out + plan.err, "parley decommission --yes " + second));
  machines.order("decommission", "c.2");
  machines.order("decommission", "c.3");
  const Expected acked = finish(load);
  REQUIRE(eventually(kLimit, [&] { return fs::exists(machines.data_dir(2) + "/nodes/3.left"); }));
  REQUIRE(machines.terminate(2, kLimit) == 0);
  machines.boot(2, 1);
  machines.await(3);
  CHECK_FALSE(says(machines.page(2, "/metrics").body, "process=\""));
  CHECK(count_wrong(*machines.patient(), acked, "all") == 0);
}

TEST_CASE("machines: the loss of one with most nodes costs no majority, and each goes as a whole") {
  Machines machines(3);
  machines.boot(0, 1);
  machines.await(1);
  Expected acked;
  write_all(*machines.patient(), "key", 100, "value", acked);
  machines.boot(1, 2);
  machines.boot(2, 4);
  machines.await(7);
  machines.kill9(2);
  REQUIRE(machines.terminate(0, kLimit) == 0);  // so it forgets all clocks
  machines.boot(0, 1);
  machines.await(3, 4);
  CHECK(machines.cli(0, {"put", "brief", "value", "--ttl", "1h"}).exit_code == 0);
  machines.order("remove", machines.address(2));
  machines.await(3);
  machines.order("decommission", "b");
  CHECK(machines.process(1)->wait(kLimit) == 0);
  machines.await(1);
  CHECK(count_wrong(*machines.patient(), acked) == 0);
  machines.boot(2, 4);
  CHECK(machines.process(2)->wait(kLimit) == 1);
  CHECK(says(machines.log(2), "was removed from its cluster"));
  CHECK(says(machines.log(2), "(this is node 1 of the machine)"));
  for (const char* number : {"2", "3", "4"})
    CHECK(fs::exists(machines.data_dir(2) + "/nodes/" + number + "/parley.db"));
}

TEST_CASE("machines: one probe and one scrape tell of all nodes, which get signals and restarts") {
  Machines machines(1);
  machines.boot(0, 3);
  machines.await(3);
  Expected acked;
  write_all(*machines.patient(), "key", 30, "value", acked);
  CHECK(machines.owners(0, "key").size() == 1);
  const auto ready_nodes = [&] {
    return metric(machines.page(0, "/metrics").body, "parley_ready{");
  };
  CHECK(eventually(kLimit, [&] { return ready_nodes() == 3; }));
  machines.process(0)->signal(SIGHUP);
  CHECK(eventually(kLimit,
                   [&] { return says(machines.log(0), "changed=0 need_restart=0 process=3"); }));

  kill(machines.pid_of(0, 2), SIGSTOP);
  CHECK(eventually(kLimit, [&] {
    return says(machines.page(0, "/readyz").body, "node 2 of this machine: it does not");
  }));
  CHECK(ready_nodes() == 2);
  kill(machines.pid_of(0, 2), SIGKILL);
  kill(machines.pid_of(0, 1), SIGKILL);
  machines.await(3);
  CHECK(eventually(kLimit, [&] { return count_wrong(*machines.patient(), acked) == 0; }));

  machines.kill9(0);
  for (const int port : {7400, 7410, 7420})
    CHECK(eventually(kLimit, [&] { return !send_tcp(machines.address(0), port, "").connected; }));
}

}  // namespace
}  // namespace parley::process_test
