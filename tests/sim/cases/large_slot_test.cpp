// Anti-entropy between whole nodes, in a slot that is compared by the sums of its intervals.
#include "tests/fake/key_of_token.h"
#include "tests/sim/cases/directed_cluster.h"

namespace parley::sim {
namespace {

TEST_CASE("large slot: a node that has missed writes and their hints gets them by a descent") {
  DirectedCluster cluster("ABC", 3, [](SimProcess& node) {
    REQUIRE(node.config().repair.list_keys.set(16).ok());
    REQUIRE(node.config().storage.memory_bytes.set(2_KiB).ok());
    node.run_sizes.block_entries = 1;
  });
  std::vector<Bytes> keys;
  for (std::size_t i = 0; keys.size() < 60; ++i) {
    const Bytes key = fake::key_in_slot(7, i);
    if (key.find('@') == Bytes::npos) keys.push_back(key);  // which would name a keyspace
  }
  for (std::size_t i = 1; i < keys.size(); ++i) REQUIRE(cluster.write('A', keys[i], "all"));
  cluster.stop('C');
  std::map<runtime::Verb, int> calls;
  cluster.is_lost = [&calls](const auto& request) {
    ++calls[request.verb];
    return request.verb == runtime::Verb::DeliverHints;
  };
  REQUIRE(cluster.write('A', keys[0], "quorum"));
  REQUIRE(cluster.write('A', keys[1], "quorum", std::nullopt));
  cluster.start("C");
  REQUIRE(cluster.settles("ABC"));
  cluster.pass(10s);
  cluster.kill("AB");
  CHECK(cluster.read('C', keys[0], "one") == "value");
  CHECK(cluster.read('C', keys[1], "one") == "nothing");
  CHECK(calls[runtime::Verb::SyncIntervals] > 0);
  CHECK(calls[runtime::Verb::SyncList] == 0);
}

}  // namespace
}  // namespace parley::sim
