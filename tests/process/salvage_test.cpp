// Real nodes with bad pages, and the verbs that take the directory of a stopped node.
#include <filesystem>
#include <fstream>
#include <map>
#include <sstream>

#include "tests/process/harness.h"
#include "tests/process/metrics.h"
#include "tests/process/run_damage.h"

using namespace parley;
using namespace parley::process_test;
namespace fs = std::filesystem;

namespace {

constexpr std::size_t kPage = 4096, kKeys = 600, kNamedPage = 2;  // counted from 0
using Rows = std::map<std::string, std::string>;

Rows rows_of(const std::string& text) {
  Rows out;
  std::istringstream in(text);
  for (std::string line; std::getline(in, line);) {
    const Json row = Json::parse(line);
    out[row.at("key")] += row.at("value").get<std::string>();
  }
  return out;
}

// With all its records in runs.
struct Filled : LocalCluster {
  explicit Filled(std::size_t nodes, std::size_t keys = kKeys)
      : LocalCluster({.nodes = nodes, .flags = {"--set", "storage.memory_bytes=0"}}) {
    REQUIRE(start());
    std::string text;
    for (std::size_t i = 0; i < keys; ++i) {
      const Json row = {{"key", "<" + std::to_string(i) + ">"},
                        {"value", std::string(i == 0 ? 50'000 : 100, i == 0 ? 'L' : 'v')}};
      text += row.dump() + "\n";
    }
    rows = rows_of(text);
    REQUIRE(cli(0, {"import", "-", "-c", "all"}, text).exit_code == 0);
    for (std::size_t i = 0; i < nodes; ++i) {
      REQUIRE(terminate(i) == 0);
      REQUIRE(cli(i, {"compact", "--data-dir", data_dir(i)}).exit_code == 0);
    }
  }

  std::string file(std::size_t i) const { return data_dir(i) + "/parley.db"; }
  void zero(std::size_t i, std::size_t page) const {
    std::fstream out(file(i), std::ios::in | std::ios::out | std::ios::binary);
    out.seekp(static_cast<std::streamoff>(page * kPage)) << std::string(kPage, '\0');
  }
  // Of a run that has none of the keys that were hit before. A start notices that.
  std::string zero_last_page(std::size_t i) {
    for (const std::string& run : run_files(data_dir(i))) {
      const std::string bytes = local::read_file(run);
      const auto has = [&bytes](const std::string& key) { return bytes.find(key) != bytes.npos; };
      if (bytes.size() > 2 * kPage || std::ranges::any_of(hit, has)) continue;
      for (const auto& [key, value] : rows) {
        if (has(key)) hit.insert(key);
      }
      std::ofstream(run, std::ios::binary) << bytes.substr(0, kPage) << std::string(kPage, '\0');
      return run;
    }
    FAIL("there is no such run");
    return {};
  }
  void launch_all() {
    for (std::size_t i = 0; i < size(); ++i) launch(i);
    for (std::size_t i = 0; i < size(); ++i) {
      const bool is_ready = wait_ready(i);
      INFO(log(i));
      REQUIRE(is_ready);
    }
  }
  bool logs(std::size_t i, const char* event) const {
    return eventually(20s, [&] { return log(i).find(event) != std::string::npos; });
  }
  bool serves_all() {
    return eventually(20s, [&] {
      return rows_of(cli(0, {"export", "-", "-c", "all"}).out) == rows;
    });
  }
  RunResult offline(std::size_t i) { return cli(i, {"export", "-", "--data-dir", data_dir(i)}); }
  Rows files(std::size_t i) const {
    Rows out;
    for (const auto& entry : fs::recursive_directory_iterator(data_dir(i))) {
      if (entry.is_directory()) continue;
      out[entry.path()] = std::to_string(entry.last_write_time().time_since_epoch().count()) +
                          local::read_file(entry.path());
    }
    return out;
  }

  Rows rows;
  std::set<std::string> hit;
};

}  // namespace

TEST_CASE("salvage: nodes give each other what they can read (all damaged at once)") {
  Filled cluster(3);
  const bool forget_themselves = GENERATE(false, true);
  for (std::size_t i = 0; i < 3; ++i) {
    cluster.zero_last_page(i);
    for (std::size_t page = 0; forget_themselves && page <= kNamedPage; ++page)
      cluster.zero(i, page);
  }
  cluster.launch_all();
  for (std::size_t i = 0; i < 3; ++i) {
    CHECK(http_get(cluster.address(i), 7402, "/metrics").status == 200);
    REQUIRE(cluster.terminate(i) == 0);
    CHECK(fs::exists(cluster.file(i) + ".damaged-1") == forget_themselves);
    CHECK(run_files(cluster.data_dir(i) + "/damaged").size() == 1);
    CHECK((rows_of(cluster.offline(i).out) == cluster.rows));
  }
}

TEST_CASE("salvage: a node counts in no quorum until it is refilled (also after a restart)") {
  Filled cluster(3);
  cluster.zero_last_page(0);
  cluster.launch(0);
  REQUIRE(cluster.logs(0, "node.rebuilding"));
  cluster.kill9(0);
  cluster.launch(0);
  cluster.launch(1);
  REQUIRE(cluster.wait_ready(1));
  REQUIRE(eventually(20s, [&] {
    return http_get(cluster.address(0), 7402, "/readyz").body.find("1 of 2") != std::string::npos;
  }));
  CHECK(cluster.cli(1, {"get", *cluster.hit.begin(), "-c", "quorum"}).exit_code == 4);
  cluster.launch(2);
  CHECK(cluster.serves_all());
}

TEST_CASE("salvage: a node that meets a bad page while it serves needs no operator") {
  const bool by_scrub = GENERATE(false, true);
  Filled cluster(2, 10);
  rot_in_run(cluster.data_dir(1), "<0>");
  if (by_scrub) cluster.add_flags(1, {"--set", "storage.scrub_interval=1s"});
  cluster.launch_all();
  if (!by_scrub) cluster.cli(1, {"get", "<0>", "-c", "all"});
  CHECK(cluster.logs(1, "daemon.begins_again"));
  CHECK(cluster.logs(1, "node.rebuilt"));
  CHECK(cluster.serves_all());
}

TEST_CASE("salvage: one process outlasts bad blocks in many ranges") {
  Filled cluster(1, 5);
  std::set<std::string> runs;
  for (const auto& [key, value] : cluster.rows) runs.insert(rot_in_run(cluster.data_dir(0), key));
  REQUIRE(runs.size() > 3);
  cluster.launch_all();
  for (const auto& row : cluster.rows) {
    CHECK(eventually(20s, [&] {
      return cluster.cli(0, {"get", row.first, "--timeout", "1s"}).exit_code == 1;
    }));
  }
  CHECK(run_files(cluster.data_dir(0) + "/damaged").size() == runs.size());
  CHECK(cluster.terminate(0) == 0);
}

TEST_CASE("salvage: a node that has lost parley.db keeps its runs") {
  Filled cluster(1);
  const auto runs = run_files(cluster.data_dir(0));
  REQUIRE(fs::remove(cluster.file(0)));
  const RunResult exported = cluster.offline(0);
  CHECK(exported.exit_code == 1);
  CHECK((rows_of(exported.out) == cluster.rows));
  cluster.launch_all();
  CHECK(cluster.serves_all());
  CHECK(run_files(cluster.data_dir(0)) == runs);
}

TEST_CASE("salvage: a write meets a bad page (the list of free pages)") {
  Filled cluster(1);
  // The header says that there are free pages, and that their list begins beyond the file.
  std::fstream(cluster.file(0), std::ios::in | std::ios::out | std::ios::binary).seekp(32)
      << std::string("\0\1\0\0\0\0\0\1", 8);
  cluster.launch_all();
  const std::string& value = cluster.rows["large"] = std::string(900'000, 'x');
  CHECK(eventually(20s, [&] {
    return cluster.cli(0, {"put", "large", "-"}, value).exit_code == 0;
  }));
  CHECK(cluster.logs(0, "store.failed"));
  CHECK(cluster.logs(0, "store.salvaged"));
  CHECK(cluster.serves_all());
}

TEST_CASE("salvage: a node whose identity is lost for good keeps its records") {
  Filled cluster(GENERATE(1U, 3U));
  const std::size_t last = cluster.size() - 1;
  cluster.zero(last, kNamedPage);
  REQUIRE(fs::remove(cluster.file(last) + ".named"));
  cluster.launch_all();
  CHECK(cluster.serves_all());
  CHECK(cli_json(cluster, 0, {"status"}).json.at("nodes").size() == cluster.size());
}

TEST_CASE("salvage: a lone node waits for room, and then serves what an export finds") {
  Filled cluster(1);
  const std::string run = cluster.zero_last_page(0);
  const RunResult exported = cluster.offline(0);
  CHECK(exported.exit_code == 1);
  cluster.rows = rows_of(exported.out);
  CHECK(cluster.rows.size() < kKeys);
  CHECK(cluster.rows.size() >= kKeys - cluster.hit.size());
  const std::string before = local::read_file(run);
  const auto runs = run_files(cluster.data_dir(0));
  const RunResult refused =
      local::run({local::program_folder() + "/parleyd", "--listen", cluster.address(0),
                  "--data-dir", cluster.data_dir(0), "--set", "storage.min_free_bytes=1024GiB"});
  CHECK(refused.exit_code == 1);
  CHECK(refused.err.find(" bytes of free disk") != std::string::npos);
  CHECK((local::read_file(run) == before));
  CHECK(run_files(cluster.data_dir(0)) == runs);
  cluster.launch_all();
  CHECK(cluster.serves_all());
}

TEST_CASE("salvage: a start notices a bad page in the log that a crash has left") {
  Filled cluster(1);
  cluster.launch_all();
  REQUIRE(cluster.cli(0, {"put", "<1>", cluster.rows["<1>"] = "new"}).exit_code == 0);
  cluster.kill9(0);
  std::fstream(cluster.file(0) + "-wal", std::ios::in | std::ios::out) << std::string(kPage, '\0');
  cluster.launch_all();
  CHECK(cluster.logs(0, "store.salvaged"));
  CHECK(cluster.serves_all());
}

TEST_CASE("export: reads a directory without changing it (a log left by a crash)") {
  Filled cluster(2);
  cluster.launch_all();
  REQUIRE(cluster.wait_settled());
  CHECK(cluster.log(0).find("node.rebuilding") == std::string::npos);  // after `compact`
  REQUIRE(cluster.cli(0, {"put", "<1>", cluster.rows["<1>"] = "new", "-c", "all"}).exit_code == 0);
  REQUIRE(cluster.cli(0, {"del", "<2>", "-c", "all"}).exit_code == 0);
  cluster.rows.erase("<2>");
  const std::string directory = cluster.data_dir(0);
  CHECK(cluster.offline(0).err.find("in use") != std::string::npos);
  CHECK(cluster.cli(0, {"compact", "--data-dir", directory}).exit_code == 2);
  cluster.kill9(0);
  REQUIRE(fs::file_size(cluster.file(0) + "-wal") > 0);
  const Rows before = cluster.files(0);
  const RunResult exported = cluster.offline(0);
  CHECK(exported.exit_code == 0);
  CHECK((rows_of(exported.out) == cluster.rows));
  CHECK(rows_of(cluster.cli(0, {"export", "-", "--data-dir", directory, "--match", "<1?>"}).out)
            .size() == 10);
  CHECK(cluster.cli(0, {"export", cluster.file(0), "--data-dir", directory}).exit_code == 2);
  CHECK(cluster.cli(0, {"export", *run_files(directory).begin(), "--data-dir", directory})
            .exit_code == 2);
  CHECK(cluster.cli(1, {"export", "-", "--data-dir", ""}).exit_code == 2);
  CHECK(cluster.cli(0, {"compact", "--data-dir", directory + "/none"}).exit_code == 2);
  CHECK((cluster.files(0) == before));
}

TEST_CASE("export: a directory gives the writes that are only in its hints") {
  LocalCluster cluster({.nodes = 4});
  REQUIRE(cluster.start());
  const std::string key = keys_owned_by(cluster, 0, {1, 2, 3}, 1, "k").front();
  for (std::size_t i = 1; i < 4; ++i) REQUIRE(cluster.terminate(i) == 0);
  REQUIRE(cluster.wait_settled());
  REQUIRE(cluster.cli(0, {"put", key, "v", "-c", "any", "--blind"}).exit_code == 0);
  cluster.kill9(0);
  const RunResult exported = cluster.cli(0, {"export", "-", "--data-dir", cluster.data_dir(0)});
  CHECK(rows_of(exported.out) == Rows{{key, "v"}});
}

TEST_CASE("export: a directory gives one keyspace (also after a truncation)") {
  LocalCluster cluster({.nodes = 1});
  REQUIRE(cluster.start());
  REQUIRE(cluster.cli(0, {"put", "k", "old"}).exit_code == 0);
  REQUIRE(cluster.cli(0, {"keyspace", "truncate", "default"}).exit_code == 0);
  REQUIRE(cluster.cli(0, {"keyspace", "create", "carts"}).exit_code == 0);
  for (const char* name : {"default", "carts"})
    REQUIRE(cluster.cli(0, {"put", "k", name, "-k", name}).exit_code == 0);
  cluster.kill9(0);
  const auto exported = [&](const std::string& name) {
    return cluster.cli(0, {"export", "-", "-k", name, "--data-dir", cluster.data_dir(0)});
  };
  for (const char* name : {"default", "carts"})
    CHECK(rows_of(exported(name).out) == Rows{{"k", name}});
  CHECK(rows_of(exported("#1").out) == Rows{{"k", "old"}});
  const RunResult unknown = exported("cart");
  CHECK(unknown.exit_code == 2);
  CHECK(unknown.err.find("'#1' (default in the trash)") != std::string::npos);
}
