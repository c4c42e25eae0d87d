// An old copy of a node's data directory comes back, or runs beside the node itself.
#include <filesystem>
#include <fstream>

#include "tests/process/expected.h"
#include "tests/process/harness.h"
#include "tests/process/sockets.h"

using namespace parley;
using namespace parley::process_test;

namespace {

namespace fs = std::filesystem;

constexpr std::size_t kOld = 2;  // the node whose disk is restored

LocalClusterOptions three() {
  LocalClusterOptions options;
  options.nodes = 3;
  return options;
}

// The directory as it is while the node is stopped, to be put back later.
class OldCopy {
 public:
  OldCopy(LocalCluster& cluster, std::size_t node) : live_(cluster.data_dir(node)) {
    REQUIRE(cluster.terminate(node) == 0);
    fs::copy(live_, copy(), fs::copy_options::recursive);
    cluster.launch(node);
    REQUIRE(cluster.wait_ready(node));
    REQUIRE(cluster.wait_settled());
  }
  void put_back() const {
    fs::remove_all(live_);
    fs::copy(copy(), live_, fs::copy_options::recursive);
  }
  std::string copy() const { return scratch_.path() + "/copy"; }

 private:
  const std::string live_;
  local::ScratchDirectory scratch_;
};

}  // namespace

TEST_CASE("restore: an old copy of a disk rebuilds itself and nothing is lost", "[restore]") {
  LocalCluster cluster(three());
  REQUIRE(cluster.start());
  Expected expected;
  const auto everybody = cluster.client({}, 20s);
  write_all(*everybody, "early-", 300, "first ", expected);
  write_all(*everybody, "kept-", 100, "kept ", expected);
  const OldCopy old(cluster, kOld);
  const auto forgotten = cluster.client({kOld}, 20s, false);  // this node mints
  write_all(*forgotten, "early-", 300, "second ", expected);
  write_all(*forgotten, "early-", 300, "third ", expected);
  write_all(*forgotten, "late-", 500, "late ", expected);
  const auto before = info_of(cluster, kOld);
  cluster.kill9(kOld);
  old.put_back();
  cluster.launch(kOld);
  // Meanwhile the others go on.
  const auto others = cluster.client({0, 1}, 20s, false);
  write_all(*others, "during-", 200, "during ", expected);
  write_all(*others, "early-", 100, "fourth ", expected);
  REQUIRE(cluster.wait_ready(kOld, 60s));
  INFO(cluster.log(kOld));
  CHECK(says(cluster.log(kOld), "node.old_copy"));
  CHECK(comes_to_log(cluster, kOld, "node.rebuilt"));
  const auto after = info_of(cluster, kOld);
  CHECK(after.ready == "ready");
  CHECK(after.node == before.node);
  CHECK(after.generation > before.generation);
  CHECK(after.storage_id != before.storage_id);
  CHECK_FALSE(after.storage_id.empty());
  CHECK(http_get(cluster.address(kOld), 7402, "/readyz").status == 200);

  REQUIRE(cluster.wait_settled());
  const auto again = cluster.client({kOld}, 20s, false);
  CHECK(count_wrong(*again, expected) == 0);
  CHECK(count_wrong(*others, expected) == 0);
  CHECK(eventually(30s, [&] { return count_diverged(*others, keys_of(expected)) == 0; }));
  // It mints again; what it writes blindly stands beside what is there, and collides with nothing.
  for (int i = 0; i < 20; ++i) {
    const std::string key = "late-" + std::to_string(i);
    REQUIRE(again->put(key, "beside", write_at("quorum")).outcome == client::Outcome::Ok);
    const auto both = others->get(key, read_at("quorum"));
    REQUIRE(both.values.size() == 2);
    auto resolve = write_at("quorum");
    resolve.context = both.context;
    REQUIRE(again->put(key, expected[key], resolve).outcome == client::Outcome::Ok);
  }
  // Each quorum that it is in.
  for (const std::size_t gone : {0U, 1U}) {
    cluster.kill9(gone);
    REQUIRE(cluster.wait_settled());
    CHECK(count_wrong(*again, expected) == 0);
    cluster.launch(gone);
    REQUIRE(cluster.wait_ready(gone));
    REQUIRE(cluster.wait_settled());
  }
}

