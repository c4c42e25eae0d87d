// `parley backup`, `backup verify` and `restore`, with nodes down, kills and bad files.
#include <sys/stat.h>

#include <atomic>
#include <csignal>
#include <thread>

#include "base/random.h"
#include "tests/paths.h"
#include "tests/process/expected.h"
#include "tests/process/firewall.h"
#include "tests/process/own_cluster.h"
#include "tests/process/small_disk.h"
#include "tests/skip.h"

namespace parley::process_test::backups {
namespace {

namespace fs = std::filesystem;
using Words = std::vector<std::string>;
// Of each key, the values with their expiry times.
using Contents = std::map<Bytes, std::multiset<std::pair<Bytes, std::int64_t>>>;

struct Site {
  explicit Site(std::size_t nodes, Words flags = {})
      : cluster({.nodes = nodes, .flags = std::move(flags)}) {
    REQUIRE(cluster.start(90s));
    client = cluster.client({0}, 30s);
  }
  RunResult run(Words words) {
    words.insert(words.end(), {"--timeout", "5m"});
    return cluster.cli(0, std::move(words));
  }
  Json ok(Words words) {
    words.insert(words.end(), {"-o", "json"});
    const RunResult result = run(std::move(words));
    INFO(result.err);
    REQUIRE(result.exit_code == 0);
    return Json::parse(result.out);
  }
  // It is killed when the result is destroyed.
  local::Process start(const std::string& verb, const std::string& path,
                       const Words& environment = {}) const {
    return {{local::program_folder() + "/parley", verb, path, "-e", cluster.client_endpoint(0),
             "--timeout", "5m"},
            "",
            "",
            environment};
  }
  // Twice for the same keys, it makes siblings.
  void add(std::size_t count, const std::string& value, const std::string& keyspace = "default") {
    std::vector<client::PutItem> items(count);
    for (std::size_t i = 0; i < count; ++i) items[i] = {"k" + std::to_string(i), value, {}};
    client::WriteOptions options = write_at("all");
    options.keyspace = keyspace;
    for (const auto& result : client->put_batch(items, options)) REQUIRE_FALSE(result.error);
  }
  Contents contents(const std::string& keyspace = "default") {
    Contents out;
    client::ScanOptions options;
    options.keyspace = keyspace;
    options.level = "quorum";
    options.wants = client::ScanWants::Values;
    do {
      const client::ScanPage page = client->scan(options);
      REQUIRE_FALSE(page.error);
      for (const auto& row : page.rows) {
        for (const auto& one : row.values) out[row.key].emplace(one.value, one.expires.millis);
      }
      options.from = page.next;
    } while (options.from != 0);
    return out;
  }
  Contents saved(const std::string& path) {
    const std::string name = "copy" + std::to_string(++copies);
    ok({"restore", path, "-k", "default", "--as", name});
    Contents out = contents(name);
    REQUIRE(client->drop_keyspace(name).ok());
    return out;
  }

