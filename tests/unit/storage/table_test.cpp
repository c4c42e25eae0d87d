// The rows and blobs of records, without a store above them.
#include <map>

#include "storage/table/table_writer.h"
#include "tests/unit/storage/store_case.h"

using namespace parley;
using namespace parley::storage_test;

namespace {

struct BareTable {
  static Bytes first_bytes(ByteView value) { return Bytes(value.substr(0, 70)); }
  void write(const RecordKey& key, const Bytes& value) {
    table.put(key, record_digest(key.key, value), value);
  }

  const fake::TempDirectory directory;
  const Connection file{
      std::move(*open_writing(directory.path() + "/parley.db", "", Synchronous::Normal))};
  TableWriter table{file, first_bytes};
  TableCursor cursor{file, TableCursor::Columns::All};
};

// Many of them share their token and their prefix.
RecordKey draw_key(Random& random) {
  const std::vector<std::size_t> sizes{1, 255, 256, 257, 320, 321, 1000, 2400, 4096};
  Bytes key(sizes[random.below(sizes.size())], 'k');
  key.back() = static_cast<char>('j' + random.below(3));
  return {static_cast<KeyspaceNumber>(1 + random.below(2)), random.below(3), key};
}

Bytes draw_value(Random& random) {
  const std::vector<std::size_t> sizes{1, 639, 1000, 1349, 2300, 2698, 8191, 20'000};
  Bytes value(sizes[random.below(sizes.size())] + random.below(4), '\0');
  for (std::size_t i = 0; i < value.size(); i += 97) value[i] = static_cast<char>(random.next());
  if (random.below(4) == 0) value.front() = '\xff';
  return value;
}

}  // namespace

TEST_CASE_METHOD(BareTable, "table: it is a sorted map, and loses no blob (any key and value)") {
  const std::size_t max_records = GENERATE(4U, 12U, 100U);
  Random random(max_records);
  TableCursor keys(file, TableCursor::Columns::Keys);
  std::map<RecordKey, Bytes> model;
  file.exec("BEGIN");
  for (int step = 0; step < 3000; ++step) {
    const RecordKey key = draw_key(random), other = draw_key(random);
    write(key, model[key] = draw_value(random));
    if (const auto one = model.lower_bound(other);
        one != model.end() && model.size() > max_records) {
      table.erase(one->first);
      model.erase(one);
    }
    REQUIRE(table.get(other).found.value == (model.contains(other) ? model[other] : ""));
    auto next = model.upper_bound(other);
    REQUIRE(keys.seek_after(other) == (next != model.end()));
    if (next != model.end()) REQUIRE((keys.key() == KeyView(next->first)));
    keys.close();
    bool same = true;
    for (bool more = cursor.seek_after(other); more && same; more = cursor.next()) {
      same = next != model.end() && cursor.load().found.value == (next++)->second;
    }
    REQUIRE((same && next == model.end()));
  }
  for (const auto& [key, value] : model) table.erase(key);
  CHECK(file.number("SELECT count(*) FROM records") == 0);
  CHECK(file.number("SELECT count(*) FROM blobs") == 0);
}

TEST_CASE_METHOD(BareTable, "table: it takes at most twice its data (any size from 200 bytes)") {
  constexpr std::size_t kRecords = 300, kVersionBytes = 70;
  const std::size_t key_bytes = GENERATE(16U, 320U, 1000U, 2300U, 4096U);
  Random random(1);
  for (std::size_t bytes = 200; bytes < 10'000; bytes += bytes / 24) {
    const auto before = file.number("PRAGMA page_count");
    file.exec("BEGIN");
    for (std::size_t i = 0; i < kRecords; ++i) {
      write(record_key(Bytes(key_bytes, 'k'), random.next()), Bytes(bytes + kVersionBytes, 'v'));
    }
    CAPTURE(key_bytes, bytes);
    CHECK(loaded_number(file.number("PRAGMA page_count") - before) * kPageBytes <=
          2 * kRecords * (key_bytes + bytes));
    file.exec("ROLLBACK");
  }
}

TEST_CASE_METHOD(BareTable,
                 "table: a record is damaged, not missing (rot in a blob or reference)") {
  const RecordKey key = record_key("key");
  write(key, Bytes(2300, 'v'));
  file.exec(GENERATE("UPDATE blobs SET bytes=x'00' WHERE id=1", "DELETE FROM blobs WHERE id=2",
                     "UPDATE records SET value=CAST(x'ff01'||substr(value, 3) AS BLOB)"));
  CHECK(table.get(key).found.condition == Condition::Damaged);
  write(key, Bytes(2300, 'w'));
  CHECK(table.get(key).found.value == Bytes(2300, 'w'));
}

TEST_CASE_METHOD(BareTable, "table: the value stands in for a summary that has rotted") {
  write(record_key("key"), Bytes(1000, 'v'));
  const bool rots = GENERATE(false, true);
  if (rots) file.exec("UPDATE records SET value=substr(value, 1, length(value)-1)");
  REQUIRE(cursor.seek_after(record_key("")));
  CHECK(cursor.load(Detail::Summary).found.value.size() == (rots ? 1000 : 70));
}

TEST_CASE_METHOD(BareTable, "table: rows that shrink free their pages (an older format, deletes)") {
  const std::size_t bytes = GENERATE(800U, 60U);
  file.exec(
      "BEGIN; WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i+1 FROM n WHERE i<1000) "
      "INSERT INTO records SELECT 1, i, x'6b', 1, zeroblob(800) FROM n");
  const auto used = [this] {
    return file.number("PRAGMA page_count") - file.number("PRAGMA freelist_count");
  };
  const auto before = used();
  for (int i = 1; i <= 1000; ++i) write(record_key("k", loaded_token(i)), Bytes(bytes, 'v'));
  CHECK(used() < (bytes == 800 ? before * 4 / 3 : before / 4));
}

TEST_CASE("table: the bytes of a reference stay as they are") {
  CHECK(to_hex(Reference{{1, 2}, {3, 4}, "summary"}.encode("key")) ==
        "ff010000000000000002000000030000000000000004000000889bae4dfee24e9f73756d6d617279");
}
