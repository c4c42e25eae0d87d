// Clients fill real disks, and an operator gets out of that with default options and no restart.
#include <deque>

#include "tests/disk_use.h"
#include "tests/process/expected.h"
#include "tests/process/firewall.h"
#include "tests/process/metrics.h"
#include "tests/process/purge_cluster.h"
#include "tests/process/small_disk.h"
#include "tests/skip.h"

using namespace parley;
using namespace parley::process_test;

namespace {

bool can_mount() {
  if (!Firewall::available()) report_skip("needs root to mount a small file system");
  return Firewall::available();
}

struct SmallDisks {
  std::deque<SmallDisk> disks;
};

struct Filling : SmallDisks, LocalCluster {
  // The first `started` nodes run. Of each disk, 64 MiB are the reserve.
  Filling(const std::vector<int>& mebibytes, std::size_t started,
          const std::string& rule = "siblings", const std::string& racks = "",
          const std::map<std::size_t, std::string>& flag_of_node = {})
      : LocalCluster(on_disks(disks, mebibytes, rule, racks)) {
    for (const auto& [node, flag] : flag_of_node) add_flags(node, {flag});
    for (std::size_t i = 0; i < started; ++i) launch(i);
    for (std::size_t i = 0; i < started; ++i) REQUIRE(wait_ready(i));
    REQUIRE(eventually(20s, [&] { return takes_writes(); }));
  }
  static LocalClusterOptions on_disks(std::deque<SmallDisk>& made,
                                      const std::vector<int>& mebibytes, const std::string& rule,
                                      const std::string& racks) {
    LocalClusterOptions options;
    options.nodes = mebibytes.size();
    options.flags = {"--conflict-rule", rule, "--redis-port", "7403"};
    options.replace_data_dir = true;
    for (const int size : mebibytes) {
      options.node_flags.push_back(
          {"--data-dir", made.emplace_back(std::to_string(size) + "m").path() + "/node"});
    }
    for (std::size_t i = 0; i < racks.size(); ++i) {
      options.node_flags[i].push_back("--rack=" + racks.substr(i, 1));
    }
    return options;
  }
  // Goes on when writes fail, so that some are on one replica only.
  void write(std::size_t total, std::size_t bytes) {
    for (std::size_t at = 0; at < total / bytes; ++at) {
      const std::string key = "key-" + std::to_string(at), value = incompressible(bytes, at);
      keys.push_back(key);
      if (asker->put(key, value).outcome == client::Outcome::Ok) acked[key] = value;
    }
    REQUIRE_FALSE(acked.empty());
  }
  bool takes_writes() {
    for (int i = 0; i < 20; ++i) {
      const auto put = asker->put("probe-" + std::to_string(++probes), "v", write_at("all"));
      if (put.outcome != client::Outcome::Ok) return false;
    }
    return true;
  }
  bool recovers() {
    return eventually(
        90s, [&] { return count_diverged(*asker, keys_of(acked)) == 0 && takes_writes(); });
  }

  const std::unique_ptr<client::Client> asker = client({0}, 20s, false);
  std::vector<std::string> keys;
  Expected acked;
  int probes = 0;
};

}  // namespace

