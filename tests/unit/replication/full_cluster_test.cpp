// Reads and deletes where the disks have filled up one after the other.
#include "tests/unit/replication/test_cluster.h"

namespace parley::replication {
namespace {

// The first owner has "old", the second the acknowledged value, and the third perhaps a later one.
struct FilledInTurn : test::Cluster {
  FilledInTurn(bool is_lww, bool has_later, std::uint64_t free_bytes) {
    if (is_lww) let_the_last_writer_win();
    const auto fill = [&](std::size_t at) {
      nodes[at].free_bytes = free_bytes;
      world.run_for(200ms);
    };
    const auto old = put(own[2], "k", "old", "all");
    fill(own[0]);
    acked = put(own[2], "k", "acked", "quorum", old.context);
    REQUIRE(acked.outcome == Outcome::Ok);
    fill(own[1]);
    if (has_later) {
      REQUIRE(put(own[2], "k", "unknown", "quorum", acked.context).outcome == Outcome::Unknown);
    }
    fill(own[2]);
  }
  Bytes value(std::size_t at, const std::string& level) {
    const auto got = get(at, "k", level);
    if (got.error) return got.error->message;
    return got.found ? got.values.at(0).value : "not found";
  }
  WriteReply del(const std::string& level) {
    WriteRequest deleting = request("k", "", level);
    deleting.value.reset();
    deleting.context = acked.context;
    return write(own[2], deleting);
  }

  const std::vector<std::size_t> own = owners("k");
  WriteReply acked;
};

}  // namespace

TEST_CASE("full disks: a read at quorum answers, and writes nothing", "[replication][cluster]") {
  const bool is_lww = GENERATE(false, true), has_later = GENERATE(false, true);
  FilledInTurn cluster(is_lww, has_later, GENERATE(0_MiB, 60_MiB));
  const auto before = cluster.record(cluster.own[0], "k").digest;
  for (std::size_t at = 0; at < cluster.nodes.size(); ++at) {
    CHECK(cluster.value(at, "quorum") == "acked");
  }
  CHECK(cluster.record(cluster.own[0], "k").digest == before);
}

TEST_CASE("full disks: a read that needs the stale replica uses its reserve",
          "[replication][cluster]") {
  FilledInTurn cluster(false, false, 60_MiB);
  const std::size_t at = cluster.own[GENERATE(0U, 1U)];
  SECTION("at all") { CHECK(cluster.value(at, "all") == "acked"); }
  SECTION("another one is down") {
    cluster.kill(cluster.own[2]);
    cluster.publish();
    CHECK(cluster.value(at, "quorum") == "acked");
  }
}

TEST_CASE("full disks: a delete reaches all replicas", "[replication][cluster]") {
  const bool is_lww = GENERATE(false, true), has_later = GENERATE(false, true);
  FilledInTurn cluster(is_lww, has_later, 60_MiB);
  CHECK(cluster.del("all").outcome == Outcome::Ok);
  CHECK(cluster.value(0, "all") == (has_later && !is_lww ? "unknown" : "not found"));
  CHECK(cluster.put(0, "k", "more", "one").outcome == Outcome::NotWritten);
}

TEST_CASE("full disks: a delete leaves a hint for a replica that is down",
          "[replication][cluster]") {
  FilledInTurn cluster(false, false, 60_MiB);
  cluster.kill(cluster.own[1]);
  cluster.publish();
  CHECK(test::state_of(cluster.del("quorum"), cluster.id(cluster.own[1])) == ReplicaState::Hinted);
}

TEST_CASE("full disks: a delete is not written (the reserve is gone)", "[replication][cluster]") {
  FilledInTurn cluster(false, false, 0);
  CHECK(cluster.del("one").outcome == Outcome::NotWritten);
  CHECK(cluster.value(0, "quorum") == "acked");
}

}  // namespace parley::replication
