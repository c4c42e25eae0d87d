// Machines of several nodes: `parleyd --nodes`.
#include <csignal>
#include <filesystem>

#include "tests/process/load.h"
#include "tests/process/metrics.h"

namespace parley::process_test {
namespace {

namespace fs = std::filesystem;

constexpr auto kLimit = std::chrono::seconds(90);

// Each "node" of the LocalCluster is a machine, and they are named a, b, c and so on.
struct Machines : LocalCluster {
  explicit Machines(std::size_t count) : LocalCluster({.nodes = count}) {}

  void boot(std::size_t i, int nodes, const std::vector<std::string>& flags = {}) {
    set_flags(i, {"--name", std::string(1, static_cast<char>('a' + i))});
    if (nodes > 1) add_flags(i, {"--nodes", std::to_string(nodes)});
    add_flags(i, flags);
    launch(i);
  }
  // Waits until the first machine sees so many nodes serve, and so many others.
  void await(std::ptrdiff_t serving, std::ptrdiff_t others = 0) {
    const auto asked = client({0}, 5s, false);
    const bool has_them = eventually(kLimit, [&] {
      const auto status = asked->status();
      return status && std::ssize(status->nodes) == serving + others &&
             std::ranges::count(status->nodes, "UN", &client::StatusRow::status) == serving;
    });
    if (!has_them) FAIL(cli(0, {"status"}).out << log(size() - 1));
    for (std::size_t i = 0; i < size(); ++i)
      REQUIRE(eventually(kLimit, [&] { return !running(i) || page(i, "/readyz").status == 200; }));
  }
  void order(const std::string& verb, const std::string& node) {
    const RunResult result = cli(0, {verb, node, "--yes"});
    INFO(result.out << result.err);
    REQUIRE(result.exit_code == 0);
  }
  HttpAnswer page(std::size_t i, const std::string& path) const {
    return http_get(address(i), 7402, path);
  }
  pid_t pid_of(std::size_t i, int number) const {
    const std::string text = log(i), mark = "process=" + std::to_string(number) + " pid=";
    REQUIRE(says(text, mark));
    return std::stoi(text.substr(text.rfind(mark) + mark.size()));
  }
  std::set<std::string> ids() const {
    std::set<std::string> all;
    const auto status = client({0}, 10s, false)->status();
    for (const auto& row : status->nodes) all.insert(row.node);
    return all;
  }
  std::unique_ptr<client::Client> patient() const { return client({0}, 20s); }
};

void let_work(const Load& load) {
  const std::size_t before = load.done();
  REQUIRE(eventually(kLimit, [&] { return load.done() > before + 100; }));
}

Expected finish(Load& load, const std::set<std::string>& lost = {}) {
  let_work(load);
  Expected acked = load.stop(lost);
  INFO(load.why());
  CHECK(load.failed() == 0);
  return acked;
}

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