TEST_CASE("full disks: all is read and exported, and deletes make room", "[full_disk]") {
  if (!can_mount()) return;
  const auto [rule, bytes] =
      GENERATE(table<std::string, std::size_t>({{"siblings", 30'000}, {"lww", 1_MiB}}));
  Filling cluster({76, 80, 84}, 3, rule);
  const Json row = cli_json(cluster, 0, {"status"}).json.at("nodes").at(1);
  CHECK(row.at("capacity_bytes") == 80_MiB);
  CHECK(row.at("free_bytes") > 12_MiB);
  CHECK(row.at("free_bytes") < 16_MiB);
  CHECK(metric_of_all(cluster, "parley_store_free_bytes ") > 36e6);
  cluster.write(30_MiB, bytes);
  REQUIRE(cluster.acked.size() < cluster.keys.size());
  CHECK(eventually(30s, [&] {
    return says(cluster.cli(1, {"status"}).err, "the disk of " + cluster.address(0));
  }));
  for (std::size_t at = 0; at < 3; ++at) {
    CHECK(count_wrong(*cluster.client({at}, 20s, false), cluster.acked) == 0);
    CHECK(cluster.cli(at, {"count"}).exit_code == 0);
  }
  const local::ScratchDirectory scratch;
  CHECK(cluster.cli(2, {"export", scratch.path() + "/all.jsonl"}).exit_code == 0);
  CHECK(send_tcp(cluster.address(0), 7403, "DEL key-0\r\nQUIT\r\n", 10s).answer == ":1\r\n+OK\r\n");
  CHECK(cluster.cli(0, {"del", "key-1"}).exit_code == 0);
  for (const std::string& key : cluster.keys) {
    client::WriteOptions options;
    options.context = cluster.asker->get(key).context;
    REQUIRE(cluster.asker->del(key, options).outcome == client::Outcome::Ok);
  }
  CHECK(cluster.recovers());
}

TEST_CASE("full disks: expiry and truncation make room, and the files shrink", "[full_disk]") {
  if (!can_mount()) return;
  const bool expires = GENERATE(true, false);
  CAPTURE(expires);
  Filling cluster({200}, 1);
  cluster.write(12_MiB, 60'000);
  const auto gauge = [&](const char* name) { return metric_of_all(cluster, name); };
  REQUIRE(eventually(60s, [&] { return gauge("parley_store_unfolded_bytes ") == 0; }));
  if (expires) {
    std::string commands;
    for (const std::string& key : cluster.keys) commands += "PEXPIRE " + key + " 2000\r\n";
    REQUIRE_FALSE(says(send_tcp(cluster.address(0), 7403, commands + "QUIT\r\n", 30s).answer, "-"));
  }
  cluster.disks[0].resize("72m");
  REQUIRE(eventually(30s, [&] { return gauge("parley_store_free_bytes ") == 0; }));
  if (expires) {
    REQUIRE(cluster.terminate(0) == 0);
    cluster.add_flags(0, {"--set=replication.expiry_grace=1s"});
    cluster.launch(0);
    REQUIRE(cluster.wait_ready(0));
  } else {
    REQUIRE(cluster.cli(0, {"keyspace", "truncate", "default", "--yes"}).exit_code == 0);
    REQUIRE(cluster.cli(0, {"keyspace", "erase", "default", "--yes"}).exit_code == 0);
  }
  CHECK(eventually(60s, [&] { return gauge("parley_store_disk_bytes ") < 4_MiB; }));
  CHECK(eventually(30s, [&] { return cluster.takes_writes(); }));
}

TEST_CASE("full disks: a purge makes room (expired keys fill all of them)", "[full_disk]") {
  if (!can_mount()) return;
  Filling cluster({200, 200, 200}, 3);
  std::vector<client::PutItem> items(10'000);
  for (std::size_t i = 0; i < items.size(); ++i) {
    items[i] = {std::to_string(i) + std::string(900, 'k'), "v", {}, {}, Expiry::after(1ms)};
  }
  for (const auto& put : cluster.asker->put_batch(items, write_at("all"))) {
    REQUIRE(put.outcome == client::Outcome::Ok);
  }
  for (const SmallDisk& disk : cluster.disks) disk.resize("72m");  // less room than the keys take
  REQUIRE(eventually(30s, [&] {
    return !cluster.takes_writes() && metric_of_all(cluster, "parley_store_free_bytes ") == 0;
  }));
  for (std::size_t i = 0; i < 3; ++i) {
    REQUIRE(cluster.terminate(i) == 0);
    cluster.add_flags(i, {kQuickPurge});
    cluster.launch(i);
    REQUIRE(cluster.wait_ready(i));
  }
  wait_for_purge_age();
  run_purge(cluster);
  CHECK(are_erased(*cluster.client({0}, 20s, false), {items.front().key, items.back().key}));
  CHECK(cluster.recovers());
}

TEST_CASE("full disks: new nodes make room", "[full_disk]") {
  if (!can_mount()) return;
  Filling cluster({80, 81, 82, 200, 200, 200}, 3);
  cluster.write(24_MiB, 20'000);
  REQUIRE(cluster.acked.size() < cluster.keys.size());
  for (std::size_t i = 3; i < 6; ++i) cluster.launch(i);
  for (std::size_t i = 3; i < 6; ++i) REQUIRE(cluster.wait_ready(i, 60s));
  CHECK(cluster.recovers());
  CHECK(count_wrong(*cluster.asker, cluster.acked, "all") == 0);
}

TEST_CASE("full disks: a lower weight makes room (the node has missed writes)", "[full_disk]") {
  if (!can_mount()) return;
  Filling cluster({300, 300, 300, 76}, 4);
  cluster.write(24_MiB, 20'000);
  REQUIRE(count_diverged(*cluster.asker, cluster.keys) > 0);
  REQUIRE(cluster.cli(0, {"weight", cluster.address(3), "4", "--yes", "--no-wait"}).exit_code == 0);
  CHECK(cluster.recovers());
  CHECK(eventually(30s, [&] {
    return cli_json(cluster, 0, {"topology", "status"}).json.at("kind") == "none";
  }));
  CHECK(count_wrong(*cluster.asker, cluster.acked, "all") == 0);
}

TEST_CASE("full disks: a node leaves although it has hints for a full one", "[full_disk]") {
  if (!can_mount()) return;
  Filling cluster({300, 67, 300, 300}, 4, "siblings", "abca");
  cluster.write(12_MiB, 50'000);
  REQUIRE(metric_of_all(cluster, "parley_hints_pending ") > 0);
  REQUIRE(cluster.cli(2, {"decommission", cluster.address(0), "--yes", "--no-wait"}).exit_code ==
          0);
  CHECK(eventually(60s, [&] { return !cluster.running(0); }));
  CHECK(count_wrong(*cluster.client({2}, 20s, false), cluster.acked) == 0);
}

TEST_CASE("full disks: a change names the disk that it waits for, and ends with room",
          "[full_disk]") {
  if (!can_mount()) return;
  // Of three nodes none gains a key, but the two that stay need all.
  const bool gains = GENERATE(true, false);
  // With some tokens the full node would gain so much that the leaver would refuse to begin.
  Filling cluster({300, 67, 300, 300}, gains ? 4 : 3, "siblings", "",
                  {{2, "--set=membership.check_room=false"}});
  cluster.write(16_MiB, 50'000);
  const std::string leaver = cluster.address(2),
                    named = "the disk is full on " + cluster.address(1);
  CHECK(says(cluster.cli(0, {"decommission", leaver}).err, "the disk of " + cluster.address(1)));
  std::string said;
  const bool is_named = eventually(30s, [&] {
    said = cluster.cli(0, {"decommission", leaver, "--yes", "--timeout", "2s"}).err;
    return says(said, named);
  });
  CAPTURE(gains, said);
  REQUIRE(is_named);
  // A flush may give the disk room for a moment, before the copy fills it again.
  Json change;
  CHECK(eventually(30s, [&] {
    change = cli_json(cluster, 0, {"topology", "status"}).json;
    return says(change.at("state").get<std::string>(), named);
  }));
  CHECK(change.at("left_ms") == -1);
  cluster.disks[1].resize("300m");
  CHECK(eventually(90s, [&] { return !cluster.running(2); }));
  CHECK(cluster.recovers());
}
