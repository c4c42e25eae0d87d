// A cluster that nodes leave for good, by themselves or because they are lost.
#pragma once

#include <algorithm>
#include <string>
#include <vector>

#include "tests/process/harness.h"

namespace parley::process_test {

// The first `count` of them are started.
struct Shrinking : LocalCluster {
  Shrinking(std::size_t all, std::size_t count, std::vector<std::string> flags = {})
      : LocalCluster(options(all, std::move(flags))) {
    for (std::size_t i = 0; i < count; ++i) launch(i);
    for (std::size_t i = 0; i < count; ++i) REQUIRE(wait_ready(i));
  }
  static LocalClusterOptions options(std::size_t all, std::vector<std::string> flags) {
    LocalClusterOptions options;
    options.flags = std::move(flags);
    options.nodes = all;
    options.seeds = std::min<std::size_t>(all, 3);
    return options;
  }
  RunResult decommission(std::size_t ask, std::size_t node, std::vector<std::string> more = {}) {
    more.insert(more.begin(), {"decommission", address(node)});
    return cli(ask, std::move(more));
  }
  // As `ask` sees it; empty: it is no member.
  std::string status_of(std::size_t ask, std::size_t node) {
    const auto status = client({ask}, 20s, false)->status();
    if (!status) return "?";
    for (const auto& row : status->nodes) {
      if (row.address == address(node)) return row.status;
    }
    return "";
  }
  // No change ends until this node is back: a keyspace of factor 2 has no majority without it.
  void hold_changes(std::size_t node) {
    REQUIRE(cli(0, {"keyspace", "create", "pairs", "--rf", "2"}).exit_code == 0);
    kill9(node);
    REQUIRE(eventually(15s, [&] { return status_of(0, node) == "DN"; }));
  }
  // Everybody in `nodes` sees exactly them, all normal.
  bool consists_of(const std::vector<std::size_t>& nodes) {
    return std::all_of(nodes.begin(), nodes.end(), [&](std::size_t ask) {
      const auto status = client({ask}, 20s, false)->status();
      return status.ok() && status->views_agree && status->nodes.size() == nodes.size() &&
             std::all_of(status->nodes.begin(), status->nodes.end(),
                         [](const auto& node) { return node.status == "UN"; });
    });
  }
};

}  // namespace parley::process_test