TEST_CASE("restore: a rebuilding node waits for every co-owner and counts for nothing",
          "[restore]") {
  LocalCluster cluster(three());
  REQUIRE(cluster.start());
  Expected expected;
  write_all(*cluster.client({}, 20s), "key-", 100, "first ", expected);
  const OldCopy old(cluster, kOld);
  write_all(*cluster.client({kOld}, 20s, false), "key-", 100, "second ", expected);
  cluster.kill9(kOld);
  cluster.kill9(1);
  REQUIRE(cluster.wait_settled());
  old.put_back();
  const auto alone = cluster.client({kOld}, 2s, false);
  const auto waits = [&] {
    return says(info_of(cluster, kOld).ready, "1 of 2 co-owners compared");
  };
  // Once as it comes back, once after a crash, once after a clean stop.
  for (int start = 0; start < 3; ++start) {
    cluster.launch(kOld);
    INFO(cluster.log(kOld));
    REQUIRE(eventually(20s, waits));
    CHECK(says(info_of(cluster, kOld).ready, cluster.address(1) + " (down)"));
    const auto page = http_get(cluster.address(kOld), 7402, "/readyz");
    CHECK(page.status == 503);
    CHECK(says(page.body, "rebuilding: 1 of 2 co-owners compared"));
    for (const std::string level : {"one", "any", "quorum"}) {
      const auto read = alone->get("key-1", read_at(level));
      REQUIRE(read.outcome != client::Outcome::Ok);
      CHECK(read.error->code == ErrorCode::NotReady);
      const auto put = alone->put("key-1", "never", write_at(level));
      REQUIRE(put.outcome == client::Outcome::NotWritten);
      CHECK(put.error->code == ErrorCode::NotReady);
    }
    // Node 0 sees it up, knows that it serves nothing, and has no quorum with it: it says so before
    // anything is sent. At `one` it answers alone.
    REQUIRE(cluster.wait_sees_up(0, {0, kOld}));
    const auto other = cluster.client({0}, 2s, false);
    CHECK(other->get("key-1", read_at("quorum")).outcome != client::Outcome::Ok);
    REQUIRE(eventually(10s, [&] {
      const auto missed = other->put("new-" + std::to_string(start), "v", write_at("quorum"));
      return missed.outcome == client::Outcome::NotWritten &&
             missed.error->code == ErrorCode::Unavailable;
    }));
    const auto rows = other->inspect("key-1");
    REQUIRE(rows.ok());
    CHECK(rows->diverged);
    for (const auto& row : rows->replicas) {
      const bool rebuilds = row.address == cluster.address(kOld);
      CHECK(row.not_ready == rebuilds);
      CHECK(row.reachable == (rebuilds || row.address == cluster.address(0)));
    }
    const auto one = other->get("key-1", read_at("one"));
    REQUIRE(one.values.size() == 1);
    CHECK(one.values[0].value == expected["key-1"]);
    CHECK_FALSE(cluster.out(kOld).empty());
    CHECK(waits());
    if (start == 0) cluster.kill9(kOld);
    if (start == 1) CHECK(cluster.terminate(kOld) == 0);
  }
  cluster.launch(1);
  REQUIRE(cluster.wait_ready(1));
  REQUIRE(eventually(30s, [&] { return info_of(cluster, kOld).ready == "ready"; }));
  CHECK(http_get(cluster.address(kOld), 7402, "/readyz").status == 200);
  REQUIRE(cluster.wait_settled());
  cluster.kill9(0);
  REQUIRE(cluster.wait_settled());
  CHECK(count_wrong(*cluster.client({kOld}, 20s, false), expected) == 0);
}

TEST_CASE("restore: an old copy is found out though the whole cluster was stopped", "[restore]") {
  LocalCluster cluster(three());
  REQUIRE(cluster.start());
  Expected expected;
  write_all(*cluster.client({}, 20s), "key-", 100, "first ", expected);
  const OldCopy old(cluster, kOld);  // exactly one life is lost: the generations will be equal
  write_all(*cluster.client({kOld}, 20s, false), "key-", 100, "second ", expected);
  const auto before = info_of(cluster, kOld);
  for (std::size_t i = 0; i < 3; ++i) REQUIRE(cluster.terminate(i) == 0);
  old.put_back();
  for (std::size_t i = 0; i < 3; ++i) cluster.launch(i);
  for (std::size_t i = 0; i < 3; ++i) REQUIRE(cluster.wait_ready(i, 60s));
  INFO(cluster.log(kOld));
  CHECK(comes_to_log(cluster, kOld, "node.rebuilt"));
  CHECK(info_of(cluster, kOld).storage_id != before.storage_id);
  REQUIRE(cluster.wait_settled());
  cluster.kill9(0);
  REQUIRE(cluster.wait_settled());
  CHECK(count_wrong(*cluster.client({kOld}, 20s, false), expected) == 0);
}

