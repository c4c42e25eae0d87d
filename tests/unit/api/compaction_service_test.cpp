// What a node answers to `parley compact`.
#include "api/admin/compaction_service.h"

#include "tests/unit/replication/test_cluster.h"

namespace parley::api {
namespace {

TEST_CASE("compaction service: it refuses before it searches for replies (a snapshot, no room)") {
  replication::test::Cluster c(1);
  replication::test::ClusterNode& node = c.nodes[0];
  storage::Store& store = node.store->get();
  CompactionService service(node.host->loop(), *node.rpc, store, *node.replication,
                            [&node] { return node.view; });
  const auto ask = [&](std::uint64_t id) {
    std::vector<client::CompactionRow> rows;
    service.compact(id, 2s, [&rows](const auto& answer) { rows = answer->rows; });
    c.world.run_for(100ms);
    return rows.at(0);
  };
  REQUIRE_FALSE(c.put(0, "k", "v", "one").error);
  CHECK(ask(1).waits_for == "its search for outdated replies");
  for (int i = 0; i < 100 && !ask(1).is_done; ++i) c.world.run_for(100ms);
  bool is_taken = false;
  store.admin()->take_snapshot(
      {"monday", 7}, {}, [] {}, [&is_taken](const Status& taken) { is_taken = taken.ok(); });
  REQUIRE(c.world.run_until([&is_taken] { return is_taken; }, 10s));
  c.fill_disk(0);
  CHECK(ask(2).refusal.starts_with("snapshots share"));
}

}  // namespace
}  // namespace parley::api
