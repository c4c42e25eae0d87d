// Five nodes with real stores, real rpc, repair and purges, on virtual time. Anti-entropy sleeps.
#pragma once

#include "repair/purge/purge.h"
#include "storage/hints/hint_record.h"
#include "tests/fake/run_rot.h"
#include "tests/unit/replication/test_cluster.h"

namespace parley::repair {

struct RepairingCluster : replication::test::Cluster {
  explicit RepairingCluster(bool last_writer_wins = false) {
    REQUIRE(repair_options.sync_interval.set(3600s).ok());
    if (last_writer_wins) let_the_last_writer_win();
    for (std::size_t i = 0; i < nodes.size(); ++i) begin(i);
  }
  ~RepairingCluster() {
    for (std::size_t i = 0; i < nodes.size(); ++i) end(i);
  }
  RepairingCluster(const RepairingCluster&) = delete;
  RepairingCluster& operator=(const RepairingCluster&) = delete;

  void begin(std::size_t i, const PurgeState& state = {}) {
    auto& node = nodes[i];
    const auto view = [&node] { return node.view; };
    repairs[i] = make_repair({repair_options, node.host->loop(), *node.rpc, node.store->get(),
                              node.replication->replica(), node.replication->hints(), view,
                              Logger{}, *node.metrics, node.replication->pacer()},
                             Random(std::uint64_t{200 + i}));
    node.replication->observe(repairs[i].get());
    node.store->get().observe(repairs[i].get());
    repairs[i]->start();
    purges[i] = std::make_unique<Purge>(
        PurgeWorld{purge_options, node.host->loop(), *node.rpc, node.store->get(),
                   *node.replication, *repairs[i], view,
                   [this, i] { return !in_doubt.contains(i); },
                   [](const std::function<void()>& done) { done(); },
                   [this, i](const Error&) { restarts.insert(i); }, Logger{}, *node.metrics,
                   [this, i] { return in_doubt.contains(i); }},
        state);
  }
  void end(std::size_t i) {
    nodes[i].replication->observe(nullptr);
    nodes[i].store->get().observe(nullptr);
    purges[i].reset();
    repairs[i].reset();
  }
  void restart(std::size_t i, const PurgeState& state = {}) {
    end(i);
    kill(i);
    nodes[i].store->reopen();
    start(i);
    begin(i, state);
  }

  // From now on its memory keeps nothing, so that rot() is met.
  void use_the_table(std::size_t i) {
    REQUIRE(nodes[i].store->options().memory_bytes.set(0).ok());
    nodes[i].store->settings().run_sizes.block_entries = 1;
    restart(i);
    world.run_for(100ms);
  }
  // Changes values behind the back of the running store.
  void rot(std::size_t i, const fake::Rots& rots = {}) {
    world.run_for(100ms);
    REQUIRE(fake::rot_values(nodes[i].store->directory(), rots) > 0);
  }
  // Writes are refused, and most of the reserve is left.
  void leave_only_reserve(std::size_t i) {
    nodes[i].free_bytes = nodes[i].store->options().min_free_bytes() / 8 * 5;
    world.run_for(200ms);
    REQUIRE(nodes[i].store->get().room().is_full());
  }

  RepairOptions repair_options;
  PurgeOptions purge_options;
  std::vector<std::unique_ptr<Repair>> repairs{5};
  std::vector<std::unique_ptr<Purge>> purges{5};
  std::set<std::size_t> restarts;  // that nodes have asked for
  std::set<std::size_t> in_doubt;  // they serve nothing
};

}  // namespace parley::repair
