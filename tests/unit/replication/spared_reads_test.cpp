// Replicas that know the digest of a record, and so do not read it from their disks.
#include "tests/unit/replication/test_cluster.h"

namespace parley::replication {
namespace {

// All owners of "k" have its first value, and memory has room for nothing but its digest.
struct Stored : test::Cluster {
  explicit Stored(bool last_writer_wins = false) {
    if (last_writer_wins) let_the_last_writer_win();
    for (std::size_t i = 0; i < nodes.size(); ++i) {
      kill(i);
      REQUIRE(nodes[i].store->options().memory_bytes.set(3000).ok());
      nodes[i].store->settings().glances = false;
      nodes[i].store->reopen();
      start(i);
    }
    rest();
    first = put(at[0], "k", old_value, "all");
    REQUIRE(first.outcome == Outcome::Ok);
    rest();
  }
  void rest() { world.run_for(100ms); }
  std::size_t spared(std::size_t node) const {
    const std::string text = nodes[node].metrics->render();
    const std::string name = "\nparley_replica_reads_spared_total ";
    return std::stoul(text.substr(text.find(name) + name.size()));
  }
  std::vector<Bytes> values_at(std::size_t node) {
    std::vector<Bytes> out;
    const auto set = VersionSet::decode(record(node, "k").value);
    for (const Sibling& sibling : set->siblings()) out.push_back(sibling.value);
    std::ranges::sort(out);
    return out;
  }

  const std::vector<std::size_t> at = owners("k");
  const Bytes old_value = Bytes(10'000, 'a'), new_value = Bytes(10'000, 'b');
  WriteReply first;
};

// A write of a node that is none of these, beside those of `set`.
Bytes with_foreign_write(const Bytes& set, const Bytes& value) {
  StorageId storage;
  storage.octets[0] = 9;
  VersionSet out = *VersionSet::decode(set);
  out.write({}, {Dot{Actor{storage, 2}, 1}, false, {}, value});
  return out.encode();
}

}  // namespace

TEST_CASE(
    "spared reads: only the coordinator of a get reads its disk, unless all owners are needed",
    "[replication][cluster]") {
  Stored cluster;
  const bool all = GENERATE(false, true);
  const auto& rpc = *cluster.nodes[cluster.at[0]].rpc;
  const std::size_t before = rpc.answer_bytes;
  const auto got = cluster.get(cluster.at[0], "k", all ? "all" : "quorum");
  REQUIRE(got.values.size() == 1);
  CHECK(got.values[0].value == cluster.old_value);
  CHECK(got.agreed == (all ? 3 : 2));
  CHECK(cluster.spared(cluster.at[1]) + cluster.spared(cluster.at[2]) == (all ? 0 : 1));
  CHECK(rpc.answer_bytes - before < 1000);
}

TEST_CASE("spared reads: a replica that has something else reads it", "[replication][cluster]") {
  Stored cluster;
  const Bytes set = cluster.record(cluster.at[1], "k").value;
  cluster.hold(cluster.at[1], "k", with_foreign_write(set, "c"));
  cluster.rest();
  SECTION("a get") { CHECK(cluster.get(cluster.at[0], "k", "quorum").values.size() == 2); }
  SECTION("a put") {
    const auto wrote =
        cluster.put(cluster.at[0], "k", cluster.new_value, "all", cluster.first.context);
    REQUIRE(wrote.outcome == Outcome::Ok);
    CHECK(cluster.values_at(cluster.at[1]) == std::vector<Bytes>{cluster.new_value, "c"});
  }
  CHECK(cluster.spared(cluster.at[1]) == 0);
}

TEST_CASE("spared reads: only the minter of a put reads its disk", "[replication][cluster]") {
  Stored cluster(GENERATE(false, true));
  const auto context = GENERATE(false, true) ? cluster.first.context : std::optional<Bytes>();
  REQUIRE(cluster.put(cluster.at[0], "k", cluster.new_value, "all", context).outcome ==
          Outcome::Ok);
  for (const std::size_t other : {cluster.at[1], cluster.at[2]}) {
    CHECK(cluster.spared(other) == 1);
    CHECK(cluster.record(other, "k").value == cluster.record(cluster.at[0], "k").value);
  }
}

TEST_CASE("spared reads: a set that may prove a record forgotten is merged as ever",
          "[replication][cluster]") {
  Stored cluster;
  const Bytes old = cluster.record(cluster.at[0], "k").value;
  SECTION("it has a sibling that the replica minted") {
    REQUIRE(cluster.put(cluster.at[1], "k", cluster.new_value, "all").outcome == Outcome::Ok);
    CHECK(cluster.spared(cluster.at[0]) == 0);
    CHECK(cluster.spared(cluster.at[2]) == 1);
  }
  SECTION("the client has seen more than the minter") {
    const auto lost = cluster.put(cluster.at[1], "k", "lost", "all", cluster.first.context);
    for (const std::size_t owner : cluster.at) cluster.hold(owner, "k", old);
    cluster.rest();
    const std::size_t before = cluster.spared(cluster.at[1]);
    REQUIRE(cluster.put(cluster.at[0], "k", "v", "all", lost.context).outcome == Outcome::Ok);
    CHECK(cluster.spared(cluster.at[1]) == before);
    CHECK(cluster.nodes[cluster.at[1]].metrics->render().find("replica_forgotten_total 1\n") !=
          std::string::npos);
  }
}

}  // namespace parley::replication
