// Requests on virtual time while one owner of the key is slow, but up.
#include "tests/unit/replication/test_cluster.h"

namespace parley::replication {
namespace {

using runtime::Verb;
using test::Cluster;

constexpr Duration kSlower = 500ms;
constexpr Duration kQuick = 25ms;  // less than any hedge

struct Disks {
  std::map<std::size_t, Duration> disk;  // what a commit takes, by node
};

// The disks come first, since they have to outlive the stores.
struct SlowCluster : Disks, Cluster {
  SlowCluster() : three(owners("k")) {
    for (std::size_t i = 0; i < nodes.size(); ++i) {
      kill(i);
      nodes[i].store->settings().batch_time = [this, i] { return disk[i]; };
      nodes[i].store->reopen();
      start(i);
    }
    world.run_for(1s);
  }

  // Each write replaces the one before.
  WriteReply replace(std::size_t at, const std::string& level = "quorum") {
    WriteReply reply = put(at, "k", "v" + std::to_string(++writes), level, context);
    if (reply.outcome == Outcome::Ok) context = reply.context;
    return reply;
  }
  Duration timed_write(std::size_t at, const std::string& level = "quorum") {
    const Instant begun = now();
    REQUIRE(replace(at, level).outcome == Outcome::Ok);
    return now() - begun;
  }
  Duration timed_read(std::size_t at) {
    const Instant begun = now();
    const ReadReply reply = get(at, "k", "quorum");
    REQUIRE(reply.outcome == Outcome::Ok);
    REQUIRE(reply.values.size() == 1);
    CHECK(reply.values[0].value == "v" + std::to_string(writes));
    return now() - begun;
  }
  // Long enough for the node to see who is slow.
  void write_for_a_while(std::size_t at) {
    for (int i = 0; i < 30; ++i) {
      timed_write(at);
      world.run_for(50ms);
    }
  }
  Instant now() { return nodes[0].host->loop().now(); }

