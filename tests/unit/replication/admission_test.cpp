// What counts against the coordinator's limits, and for how long.
#include "replication/version/epoch_range.h"
#include "storage/forwarding_store.h"
#include "tests/unit/replication/test_cluster.h"

namespace parley::replication {
namespace {

// No record is in memory, and a read takes until the test lets it go on.
struct HeldReads final : storage::ForwardingStore {
  using ForwardingStore::ForwardingStore;
  void get(storage::RecordKey, storage::Completion<storage::Found> done) override {
    held.push_back(std::move(done));
  }
  const storage::Found* known(const storage::RecordKey&) override { return nullptr; }
  static inline std::vector<storage::Completion<storage::Found>> held;
};

TEST_CASE("admission: all writes that are admitted find an epoch before the lease is renewed",
          "[replication]") {
  const ReplicationOptions usual;
  EpochRange range({1, 0}, usual.epoch_lease());
  range.confirm(range.mark());
  while (!range.wants_refill()) range.draw();
  std::uint64_t left = 0;
  while (range.draw()) ++left;
  CHECK(left >= usual.max_in_flight());
}

TEST_CASE("admission: reads of the own disk count towards the pace (few writes beside them)",
          "[replication][cluster]") {
  test::Cluster cluster;
  const std::size_t at = cluster.owners("k")[0];
  cluster.kill(at);
  cluster.nodes[at].store->put_behind<HeldReads>();
  cluster.start(at);
  cluster.publish();
  int refused = 0;
  const auto read = [&](int count) {
    for (int i = 0; i < count; ++i) {
      ReadRequest request{cluster.keyspace(), "k", *parse_level("one"), cluster.world.now() + 2s};
      request.at_once = true;
      cluster.coordinator(at).read(std::move(request), [&](const ReadReply& reply) {
        if (reply.outcome != Outcome::Ok) ++refused;
      });
    }
  };
  for (int round = 0; round < 30; ++round) {
    const auto earlier = std::exchange(HeldReads::held, {});
    read(600);
    for (const auto& done : earlier) done(storage::Found{});
    CHECK(cluster.put(at, "k", "v", "one").outcome == Outcome::Ok);
    cluster.world.run_for(10ms);
  }
  HeldReads::held.clear();
  CHECK(refused == 0);
}

TEST_CASE("admission: the value of an answered write counts until its last hint is kept",
          "[replication][cluster]") {
  test::Cluster cluster;
  REQUIRE(cluster.options.max_write_bytes.set(1_MiB).ok());
  const auto owners = cluster.owners("k");
  cluster.delay(owners[2], runtime::Verb::StoreCopy, 1h);
  REQUIRE(cluster.put(owners[0], "k", Bytes(1_MiB, 'v'), "quorum").outcome == Outcome::Ok);
  const auto refused = cluster.put(owners[0], "k", "more", "quorum");
  REQUIRE(refused.outcome == Outcome::NotWritten);
  CHECK(refused.error->code == ErrorCode::Overloaded);
  CHECK(refused.error->retry_after_ms > 0);
  CHECK(cluster.get(owners[0], "k", "one").values.size() == 1);
  cluster.world.run_for(1s);
  CHECK(cluster.put(owners[0], "k", "more", "quorum").outcome == Outcome::Ok);
  // That small write holds its large sibling too.
  CHECK(cluster.put(owners[0], "k", "yet more", "quorum").outcome == Outcome::NotWritten);
}

}  // namespace
}  // namespace parley::replication
