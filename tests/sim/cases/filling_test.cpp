// A replaced or joining node gets its data in listings that carry the version sets.
#include "tests/fake/key_of_token.h"
#include "tests/sim/cases/directed_cluster.h"

namespace parley::sim {
namespace {

// With two replicas, a replaced node has one source for a key. Pages are small, and the sources
// have started again with more memory, so most of their records are in runs only.
struct FilledCluster : DirectedCluster {
  FilledCluster()
      : DirectedCluster("ABC", 2, [](SimProcess& node) {
          configure(node);
          REQUIRE(node.config().storage.memory_bytes.set(2_KiB).ok());
        }) {
    for (std::size_t i = 0; i < 160; ++i) {
      // Two adjacent slots have several pages each.
      const Bytes key = i < 80 ? fake::key_in_slot(7 + i % 2, i) : "key" + std::to_string(i);
      if (key.find('@') != Bytes::npos) continue;  // which would name a keyspace
      expected[key] = Bytes(i % 7 == 0 ? 1500 : i, 'v') + std::to_string(i);
      REQUIRE(write('A', key, "all", expected[key]));
      if (i % 10 != 5) continue;
      REQUIRE(write('A', key, "all", std::nullopt));
      expected[key] = "nothing";
    }
    for (const char name : Names("ABC")) {
      stop(name);
      REQUIRE((*this)[name].config().storage.memory_bytes.set(1_MiB).ok());
      start({&name, 1});
      REQUIRE(settles("ABC"));
    }
    is_lost = [this](const Request& request) {
      ++calls[request.verb];
      return false;
    };
  }
  static void configure(SimProcess& node) {
    REQUIRE(node.config().repair.list_keys.set(16).ok());
    REQUIRE(node.config().repair.batch_bytes.set(1_KiB).ok());
  }
  double cached_bytes(char name) { return *(*this)[name].metrics().total("store_memory_bytes"); }

  std::map<Bytes, Bytes> expected;
  std::map<runtime::Verb, int> calls;
};

TEST_CASE("filling: a new node gets the sets with the keys") {
  const char newcomer = GENERATE('A', 'C', 'D');  // the first two are replaced
  CAPTURE(newcomer);
  FilledCluster cluster;
  const double cached = cluster.cached_bytes('B');
  SimProcess& node = cluster[newcomer];
  if (newcomer == 'D') {
    FilledCluster::configure(node);
  } else {
    node.die(Death::Kill);
    node.disk().wipe();
    node.config().replace = node.address();
  }
  node.start();
  REQUIRE(cluster.comes_true([&] { return node.ready(); }));
  CHECK(cluster.calls[runtime::Verb::SyncListSets] > 0);
  if (newcomer != 'D') {  // a joiner has two sources, which may come to a slot at the same time
    CHECK(cluster.calls[runtime::Verb::SyncFetch] == 0);
    CHECK(cluster.cached_bytes('B') == cached);
  }
  // No later comparison may make up for what it lacks now.
  cluster.is_lost = [](const auto& request) {
    return request.verb >= runtime::Verb::SyncListSets && request.verb <= runtime::Verb::SyncStore;
  };
  REQUIRE(cluster.settles(newcomer == 'D' ? "ABCD" : "ABC"));
  for (const auto& [key, value] : cluster.expected)
    REQUIRE(cluster.read(newcomer, key, "one") == value);
}

}  // namespace
}  // namespace parley::sim
