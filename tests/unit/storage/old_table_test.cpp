// The tables of formats 1 to 3, without a store above them.
#include "storage/old_table/old_table.h"

#include <fstream>
#include <map>
#include <sstream>
#include <thread>

#include "storage/old_table/migration_room.h"
#include "storage/old_table/row_removal.h"
#include "tests/fake/old_file.h"
#include "tests/unit/storage/store_case.h"

using namespace parley;
using namespace parley::storage_test;

namespace {

using OldRecords = std::map<RecordKey, Bytes>;

struct BareTable {
  void write(int format, const OldRecords& records) const {
    fake::OldFile file(path, format);
    file.summarize = [](ByteView value) { return Bytes(value.substr(0, 70)); };
    // Many keys share token 0, and their prefix.
    for (const auto& [key, value] : records) file.put(key, value, key.token == 0);
    file.finish();
  }
  std::shared_ptr<const OldRange> open(RangeNumber range = 0) const {
    return OldTable::open(path, "")->range(range);
  }
  Connection writer() const {
    Connection out(path, SQLITE_OPEN_READWRITE, "");
    out.exec("PRAGMA synchronous=OFF");
    return out;
  }
  static OldRecords read(const SourcePtr& cursor) {
    OldRecords out;
    while (const RunEntry* entry = cursor->next()) {
      if (!out.empty() && entry->key <= KeyView(out.rbegin()->first)) FAIL("out of order");
      out[entry->key.copy()] = cursor->value(Detail::Value).value_or("rotten");
    }
    return out;
  }
  // As a migration, in which each range is deleted before the next one is read.
  OldRecords drain() const {
    const auto table = OldTable::open(path, "");
    const Connection file = writer();
    OldRecords out;
    for (RangeNumber range = 0; range < kRanges; ++range) {
      out.merge(read(table->range(range)->cursor()));
      file.exec("BEGIN");
      RowDeletion deletion(range, table->sections());
      while (!deletion.is_done()) deletion.step(file, [] { return true; });
      file.exec("COMMIT");
    }
    return out;
  }
  Bytes bytes() const {
    std::ostringstream out;
    out << std::ifstream(path, std::ios::binary).rdbuf();
    return out.str();
  }
  void set_bytes(const Bytes& all) const { std::ofstream(path, std::ios::binary) << all; }