  const std::vector<std::size_t> three;
  std::optional<Bytes> context;
  int writes = 0;
};

}  // namespace

TEST_CASE("slow owner: requests at quorum do not wait for its disk, whoever is asked",
          "[replication][cluster]") {
  SlowCluster cluster;
  const std::size_t slow = cluster.three[0];
  std::size_t at = slow;
  SECTION("the slow one") {}
  SECTION("another owner") { at = cluster.three[1]; }
  SECTION("no owner") { at = cluster.others("k")[0]; }
  cluster.disk[slow] = kSlower;
  if (at == slow) CHECK(cluster.timed_write(at) >= kSlower);
  // A node learns from the copies that it sends, here of a key that it shares with the slow one.
  std::string shared = "k";
  while (std::ranges::count(cluster.owners(shared), at) == 0 ||
         std::ranges::count(cluster.owners(shared), slow) == 0) {
    shared = "k" + std::to_string(++cluster.writes);
  }
  for (int i = 0; i < 30 && shared != "k"; ++i) {
    cluster.put(at, shared, "v", "quorum");
    cluster.world.run_for(50ms);
  }
  cluster.write_for_a_while(at);
  int late = 0;
  for (int i = 0; i < 20; ++i) {
    late += cluster.timed_write(at) > kQuick;
    late += cluster.timed_read(at) > kQuick;
  }
  CHECK(late <= 1);  // one may find out whether it is still slow
}

TEST_CASE("slow owner: it gets no hints while it acks a little after the patience",
          "[replication][cluster]") {
  SlowCluster cluster;
  const std::size_t slow = cluster.three[0], at = cluster.three[1];
  const auto commits = [&] { return cluster.nodes[at].store->get().commits(); };
  const auto commits_of_a_write = [&](Duration span) {
    const auto before = commits();
    cluster.timed_write(at);
    cluster.world.run_for(span);
    return commits() - before;
  };
  cluster.disk[slow] = kSlower + 100ms;
  CHECK(commits_of_a_write(1s) == 2);  // the write and its hint: nobody knows it for slow yet
  for (int i = 0; i < 20; ++i) commits_of_a_write(1s);
  CHECK(commits_of_a_write(1s) == 1);
  cluster.disk[slow] = 1500ms;
  CHECK(commits_of_a_write(900ms) == 1);
  const auto before = commits();
  cluster.world.run_for(200ms);
  CHECK(commits() == before + 1);
  cluster.world.run_for(1s);
  // Once it is known to take longer, nothing is gained by waiting.
  for (int i = 0; i < 20; ++i) commits_of_a_write(1600ms);
  CHECK(commits_of_a_write(600ms) == 2);
}

TEST_CASE("slow owner: it mints again when its disk is quick again", "[replication][cluster]") {
  SlowCluster cluster;
  const std::size_t slow = cluster.three[0];
  auto& passed = cluster.nodes[slow].rpc->calls[Verb::CoordinatePut];
  cluster.disk[slow] = kSlower;
  cluster.write_for_a_while(slow);
  REQUIRE(passed > 0);
  cluster.disk.clear();
  cluster.write_for_a_while(slow);
  cluster.write_for_a_while(slow);
  passed = 0;
  CHECK(cluster.timed_write(slow) < kQuick);
  CHECK(passed == 0);
}

TEST_CASE("slow owner: it mints itself (the others cannot do without it)",
          "[replication][cluster]") {
  SlowCluster cluster;
  const std::size_t slow = cluster.three[0];
  cluster.disk[slow] = kSlower;
  std::string level = "quorum";
  SECTION("it needs nobody else") { level = "one"; }
  SECTION("all are needed") { level = "all"; }
  SECTION("another owner is down") {
    cluster.kill(cluster.three[1]);
    cluster.publish();
  }
  SECTION("all disks are slow") {
    for (const std::size_t owner : cluster.three) cluster.disk[owner] = kSlower;
  }
  cluster.write_for_a_while(slow);
  auto& passed = cluster.nodes[slow].rpc->calls[Verb::CoordinatePut];
  passed = 0;
  cluster.timed_write(slow, level);
  CHECK(passed == 0);
}

TEST_CASE("slow owner: it mints a write itself that the others refuse to mint",
          "[replication][cluster]") {
  SlowCluster cluster;
  const std::size_t slow = cluster.three[0];
  cluster.disk[slow] = kSlower;
  cluster.write_for_a_while(slow);
  REQUIRE(cluster.timed_write(slow) < kQuick);
  const ErrorCode why = GENERATE(ErrorCode::NotReady, ErrorCode::Overloaded, ErrorCode::Internal);
  for (const std::size_t other : {cluster.three[1], cluster.three[2]}) {
    cluster.refuse(other, Verb::CoordinatePut, why);
  }
  cluster.timed_write(slow);
  cluster.timed_read(slow);
  cluster.world.run_for(3s);
  CHECK(cluster.coordinator(slow).in_flight() == 0);
  CHECK(cluster.coordinator(slow).writes_here() == 0);
}

TEST_CASE("slow owner: it mints no refused write under a ring that has changed meanwhile",
          "[replication][cluster]") {
  SlowCluster cluster;
  const std::size_t slow = cluster.three[0];
  cluster.disk[slow] = kSlower;
  cluster.write_for_a_while(slow);
  cluster.world.run_for(2s);
  const Bytes before = cluster.record(slow, "k").value;
  for (const std::size_t other : {cluster.three[1], cluster.three[2]}) {
    cluster.refuse(other, Verb::CoordinatePut, ErrorCode::NotReady);
  }
  std::optional<WriteReply> reply;
  cluster.coordinator(slow).write(cluster.request("k", "late", "quorum"),
                                  [&](WriteReply got) { reply = std::move(got); });
  cluster.publish_to(slow, cluster.ring_without(slow));
  cluster.world.run_for(4s);
  REQUIRE(reply);
  CHECK(reply->outcome == Outcome::NotWritten);
  CHECK(cluster.record(slow, "k").value == before);
}

TEST_CASE("slow owner: it notices a disk that is slower than any write waits for it",
          "[replication][cluster]") {
  SlowCluster cluster;
  const std::size_t slow = cluster.three[0];
  cluster.disk[slow] = cluster.options.replica_timeout() + 200ms;
  for (int i = 0; i < 20; ++i) {
    cluster.timed_write(slow);
    cluster.world.run_for(1s);  // so that the next copies leave before the disk has the write
  }
  CHECK(cluster.timed_write(slow) < kQuick);
  CHECK(cluster.nodes[slow].metrics->total("slow_disk_passes_total") > 0);
}

TEST_CASE("slow owner: a read at one finds the write that it has just acknowledged",
          "[replication][cluster]") {
  SlowCluster cluster;
  const std::size_t slow = cluster.three[0];
  cluster.disk[slow] = kSlower;
  cluster.write_for_a_while(slow);
  REQUIRE(cluster.timed_write(slow) < kQuick);
  ReadRequest request{cluster.keyspace(), "k", {Level::Kind::One, 0}, cluster.now() + 2s};
  request.at_once = GENERATE(true, false);
  std::optional<ReadReply> reply;
  cluster.coordinator(slow).read(request, [&](ReadReply got) { reply = std::move(got); });
  cluster.world.run_for(kQuick);
  REQUIRE(reply);
  REQUIRE(reply->values.size() == 1);
  CHECK(reply->values[0].value == "v" + std::to_string(cluster.writes));
}

TEST_CASE("slow owner: writes stop being passed to one that never answers them",
          "[replication][cluster]") {
  SlowCluster cluster;
  const std::size_t at = cluster.others("k")[0];
  cluster.refuse(cluster.three[0], Verb::CoordinatePut, std::nullopt);
  CHECK(cluster.timed_write(at) > kQuick);
  cluster.write_for_a_while(at);
  CHECK(std::min(cluster.timed_write(at), cluster.timed_write(at)) < kQuick);
}

TEST_CASE("slow owner: reads stop asking one that answers late, and find out when that is over",
          "[replication][cluster]") {
  SlowCluster cluster;
  const std::size_t slow = cluster.three[0], at = cluster.three[1];
  cluster.timed_write(at, "all");
  cluster.delay(slow, Verb::ReadCopy, kSlower);
  const auto late_of = [&](int reads) {
    int late = 0;
    for (int i = 0; i < reads; ++i) {
      late += cluster.timed_read(at) > kQuick;
      cluster.world.run_for(50ms);
    }
    return late;
  };
  CHECK(late_of(40) >= 16);
  const int probes = late_of(200);  // in ten seconds
  CHECK(probes >= 2);
  CHECK(probes <= 5);

  cluster.delay(slow, Verb::ReadCopy, 0ms);
  late_of(100);
  cluster.refuse(cluster.three[2], Verb::ReadCopy, std::nullopt);
  CHECK(late_of(10) == 0);
}

}  // namespace parley::replication
