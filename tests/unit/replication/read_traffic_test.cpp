// What reads put on the network: how many replicas a coordinator asks, and what the answers carry.
#include "tests/unit/replication/test_cluster.h"

#include "replication/replica/replica_codec.h"

namespace parley::replication {
namespace {

using test::Cluster;

constexpr std::size_t kValueBytes = 10'000;

// How many whole values came to `at` from other nodes during the read.
std::size_t values_sent(Cluster& cluster, std::size_t at, const char* level,
                        const std::string& expected) {
  const std::size_t before = cluster.nodes[at].rpc->answer_bytes;
  const auto got = cluster.get(at, "k", level);
  REQUIRE(got.outcome == Outcome::Ok);
  REQUIRE(got.values.size() == 1);
  CHECK(got.values[0].value == expected);
  return (cluster.nodes[at].rpc->answer_bytes - before) / kValueBytes;
}

// It answers every question for a copy in this way.
void answer_reads(Cluster& cluster, std::size_t at, const ReadCopyReply& reply) {
  cluster.nodes[at].rpc->serve(
      runtime::Verb::ReadCopy, runtime::Admission::Members,
      [reply](const runtime::RpcRequest&, const runtime::Responder& respond) {
        respond(encode_read_copy_reply(reply));
      });
}

struct Wave {
  int calls = 0;    // that the coordinator made
  Duration took{};  // until the last read had succeeded
};

// So many reads at quorum at once. Their traces keep them out of groups.
Wave read_at_once(Cluster& cluster, std::size_t at, int reads) {
  const int before = cluster.nodes[at].rpc->total();
  const auto& clock = cluster.nodes[at].host->loop();
  const Instant begun = clock.now();
  int answered = 0;
  for (int i = 0; i < reads; ++i) {
    cluster.coordinator(at).read(
        {cluster.keyspace(), "k", {Level::Kind::Quorum, 0}, begun + 2s, true},
        [&answered](const ReadReply& reply) {
          CHECK(reply.outcome == Outcome::Ok);
          ++answered;
        });
  }
  REQUIRE(cluster.world.run_until([&] { return answered == reads; }, 5s));
  const Wave wave{cluster.nodes[at].rpc->total() - before, clock.now() - begun};
  cluster.world.run_for(40ms);  // for the answers to hedges
  return wave;
}

constexpr int kMany = 300;

}  // namespace

TEST_CASE("read traffic: replicas do not send what the coordinator has", "[replication][cluster]") {
  Cluster cluster;
  const std::string value(kValueBytes, 'v');
  const auto owners = cluster.owners("k");
  REQUIRE(cluster.put(owners[0], "k", value, "all").outcome == Outcome::Ok);
  for (const std::size_t owner : owners) {
    CHECK(values_sent(cluster, owner, "quorum", value) == 0);
    CHECK(values_sent(cluster, owner, "all", value) == 0);
    CHECK(cluster.get(owner, "k", "all").agreed == 3);
  }
  CHECK(values_sent(cluster, cluster.others("k")[0], "quorum", value) == 2);
}

TEST_CASE("read traffic: a replica that has something else sends it", "[replication][cluster]") {
  Cluster cluster;
  const std::string value(kValueBytes, 'v');
  const auto owners = cluster.owners("k");
  const auto first = cluster.put(owners[0], "k", "old", "all");
  const Bytes old = cluster.record(owners[0], "k").value;
  REQUIRE(cluster.put(owners[0], "k", value, "all", first.context).outcome == Outcome::Ok);
  cluster.hold(owners[1], "k", old);
  CHECK(values_sent(cluster, owners[1], "quorum", value) == 1);
  CHECK(cluster.record(owners[1], "k").value == cluster.record(owners[0], "k").value);
}

TEST_CASE("read traffic: a replica that has the same old set as the coordinator is repaired too",
          "[replication][cluster]") {
  Cluster cluster;
  const auto owners = cluster.owners("k");
  const auto first = cluster.put(owners[0], "k", "old", "all");
  const Bytes old = cluster.record(owners[0], "k").value;
  REQUIRE(cluster.put(owners[0], "k", "new", "all", first.context).outcome == Outcome::Ok);
  cluster.hold(owners[1], "k", old);
  cluster.hold(owners[2], "k", old);
  // Its answer may then come after the new set.
  if (GENERATE(false, true)) cluster.delay(owners[2], runtime::Verb::ReadCopy, 10ms);
  const auto got = cluster.get(owners[1], "k", "all");
  REQUIRE(got.values.size() == 1);
  CHECK(got.values[0].value == "new");
  CHECK(got.agreed == 1);
  CHECK(got.repaired == 2);
}

TEST_CASE("read traffic: a replica that sends what the coordinator has agrees too",
          "[replication][cluster]") {
  Cluster cluster;
  const auto owners = cluster.owners("k");
  REQUIRE(cluster.put(owners[0], "k", "v", "all").outcome == Outcome::Ok);
  answer_reads(cluster, owners[1], {cluster.record(owners[1], "k").value});
  const auto got = cluster.get(owners[0], "k", "all");
  CHECK(got.agreed == 3);
  CHECK(got.repaired == 0);
}

TEST_CASE("read traffic: a set that is left out unasked is no answer", "[replication][cluster]") {
  Cluster cluster;
  for (const std::size_t owner : cluster.owners("k")) answer_reads(cluster, owner, {{}, {}, true});
  const auto got = cluster.get(cluster.others("k")[0], "k", "one");
  REQUIRE(got.error);
  CHECK(got.error->code == ErrorCode::Unavailable);
}

TEST_CASE("read traffic: many reads are not hedged while all owners answer late",
          "[replication][cluster]") {
  Cluster cluster;
  const auto owners = cluster.owners("k");
  for (const std::size_t owner : owners) cluster.delay(owner, runtime::Verb::ReadCopy, 100ms);
  CHECK(read_at_once(cluster, owners[0], kMany).calls == 2 * kMany);  // nobody knows it yet
  CHECK(read_at_once(cluster, owners[0], kMany).calls == kMany);
  CHECK(read_at_once(cluster, owners[0], 10).calls == 20);  // few add little
  cluster.world.run_for(2s);
  CHECK(read_at_once(cluster, owners[0], kMany).calls == 2 * kMany);  // it may be quick again
}

TEST_CASE("read traffic: many reads pass a silent owner in time", "[replication][cluster]") {
  Cluster cluster;
  const auto owners = cluster.owners("k");
  // What both others take, how long the first has been silent, and what the reads take at most.
  const auto [usual, silent, most] = GENERATE(table<Duration, Duration, Duration>(
      {{0ms, 0ms, 40ms}, {100ms, 0ms, 350ms}, {100ms, 300ms, 140ms}, {900ms, 0ms, 1450ms}}));
  for (const std::size_t owner : owners) cluster.delay(owner, runtime::Verb::ReadCopy, usual);
  REQUIRE(cluster.get(owners[0], "k", "all").outcome == Outcome::Ok);
  cluster.nodes[owners[1]].host->pause();
  cluster.world.run_for(silent);
  CHECK(read_at_once(cluster, owners[0], kMany).took <= most);
}

}  // namespace parley::replication
