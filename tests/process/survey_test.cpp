// A node that serves before it has read the keys of its old table, with real threads and disks.
#include <filesystem>

#include "tests/fake/old_file.h"
#include "tests/process/harness.h"
#include "tests/process/metrics.h"
#include "tests/unit/storage/store_case.h"

using namespace parley;
using namespace parley::process_test;

namespace {

// The directory keeps its node's state and the records of `default`.
void rewrite_in_format_3(const std::string& directory) {
  namespace fs = std::filesystem;
  storage_test::StoreCase source;
  source.store.close();
  fs::remove_all(source.store.directory());
  fs::copy(directory, source.store.directory(), fs::copy_options::recursive);
  source.store.open();
  fs::remove_all(directory);
  fs::create_directory(directory);

  fake::OldFile file(directory + "/parley.db", 3);
  for (auto page = source.list_records(); !page->empty();
       page = source.list_records(page->back().key)) {
    for (const auto& record : *page) file.put(record.key, record.found.value);
  }
  file.put_commit(source.store->commits(), {});
  const auto named = storage::open_reading(source.store.directory() + "/parley.db", "");
  for (storage::Statement row(named, "SELECT name, value FROM named"); row.step();) {
    if (row.blob(0) != "changes") file.put_named(row.blob(0), row.blob(1));
  }
  file.finish();
}

}  // namespace

TEST_CASE("survey: an upgraded node answers at once, is repaired, and migrates its table",
          "[survey]") {
  constexpr int kKeys = 6000;  // more than the start reads in any case
  LocalCluster cluster({.nodes = 3, .flags = {"--set", "storage.survey_wait=0s"}});
  REQUIRE(cluster.start());
  std::string lines;
  for (int i = 0; i < kKeys; ++i) {
    lines += Json{{"key", "k" + std::to_string(i)}, {"value", "old"}}.dump() + "\n";
  }
  REQUIRE(cluster.cli(0, {"import", "-", "-c", "all"}, lines).exit_code == 0);

  cluster.kill9(2);
  REQUIRE(cluster.wait_settled());
  REQUIRE(cluster.cli(0, {"put", "k7", "new"}).exit_code == 0);
  for (const std::size_t i : {0U, 1U})
    REQUIRE(cluster.cli(i, {"hints", "drop", "-y"}).exit_code == 0);
  rewrite_in_format_3(cluster.data_dir(2));
  cluster.launch(2);
  REQUIRE(cluster.wait_ready(2));
  CHECK(cluster.log(2).find("store.survey_goes_on") != std::string::npos);
  const auto client = cluster.client({2}, 10s, false);
  client::ReadOptions one;
  one.level = "one";
  for (int i = 0; i < kKeys; i += 100) CHECK(client->get("k" + std::to_string(i), one).found);

  REQUIRE(
      eventually(30s, [&] { return metric_of_all(cluster, "parley_store_surveyed_ratio") == 3; }));
  CHECK(eventually(30s, [&] { return replicas_equal(*client, "k7"); }));
  CHECK(cluster.log(2).find("store.surveyed") != std::string::npos);

  cluster.kill9(2);  // as a rule, amid the migration
  cluster.launch(2);
  REQUIRE(cluster.wait_ready(2));
  REQUIRE(eventually(60s, [&] { return metric_of_all(cluster, "parley_store_migrating") == 0; }));
  REQUIRE(cluster.terminate(2) == 0);
  CHECK(cluster.log(2).find("rebuilding") == std::string::npos);
  const auto exported = cluster.cli(0, {"export", "-", "--data-dir", cluster.data_dir(2)});
  CHECK(std::ranges::count(exported.out, '\n') == kKeys);
}
