// What the tests of machines with several nodes share.
#pragma once

#include <numeric>

#include "tests/process/load.h"
#include "tests/process/metrics.h"
#include "tools/local/detached_process.h"

namespace parley::process_test {

inline constexpr auto kMachineLimit = std::chrono::seconds(90);

// Each "node" of the LocalCluster is a machine, and they are named a, b, c and so on. stop(),
// resume(), kill9() and terminate() take all its processes.
struct Machines : LocalCluster {
  explicit Machines(std::size_t count) : LocalCluster({.nodes = count}) {}
  explicit Machines(LocalClusterOptions options) : LocalCluster(std::move(options)) {}

  void boot(std::size_t i, int nodes, const std::vector<std::string>& flags = {}) {
    set_flags(i, {"--name", std::string(1, static_cast<char>('a' + i))});
    if (nodes > 1) add_flags(i, {"--nodes", std::to_string(nodes)});
    add_flags(i, flags);
    launch(i);
  }
  // Boots the first machines with so many nodes each, and waits until all serve.
  void boot_all(const std::vector<int>& nodes, const std::vector<std::string>& flags = {}) {
    for (std::size_t i = 0; i < nodes.size(); ++i) boot(i, nodes[i], flags);
    await(std::reduce(nodes.begin(), nodes.end()));
  }
  // Its nodes have to end by themselves.
  void kill9(std::size_t i) {
    const auto nodes = local::DetachedProcess::below(process(i)->pid());
    LocalCluster::kill9(i);
    for (const auto& node : nodes) REQUIRE(node.wait_ended(kMachineLimit));
  }
  // Waits until the first machine sees so many nodes serve, and so many others.
  void await(std::ptrdiff_t serving, std::ptrdiff_t others = 0) {
    const auto asked = client({0}, 5s, false);
    const bool has_them = eventually(kMachineLimit, [&] {
      const auto status = asked->status();
      return status && std::ssize(status->nodes) == serving + others &&
             std::ranges::count(status->nodes, "UN", &client::StatusRow::status) == serving;
    });
    if (!has_them) FAIL(cli(0, {"status"}).out << log(size() - 1));
    for (std::size_t i = 0; i < size(); ++i)
      REQUIRE(eventually(kMachineLimit,
                         [&] { return !running(i) || page(i, "/readyz").status == 200; }));
  }
  // Runs `parley` at the first machine, where it must succeed, and returns all that it printed.
  std::string ok(const std::vector<std::string>& words) {
    const RunResult result = cli(0, words);
    CAPTURE(words, result.out, result.err);
    REQUIRE(result.exit_code == 0);
    return result.out + result.err;
  }
  void order(const std::string& verb, const std::string& node) { ok({verb, node, "--yes"}); }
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

inline void let_work(const Load& load) {
  const std::size_t before = load.done();
  REQUIRE(eventually(kMachineLimit, [&] { return load.done() > before + 100; }));
}

inline Expected finish(Load& load, const std::set<std::string>& lost = {}) {
  let_work(load);
  Expected acked = load.stop(lost);
  INFO(load.why());
  CHECK(load.failed() == 0);
  return acked;
}

}  // namespace parley::process_test