  const fake::TempDirectory directory;
  const std::string path = directory.path() + "/parley.db";
};

RecordKey draw_old_key(Random& random) {
  const std::vector<std::size_t> sizes{1, 255, 256, 257, 320, 321, 1000, 2400, 4096};
  Bytes key(sizes[random.below(sizes.size())], 'k');
  key.back() = static_cast<char>('j' + random.below(3));
  const auto keyspace = static_cast<KeyspaceNumber>(1 + random.below(2));
  return {keyspace, random.below(2) == 0 ? 0 : random.next() >> 6, key};
}

Bytes draw_old_value(Random& random) {
  const std::vector<std::size_t> sizes{1, 639, 1000, 1349, 2300, 2698, 8191, 20'000};
  const std::size_t size = sizes[random.below(sizes.size())];
  Bytes value(size + random.below(4), '\0');
  for (std::size_t i = 0; i < value.size(); i += 97) value[i] = static_cast<char>(random.next());
  if (random.below(4) == 0) value.front() = '\xff';
  return value;
}

// The tokens keep the bits of `mask`.
OldRecords spread_records(std::size_t count, Token mask = UINT64_MAX, std::uint64_t keyspaces = 1) {
  Random random(count ^ mask);
  OldRecords out;
  while (out.size() < count) {
    out[{static_cast<KeyspaceNumber>(random.below(keyspaces)), random.next() & mask,
         "key#" + std::to_string(out.size()) + "."}] = Bytes(300, 'v');
  }
  return out;
}

}  // namespace

TEST_CASE_METHOD(BareTable, "old table: it is a sorted map, and leaves no blob (any key, value)") {
  const int format = GENERATE(1, 3);
  Random random(1);
  OldRecords model;
  while (model.size() < 150) model[draw_old_key(random)] = draw_old_value(random);
  write(format, model);
  const auto range = open();
  for (const auto& [key, value] : model) {
    const RecordKey other = draw_old_key(random);
    REQUIRE((range->get(key).found.value == value));
    REQUIRE((range->get(other).outcome == RunLookup::Outcome::Present) == model.contains(other));
    if (other.keyspace != key.keyspace) continue;
    const auto& [after, last] = std::minmax(key, other);
    REQUIRE((read(range->cursor({after, last})) ==
             OldRecords(model.upper_bound(after), model.upper_bound(last))));
  }
  CHECK((drain() == model));
  CHECK(writer().number("SELECT count(*) FROM records") == 0);
  if (format == 3) CHECK(writer().number("SELECT count(*) FROM blobs") == 0);
}

TEST_CASE_METHOD(BareTable, "old table: each row is read once (any number, few tokens)") {
  const auto records = GENERATE(spread_records(0), spread_records(1), spread_records(32, 0),
                                spread_records(3000, 3), spread_records(2000, UINT64_MAX, 3));
  write(3, records);
  CHECK((drain() == records));
}

TEST_CASE_METHOD(BareTable, "old table: a record is damaged, not missing (rot in any part)") {
  const RecordKey key = record_key("key");
  write(3, {{key, Bytes(2300, 'v')}});
  writer().exec(GENERATE("UPDATE blobs SET bytes=x'00' WHERE id=1", "DELETE FROM blobs WHERE id=2",
                         "UPDATE records SET value=CAST(x'ff01'||substr(value, 3) AS BLOB)",
                         "UPDATE records SET digest=0, value=x''"));
  CHECK(open()->get(key).found.condition == Condition::Damaged);
}

TEST_CASE_METHOD(BareTable, "old table: the value stands in for a summary that has rotted") {
  write(3, {{record_key("key"), Bytes(1000, 'v')}});
  const bool rots = GENERATE(false, true);
  if (rots) writer().exec("UPDATE records SET value=substr(value, 1, length(value)-1)");
  CHECK(open()->get(record_key("key"), Detail::Summary).found.value.size() == (rots ? 1000 : 70));
}

TEST_CASE("old table: the bytes of a reference are those of the release") {
  CHECK(to_hex(fake::OldFile::encode({{1, 2}, {3, 4}, "summary"}, "key")) ==
        "ff010000000000000002000000030000000000000004000000889bae4dfee24e9f73756d6d617279");
}

TEST_CASE_METHOD(BareTable, "old table: tokens that have rotted hide no other row") {
  OldRecords sound = spread_records(700);
  write(3, sound);
  const std::size_t every = GENERATE(3U, 17U);  // so also in the inner pages
  Bytes file = bytes();
  std::size_t row = 0;
  std::erase_if(sound, [&](const auto& record) {
    if (++row % every != 0) return false;
    const Bytes& key = record.first.key;
    for (auto at = file.find(key); at != Bytes::npos; at = file.find(key, at + 1)) {
      file[at - sizeof(Token)] = static_cast<char>(row % 2 == 0 ? 0x7f : 0x80);
    }
    return true;
  });
  set_bytes(file);
  std::size_t hidden = 0;
  const Connection plain = writer();
  const auto table = OldTable::open(path, "");
  for (const auto& [key, value] : sound) {
    Statement search(plain, "SELECT 1 FROM records WHERE keyspace=0 AND token=? AND key=?");
    if (!search.with(stored_token(key.token), key.key).step()) ++hidden;
    REQUIRE(table->range(range_of(key.token))->get(key).found.value == value);
  }
  CHECK(hidden > 20);
  CHECK(std::ranges::includes(drain(), sound));
}

TEST_CASE_METHOD(BareTable, "old table: a cursor keeps no transaction open") {
  write(3, spread_records(100, 3));
  const Connection file = writer();
  file.exec("INSERT INTO journal VALUES(1, x'')");
  const SourcePtr cursor = open()->cursor();
  REQUIRE(cursor->next() != nullptr);
  CHECK(file.number("PRAGMA wal_checkpoint(TRUNCATE)") == 0);  // not busy
}

TEST_CASE_METHOD(BareTable, "old table: a corrupt page fails a cursor") {
  write(1, spread_records(1000, 3));
  const Bytes sound = bytes();
  for (std::size_t page = 10; page < sound.size() / kPageBytes; page += 10) {
    set_bytes(Bytes(sound).replace(page * kPageBytes, kPageBytes, kPageBytes, '\xff'));
    CAPTURE(page);
    CHECK_THROWS_AS(read(open()->cursor()), SqliteError);
  }
}

TEST_CASE_METHOD(BareTable, "old table: many threads read it (its blobs are packed meanwhile)") {
  OldRecords records = spread_records(300, 3);
  for (auto& [key, value] : records) value = key.key + Bytes(2000, 'v');
  write(3, records);
  const auto range = open();
  std::atomic<std::size_t> right{0};
  std::vector<std::jthread> threads(12);
  for (auto& thread : threads) {
    thread = std::jthread([&] {
      for (const auto& [key, value] : records) {
        if (range->get(key).found.value == value) ++right;
      }
    });
  }
  const Connection file = open_reading(path, "");
  file.exec("PRAGMA query_only=OFF; PRAGMA busy_timeout=10000");
  for (BlobPacking packing; !packing.is_done(); file.exec("COMMIT")) {
    file.exec("BEGIN IMMEDIATE");
    packing.step(file, {});
  }
  threads.clear();
  CHECK(right == 12 * records.size());
}

TEST_CASE("migration room: one range has to fit, and all by which the others will grow") {
  const DiskBudget disk{.reserve = 100, .free = 1000};
  CHECK(MigrationRoom{true, 200, 9000, 6000}.surplus(disk) == 750);
  CHECK(MigrationRoom{true, 200, 9000, 6000, 200, 100}.surplus(disk) == 750);
  CHECK(MigrationRoom{true, 200, 9000, 6000, 200, 150}.surplus(disk) == -50);
  CHECK(MigrationRoom{false, 200, 9000, 0}.surplus(disk) == -8300);
  CHECK(MigrationRoom{false, 200, 1000, 0, 200, 100}.surplus(disk) == 200);
  CHECK(MigrationRoom{false, 10, 20, 0}.surplus({.reserve = 100, .free = 90}) == 10);
}