  LocalCluster cluster;
  std::unique_ptr<client::Client> client;
  local::ScratchDirectory scratch;
  const std::string directory = scratch.path() + "/backup";
  int copies = 0;
};

Words files_of(const std::string& directory, const std::string& prefix = "") {
  Words paths;
  for (const auto& entry : fs::directory_iterator(directory)) {
    if (entry.path().filename().string().starts_with(prefix)) paths.push_back(entry.path());
  }
  std::ranges::sort(paths);
  return paths;
}

// A pipe that nobody reads holds the backup where it notes the part 32.
void kill_backup_halfway(Site& site) {
  const std::string notes = site.directory + "/parley-unfinished";
  fs::create_directories(notes);
  REQUIRE(mkfifo((notes + "/default.32.json").c_str(), 0600) == 0);
  {
    const local::Process backup = site.start("backup", site.directory);
    REQUIRE(eventually(60s, [&] { return fs::exists(notes + "/default.31.json"); }));
    check_refused(site.run({"backup", site.directory}), 2, "is in use");
  }
  fs::remove(notes + "/default.32.json");
}

TEST_CASE("backup: restores into 1 and 5 nodes (made under writes with a node down)", "[backup]") {
  Site site(3);
  REQUIRE(site.client->create_keyspace("carts", {5, "lww", "one", "all", 86'400'000}).ok());
  REQUIRE(site.client->alter_keyspace("default", {.read_level = "one", .ttl_ms = 7'200'000}).ok());
  REQUIRE(site.client->set_redis_compat(true).ok());
  site.add(500, "a");
  site.add(50, Bytes("\0\xff\n", 3));
  site.add(50, "", "carts");
  site.ok({"expire", "k1", "never", "-k", "carts"});
  REQUIRE_FALSE(site.client->put("\xff\n", Bytes(1_MiB, '\1')).error);
  site.cluster.kill9(2);
  REQUIRE(site.cluster.wait_settled());

  std::atomic<int> tried = 0;
  std::jthread writer([&](const std::stop_token& stop) {
    while (!stop.stop_requested()) site.client->put("w" + std::to_string(++tried), "v");
  });
  REQUIRE(eventually(60s, [&] { return tried > 20; }));
  const Contents before = site.contents();
  site.ok({"backup", site.directory});
  writer = {};
  Site one(1);
  one.ok({"restore", site.directory});
  CHECK(std::ranges::includes(one.contents(), before));
  CHECK(std::ranges::includes(site.contents(), one.contents()));

  // On a busy machine a replica may answer too late, and its slots are then read again.
  CHECK(eventually(60s, [&] { return site.ok({"backup", site.directory})["read"] == 0; }));
  Site five(5);
  five.ok({"restore", site.directory});
  CHECK((five.contents() == site.contents()));
  for (Site* target : {&one, &five}) {
    CHECK(target->contents("carts") == site.contents("carts"));
    CHECK(target->client->keyspaces()->redis_compat);
    for (const char* name : {"default", "carts"}) {
      const auto settings = [name](Site& of) {
        const client::KeyspaceInfo is = *of.client->keyspace(name);
        return std::tuple(is.replication_factor, is.conflict_rule, is.read_level, is.write_level,
                          is.ttl_ms);
      };
      CHECK(settings(*target) == settings(site));
    }
  }
}

TEST_CASE("backup: a repeat reads what has changed, and follows a truncation", "[backup]") {
  Site site(1);
  site.add(1000, "a");
  CHECK(site.ok({"backup", site.directory})["read"] == 1000);
  site.ok({"put", "k1", "other"});
  site.ok({"put", "new", "value"});
  site.ok({"del", "k2"});
  site.ok({"expire", "k3", "1h"});
  CHECK(site.ok({"backup", site.directory})["read"] == 3);
  CHECK(site.saved(site.directory) == site.contents());
  site.ok({"backup", "prune", site.directory, "--keep", "1"});
  const Words files = files_of(site.directory, "default.");
  CHECK(files.size() == 64);
  CHECK(site.ok({"backup", site.directory, "--full"})["read"] == 1000);
  CHECK(files_of(site.directory, "default.") == files);
  REQUIRE(site.client->truncate_keyspace("default").ok());
  CHECK(says(site.run({"backup", site.directory}), "was dropped or truncated"));
  CHECK(site.ok({"backup", "verify", site.directory})["keys"] == 0);
}

TEST_CASE("backup: has a keyspace that the given node has not heard of (cut off)", "[backup]") {
  Site site(3, {"--allow-faults"});
  site.ok({"fault", "partition", "1", "/", "2,3"});
  const auto other = site.cluster.client({1}, 30s);
  REQUIRE(eventually(60s, [&] { return other->create_keyspace("late", {}).ok(); }));
  REQUIRE(site.cluster.cli(1, {"put", "k", "v", "-k", "late", "--timeout", "30s"}).exit_code == 0);
  REQUIRE_FALSE(site.client->keyspace("late").ok());
  REQUIRE(eventually(60s, [&] {
    const auto status = other->status();
    return status && status->nodes.at(0).status == "DN";
  }));
  CHECK(site.ok({"backup", site.directory})["keys"] == 1);
}

TEST_CASE("backup: goes on after a kill, which leaves the last one whole", "[backup]") {
  Site site(1);
  site.add(1000, "a");
  kill_backup_halfway(site);
  check_refused(site.run({"backup", "verify", site.directory}), 2, "unfinished");
  site.add(20, "written between the runs");
  CHECK(site.ok({"backup", site.directory})["unchanged"] > 400);
  const Contents first = site.contents();
  site.add(1000, "b");
  kill_backup_halfway(site);
  CHECK(site.ok({"backup", "verify", site.directory})["has_unfinished"] == true);
  CHECK(site.saved(site.directory) == first);
  CHECK(site.ok({"backup", site.directory})["unchanged"] > 400);
  CHECK(site.saved(site.directory) == site.contents());
  CHECK(files_of(site.directory).size() == 2 * 65 + 1);
}

TEST_CASE("backup: a restore goes on after a kill, and merges only if told to", "[backup]") {
  Site site(1), target(3);
  site.add(100, "a");
  site.add(100, "b");
  site.ok({"backup", site.directory});
  // The restore saves its mark after each of 64 parts, so step 40 comes amid them.
  local::Process restore =
      target.start("restore", site.directory,
                   {"KILL_AT=40", "LD_PRELOAD=" + binary_dir() + "/libfailing_step.so",
                    "ASAN_OPTIONS=verify_asan_link_order=0"});
  REQUIRE(restore.wait(60s) == 128 + SIGKILL);
  REQUIRE(target.contents().size() > 10);
  const Json resumed = target.ok({"restore", site.directory});
  CHECK(resumed["skipped"] > 0);
  CHECK(resumed["written"] > 0);
  CHECK(target.contents() == site.contents());

  target.ok({"del", "k1", "--replace"});
  target.ok({"del", "k2", "--replace"});
  target.ok({"put", "k10", "newer", "--replace"});
  check_refused(target.run({"restore", site.directory}), 2, "default has keys");
  const Json added = target.ok({"restore", site.directory, "--missing", "--prefix", "k1"});
  CHECK(added["written"] == 1);
  CHECK(added["kept"] == 1);
  CHECK(target.ok({"restore", site.directory, "--replace"})["written"] == 2);
  CHECK(target.contents() == site.contents());
}

TEST_CASE("backup: bad files are named before anything is written, and mended", "[backup]") {
  Site site(1);
  site.add(1000, "a");
  site.ok({"backup", site.directory});
  const Words parts = files_of(site.directory, "default.");
  std::string text = local::read_file(parts[60]);
  text[text.size() / 2] ^= 1;
  std::ofstream(parts[60]) << text;
  fs::resize_file(parts[61], fs::file_size(parts[61]) - 1);
  fs::copy_file(parts[0], parts[62], fs::copy_options::overwrite_existing);
  fs::remove(parts[63]);
  for (const RunResult& result : {site.run({"backup", "verify", site.directory}),
                                  site.run({"restore", site.directory, "--as", "copy"})}) {
    CHECK(result.exit_code == 2);
    for (std::size_t i = 0; i < parts.size(); ++i) CHECK(says(result, parts[i]) == (i >= 60));
  }
  CHECK_FALSE(site.client->keyspace("copy").ok());
  std::ofstream(site.directory + "/mine.jsonl") << "stays";
  CHECK(site.ok({"backup", site.directory})["warnings"].size() == 4);
  CHECK(site.saved(site.directory) == site.contents());
  CHECK(fs::exists(site.directory + "/mine.jsonl"));

  Site other(1, {"--conflict-rule", "lww"});
  check_refused(other.run({"backup", site.directory}), 2, "another cluster");
  check_refused(other.run({"restore", site.directory}), 2, "--conflict-rule siblings");
  check_refused(site.run({"backup", site.directory, "-k", "default"}), 2, "leave out -k");
  check_refused(site.run({"backup", site.scratch.path()}), 2, "holds other files");
  fs::resize_file(site.directory + "/manifest.json", 1000);
  for (const std::string& copy : files_of(site.directory, "generation-")) fs::remove(copy);
  for (const char* verb : {"backup", "restore"})
    check_refused(site.run({verb, site.directory}), 2, "manifest.json is damaged");
}

TEST_CASE("backup: a full disk leaves the last one whole", "[backup]") {
  if (!Firewall::available()) return report_skip("needs root to mount a small file system");
  Site site(1);
  const SmallDisk disk("1m");
  site.add(1000, "a");
  site.ok({"backup", disk.path()});
  const Contents first = site.contents();
  Random random(1);
  for (int i = 0; i < 100; ++i) {
    Bytes noise(20'000, '\0');
    for (char& one : noise) one = static_cast<char>(random.below(256));
    REQUIRE_FALSE(site.client->put("large" + std::to_string(i), noise).error);
  }
  check_refused(site.run({"backup", disk.path()}), 9, "No space left on device");
  disk.fill();
  CHECK(site.saved(disk.path()) == first);
  disk.resize("8m");
  CHECK(site.ok({"backup", disk.path()})["unchanged"] > 0);
  disk.fill();
  CHECK(site.ok({"backup", "prune", disk.path(), "--keep", "1"})["removed"].size() == 1);
  CHECK(fs::space(disk.path()).available > 0);
  CHECK((site.saved(disk.path()) == site.contents()));
}

}  // namespace
}  // namespace parley::process_test::backups
