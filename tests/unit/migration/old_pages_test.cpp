// The tables and the journal of formats 1 to 3, without a migration above them.
#include <fstream>
#include <map>
#include <sstream>

#include "base/partitioner.h"
#include "base/random.h"
#include "migration/database/old_file_reader.h"
#include "migration/database/old_journal.h"
#include "storage/salvage/data_files.h"
#include "tests/catch.h"
#include "tests/fake/old_file.h"
#include "tests/fake/temp_store.h"

namespace parley::migration {
namespace {

using namespace parley::storage;
using OldRecords = std::map<RecordKey, Bytes>;

RecordKey old_key(const Bytes& key, KeyspaceNumber keyspace = kDefaultKeyspace) {
  return {keyspace, kWholeKeys.token_of(key), key};
}

struct BareTable {
  void write(int format, const OldRecords& records) const {
    fake::OldFile file(path, format);
    file.summarize = [](ByteView value) { return Bytes(value.substr(0, 70)); };
    for (const auto& [key, value] : records) file.put(key, value, key.token % 4 == 0);
    file.finish();
  }
  void edit(const std::string& sql) const {
    Connection(path, SQLITE_OPEN_READWRITE, "").exec("PRAGMA synchronous=OFF;" + sql);
  }
  // It leaves out the rows whose keys have rotted.
  OldRecords read() {
    const DataFiles files({}, directory.path());
    PageFile pages(files, {});
    OldFileReader file(files, pages);
    OldRecords out;
    for (RangeNumber range = 0; range < kRanges; ++range) {
      const SourcePtr cursor = file.base(range, true, true);
      for (RecordKey last{0, 0, {}}; const RunEntry* entry = cursor->next();) {
        if (entry->key <= KeyView(last) || range_of(entry->key.token) != range)
          FAIL("out of order");
        last = entry->key.copy();
        if (!last.key.empty()) out[last] = cursor->value(Detail::Value).value_or("rotten");
      }
    }
    is_sound = file.is_sound();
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
  bool is_sound = false;  // when it was last read
};

RecordKey draw_old_key(Random& random) {
  const std::vector<std::size_t> sizes{1, 255, 256, 257, 320, 321, 1000, 2400, 4096};
  Bytes key(sizes[random.below(sizes.size())], 'k');
  key.back() = static_cast<char>('a' + random.below(20));
  return old_key(key, static_cast<KeyspaceNumber>(1 + random.below(2)));
}

Bytes draw_old_value(Random& random) {
  const std::vector<std::size_t> sizes{1, 639, 1000, 1349, 2300, 2698, 8191, 20'000};
  const std::size_t size = sizes[random.below(sizes.size())];
  Bytes value(size + random.below(4), '\0');
  for (std::size_t i = 0; i < value.size(); i += 97) value[i] = static_cast<char>(random.next());
  if (random.below(4) == 0) value.front() = '\xff';
  return value;
}

OldRecords spread_records(std::size_t count, std::size_t keyspaces = 1, std::size_t bytes = 300) {
  OldRecords out;
  for (std::size_t i = 0; i < count; ++i) {
    const Bytes key = "key#" + std::to_string(i) + ".";
    out[old_key(key, static_cast<KeyspaceNumber>(i % keyspaces))] =
        std::to_string(i) + Bytes(bytes, 'v');
  }
  return out;
}

}  // namespace

TEST_CASE_METHOD(BareTable, "old table: it is a sorted map (any key, any value)") {
  Random random(1);
  OldRecords model;
  while (model.size() < 150) model[draw_old_key(random)] = draw_old_value(random);
  write(GENERATE(1, 3), model);
  CHECK((read() == model));
  CHECK(is_sound);
}

TEST_CASE_METHOD(BareTable, "old table: each row is read once (any number)") {
  const auto records = GENERATE(spread_records(0), spread_records(1), spread_records(2000, 3));
  write(3, records);
  CHECK((read() == records));
  CHECK(is_sound);
}

TEST_CASE_METHOD(BareTable, "old table: a record is damaged, not missing (rot in any part)") {
  write(3, {{old_key("key"), Bytes(2300, 'v')}});
  edit(GENERATE("UPDATE blobs SET bytes=x'00' WHERE id=1", "DELETE FROM blobs WHERE id=2",
                "UPDATE records SET value=CAST(x'ff01'||substr(value, 3) AS BLOB)",
                "UPDATE records SET digest=0, value=x''"));
  CHECK(read().at(old_key("key")) == "rotten");
}

TEST_CASE_METHOD(BareTable, "old table: a summary that has rotted costs nothing") {
  const OldRecords records = {{old_key("key"), Bytes(1000, 'v')}};
  write(3, records);
  edit("UPDATE records SET value=substr(value, 1, length(value)-1)");
  CHECK((read() == records));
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
  CHECK(std::ranges::includes(read(), sound));
  std::size_t hidden = 0;
  const Connection plain(path, SQLITE_OPEN_READWRITE, "");
  for (const auto& [key, value] : sound) {
    Statement search(plain, "SELECT 1 FROM records WHERE keyspace=0 AND token=? AND key=?");
    if (!search.with(stored_token(key.token), key.key).step()) ++hidden;
  }
  CHECK(hidden > 20);
}

TEST_CASE_METHOD(BareTable, "old table: the id of a blob has rotted, and hides no other one") {
  const OldRecords records = spread_records(60, 1, 800);
  write(3, records);
  const Bytes sound = bytes();
  const Bytes& value = std::next(records.begin(), GENERATE(0, 28, 30, 31, 59))->second;
  // The id stands before the head of the row, and only the page with the row has the whole value.
  for (const int id : {1, 20, 29, 33, 50, 127}) {
    CAPTURE(id);
    Bytes file = sound;
    for (auto at = file.find(value); at != Bytes::npos; at = file.find(value, at + 1)) {
      if (file[at - 4] == 4) file[at - 5] = static_cast<char>(id);
    }
    set_bytes(file);
    std::size_t rotten = 0;
    for (const auto& [key, found] : read()) {
      if (found == "rotten") ++rotten;
      if (found == "rotten" && id != 29 && id != 33) CHECK((records.at(key) == value));
    }
    CHECK((file == sound ? rotten == 0 : rotten == 1 || rotten == 2));
  }
}

TEST_CASE_METHOD(BareTable, "old table: a corrupt page is noticed") {
  write(1, spread_records(1000));
  const Bytes sound = bytes();
  for (std::size_t page = 10; page < sound.size() / kPageBytes; page += 30) {
    set_bytes(Bytes(sound).replace(page * kPageBytes, kPageBytes, kPageBytes, '\xff'));
    CAPTURE(page);
    CHECK(read().size() > 980);
    CHECK_FALSE(is_sound);
  }
}

TEST_CASE("old journal: the entries of the releases are taken, and only here") {
  const Bytes bytes =
      *from_hex("0100000008070605040302018e11112e79cf9fb10300000005000000809941e76b657976616c7565");
  CHECK_FALSE(starts_with_entry(bytes));
  CHECK(starts_with_old_entry(bytes));
  for (std::size_t size = 0; size < bytes.size(); ++size) {
    ByteView cut = ByteView(bytes).substr(0, size);
    CHECK_FALSE(take_old_entry(cut));
  }
  ByteView in = bytes;
  CHECK(take_old_entry(in).value().found.value == "value");
  CHECK(in.empty());
}

}  // namespace parley::migration
