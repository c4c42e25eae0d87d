#include <filesystem>

#include "tests/disk_use.h"
#include "tests/unit/storage/store_case.h"

using namespace parley;
using namespace parley::storage_test;

namespace {

struct FilledStore : StoreCase {
  static constexpr int kRecords = 120;
  void write_all(std::size_t bytes) {
    for (int i = 0; i < kRecords; ++i) REQUIRE(update(nth(i), put(incompressible(bytes))).ok());
  }
  std::uintmax_t file_bytes() const { return bytes_under(store.directory()); }
  // All records are in one range.
  std::uint64_t ballast() { return metric("parley_store_ballast_bytes"); }
};

}  // namespace

TEST_CASE_METHOD(FilledStore, "maintenance: the files shrink, and then nothing is written (idle)") {
  write_all(100_KiB);
  world.run_for(30s);
  CHECK(file_bytes() - ballast() < 13_MiB);
  CHECK(ballast() < 9_MiB);
  write_all(10);
  if (GENERATE(false, true)) store.reopen();
  world.run_for(30s);
  CHECK(file_bytes() < 1_MiB);
  const auto log_index = std::filesystem::file_size(store.directory() + "/parley.db-shm");
  CHECK(store->bytes_on_disk() == file_bytes() - log_index);
  const auto commits = metric("parley_store_commits_total");
  world.run_for(60s);
  CHECK(metric("parley_store_commits_total") == commits);
  store.reopen();
  CHECK(list_records({}, 1000, std::size_t{10} * kRecords)->size() == kRecords);
}

TEST_CASE_METHOD(FilledStore, "maintenance: a long journal is given back in one commit") {
  const auto database_bytes = [this] {
    return std::filesystem::file_size(store.directory() + "/parley.db");
  };
  write_all(256_KiB);
  for (int seconds = 0; metric("parley_store_journal_bytes") > 0; ++seconds) {
    REQUIRE(seconds < 60);
    world.run_for(1s);
  }
  REQUIRE(database_bytes() > 20_MiB);
  const auto commits = metric("parley_store_commits_total");
  world.run_for(30s);
  CHECK(database_bytes() < 256_KiB);
  CHECK(metric("parley_store_commits_total") <= commits + 2);  // the second finds nothing left
  REQUIRE(update(nth(kRecords), put("later")).ok());
  store.reopen();
  CHECK(get(nth(0))->value.size() == 256_KiB);
  CHECK(get(nth(kRecords))->value == "later");
}

TEST_CASE_METHOD(FilledStore, "maintenance: the files shrink while other writes go on") {
  write_all(512_KiB);
  world.run_for(30s);
  REQUIRE(file_bytes() > 60_MiB);
  write_all(10);
  for (char fill = 'a'; fill < 'z'; ++fill) {
    REQUIRE(update(record_key("busy"), put(Bytes(100_KiB, fill))).ok());
    world.run_for(1s);
  }
  CHECK(file_bytes() < 45_MiB);
}

TEST_CASE_METHOD(FilledStore, "maintenance: delivered hints give their room back") {
  for (int i = 0; i < kRecords; ++i) {
    REQUIRE(update_hint({node_id(1), nth(i)}, false, {1}, put(incompressible(100_KiB))).ok());
  }
  world.run_for(30s);
  store.reopen();
  CHECK(store->hint_totals().at(node_id(1)).bytes == kRecords * 100_KiB);
  CHECK(*drop_hints(node_id(1)) == kRecords);
  world.run_for(30s);
  CHECK(file_bytes() < 1_MiB);
}

TEST_CASE_METHOD(FilledStore, "maintenance: an idle store keeps less garbage than a busy one") {
  write_all(50_KiB);
  world.run_for(30s);
  for (int i = 0; i < kRecords / 3; ++i) REQUIRE(update(nth(i), put(incompressible(49_KiB))).ok());
  world.run_for(30s);
  CHECK(metric("parley_store_compactions_total") == 1);
  CHECK(file_bytes() - ballast() < 7_MiB);
}

TEST_CASE_METHOD(FilledStore, "maintenance: a trickle of writes makes no runs") {
  write_all(50_KiB);
  world.run_for(30s);
  const auto flushes = metric("parley_store_flushes_total");
  for (int i = 0; i < 20; ++i, world.run_for(12s)) REQUIRE(update(nth(200 + i), put("v")).ok());
  CHECK(metric("parley_store_flushes_total") == flushes);
}