TEST_CASE("restore: a node that is told to stop as it begins again stops", "[restore]") {
  LocalCluster cluster(three());
  REQUIRE(cluster.start());
  Expected expected;
  const OldCopy old(cluster, kOld);
  write_all(*cluster.client({kOld}, 20s, false), "key-", 10, "value ", expected);
  cluster.kill9(kOld);
  const auto begins = [&] {
    const std::string log = cluster.log(kOld);
    std::size_t count = 0, at = 0;
    while ((at = log.find("daemon.begins_again", at) + 1) != 0) ++count;
    return count;
  };
  // Between the two lives are many places where a signal might be lost: each round's comes a little
  // later than the last one's.
  for (std::size_t round = 1; round <= 30; ++round) {
    old.put_back();
    cluster.launch(kOld);
    REQUIRE(eventually(20s, [&] {
      for (int look = 0; look < 100; ++look) {
        if (begins() == round) return true;
      }
      return false;
    }));
    for (std::size_t look = 0; look < round; ++look) REQUIRE(begins() == round);
    INFO(cluster.log(kOld));
    REQUIRE(cluster.terminate(kOld) == 0);
  }
}

TEST_CASE("restore: two old copies do not wait for each other", "[restore]") {
  LocalCluster cluster(three());
  REQUIRE(cluster.start());
  Expected expected;
  const OldCopy first(cluster, 1), second(cluster, 2);
  write_all(*cluster.client({}, 20s), "key-", 100, "value ", expected);
  REQUIRE(eventually(20s, [&] {
    return count_diverged(*cluster.client({0}, 20s, false), keys_of(expected)) == 0;
  }));
  for (const std::size_t i : {1U, 2U}) cluster.kill9(i);
  first.put_back();
  second.put_back();
  for (const std::size_t i : {1U, 2U}) cluster.launch(i);
  for (const std::size_t i : {1U, 2U}) {
    REQUIRE(cluster.wait_ready(i, 60s));
    CHECK(comes_to_log(cluster, i, "node.rebuilt"));
  }
  cluster.kill9(0);
  REQUIRE(cluster.wait_settled());
  CHECK(count_wrong(*cluster.client({1}, 20s, false), expected) == 0);
}

TEST_CASE("restore: a copy beside the running node is refused, and may follow when that is gone",
          "[restore]") {
  LocalCluster cluster(three());
  REQUIRE(cluster.start());
  Expected expected;
  write_all(*cluster.client({}, 20s), "key-", 50, "first ", expected);
  const OldCopy copied(cluster, kOld);
  const auto before = info_of(cluster, kOld);
  const std::string elsewhere = cluster.address(0).substr(0, cluster.address(0).rfind('.')) + ".77";
  const std::vector<std::string> command = {local::program_folder() + "/parleyd",
                                            "--listen",
                                            elsewhere,
                                            "--cluster",
                                            "local",
                                            "--data-dir",
                                            copied.copy(),
                                            "--set",
                                            "membership.takeover_timeout=1s"};
  for (int start = 0; start < 3; ++start) {  // each raises its generation
    const auto refused = local::run(command);
    INFO(refused.err);
    CHECK(refused.exit_code == 1);
    CHECK(refused.out.empty());  // it never was ready
    CHECK(says(refused.err, "another process runs with this node's id"));
    CHECK(says(refused.err, cluster.address(kOld)));
  }
  // The node itself lives on as it was.
  CHECK(cluster.wait_settled());
  const auto after = info_of(cluster, kOld);
  CHECK(after.generation == before.generation);
  CHECK(after.storage_id == before.storage_id);
  CHECK(after.ready == "ready");
  CHECK(count_wrong(*cluster.client({kOld}, 20s, false), expected) == 0);
  // Its machine is lost: the copy takes its place, once it has what the node had acknowledged.
  write_all(*cluster.client({kOld}, 20s, false), "key-", 50, "second ", expected);
  cluster.kill9(kOld);
  const std::string log = copied.copy() + ".log";
  const local::Process successor(command, "", log);
  const std::string endpoint = elsewhere + ":7400";
  auto made = client::Client::make({.endpoints = {endpoint}, .timeout = 2s, .learn_ring = false});
  REQUIRE(made.ok());
  const auto ready = [&] {
    const auto info = (*made)->info();
    return info.ok() && info->ready == "ready";
  };
  const bool took_its_place = eventually(60s, ready);
  INFO(local::read_file(log));
  REQUIRE(took_its_place);
  CHECK(eventually(10s, [&] { return says(local::read_file(log), "node.rebuilt"); }));
  CHECK((*made)->info()->node == before.node);
  CHECK(count_wrong(**made, expected) == 0);
}
