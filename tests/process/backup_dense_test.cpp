// Repeated backups of slots with many keys: what they cost, and that they lose nothing.
#include <atomic>
#include <fstream>
#include <iomanip>
#include <sstream>
#include <thread>

#include "base/hash.h"
#include "base/random.h"
#include "tests/fake/key_of_token.h"
#include "tests/process/backup_site.h"

namespace parley::process_test {
namespace {

struct DenseSite : BackupSite {
  explicit DenseSite(std::size_t nodes = 1) : BackupSite({.nodes = nodes}) {}

  // A key that has a value gets a sibling.
  void add(std::uint64_t slot, std::uint64_t first, std::uint64_t count, std::size_t bytes = 200) {
    std::vector<client::PutItem> items(count);
    for (client::PutItem& item : items) {
      Bytes value(bytes, '\0');
      for (char& one : value) one = static_cast<char>('a' + random.below(26));
      item = {fake::key_in_slot(slot, first++), value, {}};
    }
    for (const auto& result : db->put_batch(items)) REQUIRE_FALSE(result.error);
  }
  void apply(std::uint64_t slot, std::uint64_t number, const Command& command) const {
    REQUIRE_FALSE(db->apply(fake::key_in_slot(slot, number), {command}).error);
  }
  // Each value and each fence, with its key.
  using Facts = std::set<std::pair<Bytes, Bytes>>;
  Facts facts(const std::string& keyspace = "default") const {
    Facts out;
    client::ScanOptions options;
    options.keyspace = keyspace;
    options.wants = client::ScanWants::Values;
    options.with_fences = true;
    do {
      const client::ScanPage page = db->scan(options);
      REQUIRE_FALSE(page.error);
      for (const auto& row : page.rows) {
        for (const auto& one : row.values) out.emplace(row.key, one.value);
        if (row.fence != 0) out.emplace(row.key, "fence " + std::to_string(row.fence));
      }
      options.from = page.next;
    } while (options.from != 0);
    return out;
  }
  Facts restored(const std::string& flags = "") {
    const std::string name = "copy" + std::to_string(++copies);
    ok("parley restore b --as " + name + " " + flags);
    return facts(name);
  }
  int keys_read(const std::string& flags = "", const std::string& warning = "") const {
    return json("backup b -k default " + flags, 0, warning).at("read").get<int>();
  }
  // The oldest file of part 0 no longer matches the manifest, although nothing has touched it.
  void let_rot() const {
    auto manifest = nlohmann::ordered_json::parse(ok("cat b/manifest.json"));
    auto& lines = manifest.at("keyspaces").at(0).at("parts").at(0).at("lines");
    lines = lines.get<int>() + 1;
    manifest.erase("checksum");
    std::ostringstream checksum;
    checksum << std::hex << std::setfill('0') << std::setw(16) << hash64(manifest.dump());
    manifest["checksum"] = checksum.str();
    std::ofstream(path("b/manifest.json")) << manifest.dump();
  }

