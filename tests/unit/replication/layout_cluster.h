// A Cluster with the batch log, and helpers for commands.
#pragma once

#include "replication/batch/batch_finisher.h"
#include "tests/unit/replication/test_cluster.h"

namespace parley::replication::test {

struct LayoutCluster : Cluster {
  explicit LayoutCluster(bool last_writer = false) {
    if (last_writer) let_the_last_writer_win();
    base.keyspaces.push_back({.id = {{9}}, .name = "system", .number = 2});
    tell_all();
  }
  void tell_all() {
    publish();
    for (const ClusterNode& node : nodes) {
      if (node.replication) node.replication->batches()->view_changed(base);
    }
  }
  ApplyRequest wanting(std::vector<Command> commands, const std::string& level = "quorum") const {
    return {keyspace(), "k", std::move(commands), *parse_level(level), world.now() + 2s};
  }
  ApplyReply apply(std::size_t at, ApplyRequest wanted) {
    std::optional<ApplyReply> got;
    coordinator(at).apply(std::move(wanted), [&](ApplyReply reply) { got = std::move(reply); });
    REQUIRE(world.run_until([&] { return got.has_value(); }, 3s));
    return got.value();
  }
  void down(std::size_t i) {
    kill(i);
    publish();
  }
  void up(std::size_t i) {
    seed += nodes.size();
    start(i);
    tell_all();
    world.run_for(3s);
  }
  // Siblings are joined by "|".
  std::string text(const std::string& key, const std::string& level = "quorum") {
    const ReadReply read = get(other, key, level);
    REQUIRE_FALSE(read.error);
    std::string all;
    for (const ReadValue& one : read.values) all += (all.empty() ? "" : "|") + one.value;
    return all;
  }

  const std::vector<std::size_t> own = owners("k");
  const std::size_t other = others("k")[0];
};

}  // namespace parley::replication::test
