#include "storage/table/sqlite_table_walk.h"

#include <algorithm>
#include <fstream>
#include <iterator>

#include "base/random.h"
#include "storage/sqlite/sqlite_schema.h"
#include "storage/table/table_writer.h"
#include "tests/unit/storage/store_case.h"

using namespace parley;
using namespace parley::storage_test;

namespace {

struct Table {
  // The digest of each is its number, from 1 on.
  void write(const std::vector<RecordKey>& keys) const {
    const auto connection = open_writing(path, "", Synchronous::Normal);
    REQUIRE(connection.ok());
    TableWriter rows(*connection, nullptr);
    connection->exec("BEGIN");
    for (std::size_t i = 0; i < keys.size(); ++i) rows.put(keys[i], i + 1, Bytes(100, 'v'));
    connection->exec("COMMIT");
    connection->exec("PRAGMA wal_checkpoint(TRUNCATE)");
  }
  // By their digests.
  std::multimap<std::uint64_t, RecordKey> walk(std::size_t rows = 2048) const {
    const Connection connection = open_reading(path, "");
    TableWalk walk(connection, std::nullopt, {rows, [] { return Instant{}; }});
    std::multimap<std::uint64_t, RecordKey> seen;
    for (SurveyPage page; !page.is_last;) {
      page = walk.next_page();
      page.for_each([&](const KeyView& key, auto digest) { seen.emplace(digest, key.copy()); });
    }
    return seen;
  }
  Bytes file() const {
    std::ifstream in(path, std::ios::binary);
    return {std::istreambuf_iterator<char>(in), {}};
  }
  void set_file(const Bytes& bytes) const { std::ofstream(path, std::ios::binary) << bytes; }

  const fake::TempDirectory directory;
  const std::string path = directory.path() + "/parley.db";
};

// The tokens keep the bits of `mask`.
std::vector<RecordKey> drawn_keys(std::size_t count, Token mask = UINT64_MAX,
                                  std::uint64_t keyspaces = 1, std::size_t padding = 0) {
  Random random(count ^ mask);
  std::vector<RecordKey> out;
  out.reserve(count);
  while (out.size() < count) {
    out.push_back({static_cast<KeyspaceNumber>(random.below(keyspaces)), random.next() & mask,
                   "key#" + std::to_string(out.size()) + Bytes(padding + 1, '.')});
  }
  return out;
}

}  // namespace

TEST_CASE_METHOD(Table, "table walk: each row is seen once (pages of any size)") {
  const auto keys =
      GENERATE(drawn_keys(0), drawn_keys(1), drawn_keys(2048), drawn_keys(30'000),
               drawn_keys(10'000, 3),  // few tokens
               drawn_keys(10'000, UINT64_MAX, 3), drawn_keys(500, UINT64_MAX, 1, 4000));
  write(keys);
  std::multimap<std::uint64_t, RecordKey> written;
  for (const RecordKey& key : keys) written.emplace(written.size() + 1, key);
  CAPTURE(keys.size());
  for (const std::size_t rows : {2U, 7U, 2048U}) CHECK((walk(rows) == written));
}

TEST_CASE_METHOD(Table,
                 "table walk: a page ends in time, and so does its transaction (slow disk)") {
  write(drawn_keys(1000));
  const Connection connection = open_reading(path, "");
  Instant now;
  TableWalk walk(connection, std::nullopt, {2048, [&now] { return now += 3ms; }});
  const SurveyPage page = walk.next_page();
  CHECK(page.size() == 32);
  CHECK_FALSE(page.keeps_snapshot);
  CHECK(sqlite3_txn_state(connection.get(), nullptr) == SQLITE_TXN_NONE);
}

TEST_CASE_METHOD(Table, "table walk: tokens that have rotted hide no row") {
  const auto keys = drawn_keys(20'000);
  write(keys);
  const auto sound = walk();
  Bytes bytes = file();
  // Every third one, so also in the inner pages. A token stands before its key.
  int row = 0;
  for (auto at = bytes.find("key#"); at != Bytes::npos; at = bytes.find("key#", at + 1)) {
    if (++row % 3 == 0) bytes[at - sizeof(Token)] = static_cast<char>(row % 2 == 0 ? 0x7f : 0x80);
  }
  set_file(bytes);
  const auto seen = walk(GENERATE(7U, 2048U));
  CHECK((seen != sound));
  const auto same_digest = [](const auto& one, const auto& other) {
    return one.first == other.first;
  };
  CHECK(std::ranges::equal(seen, sound, same_digest));
}

TEST_CASE_METHOD(Table, "table walk: one rotten token does not make the rest one transaction") {
  write(drawn_keys(20'000));
  Bytes bytes = file();
  const RecordKey early = std::ranges::min(drawn_keys(20'000));
  bytes[bytes.find(early.key) - sizeof(Token)] = 0x7f;
  set_file(bytes);
  const Connection connection = open_reading(path, "");
  TableWalk walk(connection, std::nullopt, {100, [] { return Instant{}; }});
  std::size_t rows = 0, kept = 0;
  for (SurveyPage page; !page.is_last; rows += page.size()) {
    page = walk.next_page();
    if (page.keeps_snapshot) ++kept;
  }
  CHECK(rows == 20'000);
  CHECK(kept == 1);
}

TEST_CASE_METHOD(Table, "table walk: a corrupt page fails it") {
  write(drawn_keys(20'000));
  const Bytes sound = file();
  for (std::size_t page = 20; page < sound.size() / kPageBytes; page += 50) {
    set_file(Bytes(sound).replace(page * kPageBytes, kPageBytes, kPageBytes, '\xff'));
    CAPTURE(page);
    CHECK_THROWS_AS(walk(), SqliteError);
  }
}

TEST_CASE_METHOD(Table, "table walk: a store learns the same while it serves as during its start") {
  const auto keys = drawn_keys(40'000);
  write(keys);
  fake::World world;
  std::vector<std::map<Slot, std::uint64_t>> sums;
  for (const SqliteSettings& settings : {fake::inline_settings(), threaded_settings()}) {
    MetricRegistry metrics;
    StoreOptions options;
    REQUIRE(options.memory_bytes.set(4_MiB).ok());
    REQUIRE(options.survey_wait.set(settings.threads == StoreThreads::Real ? 0s : 2s).ok());
    const auto store = open_sqlite_store_with(settings, directory.path(), options,
                                              world.node("127.0.0.1").loop(), {}, metrics, nullptr);
    REQUIRE(store.ok());
    bool is_over = false;
    (*store)->when_surveyed([&] { is_over = true; });
    CHECK(is_over == (settings.threads == StoreThreads::Inline));
    REQUIRE(world.run_real_until([&] { return is_over; }, 60s));
    auto& own = sums.emplace_back();
    for (const auto& one : (*store)->take_slot_digests(0)) own[one.slot] = one.sum;
    // Keys with one tag share their place among the digests.
    std::size_t known = 0;
    for (std::size_t i = 0; i < keys.size(); ++i) {
      if ((*store)->known_digest(keys[i]) == i + 1) ++known;
    }
    CHECK(known > keys.size() * 99 / 100);
  }
  CHECK(sums[0].size() > keys.size() / 2);
  CHECK((sums[0] == sums[1]));
}
