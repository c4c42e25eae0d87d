// Reads at `one` where the key is: the copy there is the answer, if it can be.
#include "storage/forwarding_store.h"
#include "tests/unit/replication/test_cluster.h"

namespace parley::replication {
namespace {

using test::Cluster;

// A disk that hangs.
struct SilentReads final : storage::ForwardingStore {
  using ForwardingStore::ForwardingStore;
  void get(storage::RecordKey, storage::Completion<storage::Found>) override {}
  const storage::Found* known(const storage::RecordKey&) override { return nullptr; }
};

ReadReply read_at_once(Cluster& cluster, std::size_t at, const std::string& key,
                       const std::string& level = "one") {
  ReadRequest request{cluster.keyspace(), key, *parse_level(level), cluster.world.now() + 2s};
  request.at_once = true;
  std::optional<ReadReply> got;
  cluster.coordinator(at).read(std::move(request), [&](ReadReply reply) {
    CHECK_FALSE(got.has_value());
    got = std::move(reply);
  });
  REQUIRE(cluster.world.run_until([&] { return got.has_value(); }, 3s));
  CHECK(cluster.coordinator(at).in_flight() == 0);
  return *got;
}

TEST_CASE("own read: the copy here answers as an operation would", "[replication][cluster]") {
  Cluster cluster;
  const std::size_t at = cluster.owners("k")[1];
  REQUIRE(cluster.put(at, "k", "v", "all").outcome == Outcome::Ok);
  const int calls = cluster.calls_of_all();
  const auto got = read_at_once(cluster, at, "k");
  CHECK(cluster.calls_of_all() == calls);
  const auto usual = cluster.get(at, "k", "one");
  REQUIRE(got.values.size() == 1);
  CHECK(got.values[0].value == "v");
  CHECK(got.values[0].version == usual.values.at(0).version);
  CHECK(got.context == usual.context);
  CHECK(got.level == usual.level);
  CHECK(std::tie(got.found, got.required, got.asked, got.answered, got.agreed) ==
        std::tie(usual.found, usual.required, usual.asked, usual.answered, usual.agreed));

  const auto missing = read_at_once(cluster, cluster.owners("nothing")[0], "nothing");
  CHECK(missing.outcome == Outcome::Ok);
  CHECK_FALSE(missing.found);
  CHECK(missing.context.empty());
}

TEST_CASE("own read: others answer for a copy that is damaged, or not here",
          "[replication][cluster]") {
  Cluster cluster;
  const auto owners = cluster.owners("k");
  REQUIRE(cluster.put(owners[0], "k", "v", "all").outcome == Outcome::Ok);
  CHECK(read_at_once(cluster, cluster.others("k")[0], "k").values.at(0).value == "v");
  CHECK(read_at_once(cluster, owners[0], "k", "quorum").answered >= 2);
  cluster.damage(owners[0], "k");
  const auto got = read_at_once(cluster, owners[0], "k");
  REQUIRE(got.values.size() == 1);
  CHECK(got.values[0].value == "v");
  CHECK(got.asked == 2);
}

TEST_CASE("own read: another replica is asked when the disk here is silent",
          "[replication][cluster]") {
  Cluster cluster;
  const std::size_t at = cluster.owners("k")[0];
  REQUIRE(cluster.put(at, "k", "v", "all").outcome == Outcome::Ok);
  cluster.kill(at);
  cluster.nodes[at].store->put_behind<SilentReads>();
  cluster.start(at);
  cluster.publish();
  const Instant begun = cluster.world.now();
  const auto got = read_at_once(cluster, at, "k");
  REQUIRE(got.values.size() == 1);
  CHECK(got.values[0].value == "v");
  CHECK(got.asked == 2);
  CHECK(cluster.world.now() - begun < 2 * cluster.options.read_hedge());
}

TEST_CASE("own read: what is wrong with a request is said", "[replication][cluster]") {
  Cluster cluster;
  CHECK(read_at_once(cluster, 0, "").error->code == ErrorCode::InvalidArgument);
  CHECK(read_at_once(cluster, 0, std::string(4097, 'k')).error->code == ErrorCode::TooLarge);
  cluster.nodes[0].view = nullptr;
  CHECK(read_at_once(cluster, 0, "k").error->code == ErrorCode::NotReady);
}

}  // namespace
}  // namespace parley::replication