  const std::unique_ptr<client::Client> db = client({0}, 60s);
  Random random{1};
  int copies = 0;
};

TEST_CASE("dense backup: reads and writes follow the change (15,000 keys a slot)", "[backup]") {
  DenseSite at;
  // The kernel adds what a child has read and written to the counts of its shell.
  const auto cost = [&at] {
    std::istringstream out(
        at.ok("parley backup b -k default -o json >answer; cut -d' ' -f2 /proc/$$/io"));
    std::int64_t read = 0, written = 0;
    REQUIRE(out >> read >> written);
    return std::pair(Json::parse(at.ok("cat answer")).at("read").get<int>(), read + written);
  };
  cost();
  const std::int64_t fixed = cost().second;
  for (const unsigned slot : {0U, 65535U}) at.add(slot, 0, 15'000);
  const auto [all, full] = cost();
  REQUIRE(all == 30'000);
  REQUIRE(full > 3'000'000);
  const auto [none, unchanged] = cost();
  CHECK(none == 0);
  CHECK(unchanged - fixed < full / 50);
  for (const unsigned number : {0U, 7'777U, 15'000U}) {
    for (const unsigned slot : {0U, 65535U}) at.add(slot, number, 1);
    const auto [keys, bytes] = cost();
    CHECK((keys > 0 && keys < 200));
    CHECK(bytes - fixed < full / 20);
  }
  CHECK(at.json("backup verify b").at("keys") == 30'002);
}

TEST_CASE("dense backup: each generation restores as it was (seeded changes)", "[backup]") {
  DenseSite at;
  const std::vector<std::uint64_t> slots{64512, 64513, 65535};
  for (const auto slot : slots) at.add(slot, 0, 500, 600);
  std::map<int, DenseSite::Facts> then;
  for (int generation = 1; generation <= 12; ++generation) {
    const auto slot = slots[at.random.below(3)], number = at.random.below(550);
    at.apply(slot, number, {"DEL"});
    at.apply(slot, number + at.random.below(2), {"FENCE", std::to_string(generation)});
    at.add(slots[at.random.below(3)], at.random.below(600), 1 + at.random.below(20), 600);
    at.add(64514 + at.random.below(3), number, 1);
    CHECK((at.keys_read("--keep 9") < 400) == (generation > 1));
    if (generation % 4 == 0) then[generation] = at.facts();
  }
  at.ok("ls b/*.patch.gz; parley backup verify b");
  for (const auto& [generation, facts] : then)
    CHECK((at.restored("--generation " + std::to_string(generation)) == facts));
  CHECK(at.keys_read() == 0);
  at.keys_read("--full --keep 1");
  CHECK(at.ok("ls b | cut -d. -f4 | sort | xargs") == "fences jsonl sums\n");
}

TEST_CASE("dense backup: steady writes cost only their intervals (also with a node down)",
          "[backup]") {
  DenseSite at(3);
  at.add(7, 0, 1500, 50);
  std::atomic<int> written = 0;
  std::jthread writer([&](const std::stop_token& stop) {
    while (!stop.stop_requested())
      at.db->apply(fake::key_in_slot(7, 2000), {{"SET", std::to_string(++written)}});
  });
  REQUIRE(eventually(60s, [&] { return written > 2; }));
  CHECK(at.keys_read() == 1501);
  // On a busy machine, a replica may still lack some of the first keys.
  CHECK(eventually(60s, [&] { return at.keys_read() < 100; }));
  REQUIRE(at.terminate(2) == 0);
  REQUIRE(at.wait_settled());
  at.apply(7, 700, {"DEL"});
  CHECK(at.keys_read() < 200);
  writer = {};
  CHECK(at.keys_read() < 100);
  CHECK((at.restored() == at.facts()));
}

TEST_CASE("dense backup: a damaged file is named and replaced, and revives no key", "[backup]") {
  DenseSite at;
  at.add(7, 0, 640);
  at.keys_read();
  at.apply(7, 100, {"DEL"});
  REQUIRE(at.keys_read("--keep 1") == 63);
  SECTION("the oldest file") {
    at.ok("printf rot | dd of=$(ls b/*.jsonl.gz) bs=1 seek=999 conv=notrunc");
    CHECK(at.keys_read("--keep 1", "so its keys are read again") == 639);
  }
  SECTION("a patch") {
    at.ok("rm b/*.patch.gz");
    CHECK(at.json("restore b --as rest --skip-damaged", 6, "patch.gz is missing").at("lost") ==
          639);
    CHECK(at.facts("rest").empty());
    CHECK(at.keys_read("--keep 1") == 639);
  }
  SECTION("rot that a check finds") {
    at.let_rot();
    REQUIRE(at.keys_read("--keep 1") == 0);
    CHECK(at.json("restore b --as rest --skip-damaged", 6).at("lost") == 576);
    CHECK(at.facts("rest").size() == 63);
    CHECK(at.keys_read("--keep 1") == 639);
  }
  SECTION("rot that a merge finds") {
    at.let_rot();
    at.add(7, 200, 400);
    CHECK(at.keys_read("--keep 1", "so its keys are read again") == 639);
  }
  SECTION("the sums") {
    at.ends("truncate -s 9 b/*.sums; parley backup verify b", 2, "holds no keys");
    at.ok("parley restore b --as whole --dry-run");
    at.add(7, 0, 1);
    CHECK(at.keys_read("--keep 1", "sums is cut short") == 639);
  }
  at.add(7, 0, 1);
  CHECK(at.keys_read() == 64);
  at.ok("parley backup verify b");
  CHECK((at.restored() == at.facts()));
}

TEST_CASE("dense backup: a loss in a patch holds a generation back (also if resumed)", "[backup]") {
  DenseSite at;
  at.add(7, 0, 640);
  at.keys_read();
  for (unsigned i = 0; i < 64; ++i) at.apply(7, i, {"DEL"});
  at.add(8, 0, 100);
  at.add(1024, 0, 1);
  // The note of the second part cannot be written.
  at.ends("mkdir -p b/parley-unfinished/default.1.json; parley backup b -k default", 9);
  at.ok("rmdir b/parley-unfinished/default.1.json");
  at.add(9, 0, 1);
  CHECK(at.keys_read("", "lost a tenth") == 2);
  CHECK(at.ok("parley backup verify b >&2; ls b/*.patch.gz | wc -l") == "1\n");
  CHECK((at.restored() == at.facts()));
}

}  // namespace
}  // namespace parley::process_test
