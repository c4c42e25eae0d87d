// Files of each format lose each of their pages, and the power fails at each step of a copy.
#include "storage/salvage/salvage.h"

#include <map>
#include <set>

#include "base/codec.h"
#include "base/hash.h"
#include "storage/sqlite/sqlite_schema.h"
#include "storage/table/migration.h"
#include "tests/catch.h"
#include "tests/fake/fake_world.h"
#include "tests/sim/world/sim_vfs.h"

namespace parley::sim {
namespace {

using namespace parley::storage;
using Contents = std::map<Bytes, Bytes>;  // a hint's key has "hint " before it

constexpr std::size_t kPage = kPageBytes, kKeys = 120;
enum Format : int { kFirst = 1, kSecond, kPresent, kHalfMigrated };

Token token_for(ByteView key) { return hash64(key); }

RecordKey key_for(std::size_t i) {
  const Bytes key = "<" + std::to_string(i) + ">" + Bytes(i % 29 == 0 ? 1500 : 0, 'k');
  return {kDefaultKeyspace, token_for(key), key};
}

// Each part of it names its key.
Bytes value_for(std::size_t i, char round) {
  Bytes value;
  while (value.size() < (i % 40 == 1 ? 14'000U : i % 5 == 0 ? 1500U : 150U)) {
    value += "<" + std::to_string(i) + ">" + round;
  }
  return value;
}

class Stopped {
 public:
  explicit Stopped(Format format) {
    vfs_.mount("/one", disk);
    SqliteSettings& settings = directory.settings;
    settings.vfs = SimVfs::kName;
    settings.threads = StoreThreads::Inline;
    settings.free_bytes = [this](const std::string&) { return free_bytes; };
    settings.real_directory = false;
    settings.copies_named = true;
    settings.rename = [this](const auto& from, const auto& to) { return disk.rename(from, to); };
    if (format != kPresent) write_old(format == kFirst ? 1 : 2);
    if (format < kPresent) return;
    REQUIRE(options_.memory_bytes.set(0).ok());
    if (format == kHalfMigrated) {
      write('b', 3, 0ms);
    } else {
      for (const char round : {'a', 'b'}) write(round, 1, 100ms);
    }
    REQUIRE(options_.memory_bytes.set(64_MiB).ok());
    write('c', 4, 0ms);
    store.reset();
    REQUIRE(sql("SELECT max(length(entries)) FROM journal") > 3 * kPageBytes);
    if (format != kHalfMigrated) return;
    // What the migration has not reached.
    const Connection file("/one/parley.db", SQLITE_OPEN_READWRITE, SimVfs::kName);
    insert_old(file, kKeys, kKeys + 50);
    WriterRows(file).put_named(kMigrationName, {});
  }

  Status open() {
    store.reset();
    auto opened =
        open_sqlite_store_with(directory.settings, "/one", options_, loop_, {}, metrics_, nullptr);
    if (!opened) return opened.error();
    store = std::move(*opened);
    return Done{};
  }

  // Some keys are erased, which leaves free pages with old rows.
  void write(char round, std::size_t step, Duration rest) {
    REQUIRE(open().ok());
    store->put_named("identity", "me", [](const auto&) {});
    for (std::size_t i = 0; i < kKeys; i += step) {
      const RecordKey key = key_for(i);
      const bool erases = round == 'b' ? key.token >> 62 == 1 : i == 8;
      const Bytes value = erases ? Bytes() : value_for(i, round);
      const auto decide = [value = value](const Found&) { return std::optional(value); };
      store->update(key, decide, Durability::Fsync, [](const auto&) {});
      expected[key.key] = value;
      if (erases) expected.erase(key.key);
      if (erases || i % 10 != 0) continue;
      store->update_hint({{}, key}, true, {77}, decide, [](const auto&) {});
      expected["hint " + key.key] = value;
    }
    world_.run_for(rest);
  }

  // As the store gives them.
  Contents served() {
    REQUIRE(open().ok());
    Contents out;
    store->list_records(kDefaultKeyspace, {}, 1000, 64_MiB, [&](const auto& rows) {
      for (const ListedRecord& row : *rows) out[row.key.key] = row.found.value;
    });
    for (std::size_t i = 0; i < 2 * kKeys; i += 10) {
      store->find_hints(key_for(i), [&](const auto& rows) {
        for (const HintRow& row : *rows) note(row, out);
      });
    }
    world_.run_for(0ms);
    return out;
  }

  Contents read() const {
    Contents out;
    bool twice = false;
    const auto record = [&](const RecordKey& key, const Found& found) {
      twice = !out.emplace(key.key, found.value).second || twice;
    };
    REQUIRE(read_directory(directory, {[&](const HintRow& row) { note(row, out); }, record}).ok());
    CHECK_FALSE(twice);
    return out;
  }

  Result<FileReport> salvage() const {
    return salvage_directory(directory, 0,
                             [](NamedValues& named, bool) { named["forgot"] = "yes"; });
  }
  void zero(DiskImage image, std::size_t at, std::size_t size = kPage) {
    store.reset();
    image.at("parley.db").replace(at, size, size, '\0');
    disk.restore(image);
  }
  // With a log that has commits.
  DiskImage crash() {
    write('d', 7, 0ms);
    disk.kill();
    store.reset();
    REQUIRE(disk.files().at("parley.db-wal")->written.size() > kPage);
    return disk.durable_image();
  }
  static std::int64_t sql(const std::string& text) {
    return open_reading("/one/parley.db", SimVfs::kName).number(text);
  }

 private:
  static void note(const HintRow& row, Contents& out) {
    if (row.sole && row.created.millis == 77) out["hint " + row.key.record.key] = row.value;
  }
  void write_old(int format) {
    const Connection file("/one/parley.db", SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE,
                          SimVfs::kName);
    file.exec("PRAGMA secure_delete=OFF; BEGIN; PRAGMA application_id=" +
              std::to_string(kApplicationId) + "; PRAGMA user_version=" + std::to_string(format) +
              ";" + kSchemaSql + (format == 2 ? kJournalSql : ""));
    // Free pages, with rows that must not come back.
    insert_old(file, 2 * kKeys, 4 * kKeys);
    file.exec("COMMIT; DELETE FROM records; DELETE FROM hints; BEGIN");
    expected.clear();
    insert_old(file, 0, kKeys);
    file.exec("COMMIT; PRAGMA journal_mode=WAL");
  }
  void insert_old(const Connection& file, std::size_t first, std::size_t end) {
    Statement record(file, "INSERT INTO records VALUES(1,?,?,?,?)");
    Statement hint(file, "INSERT INTO hints VALUES(zeroblob(16),1,?,?,?,77,1,?)");
    const auto insert = [](Statement& into, std::size_t i) {
      const RecordKey key = key_for(i);
      Bytes value = value_for(i, 'a');
      into.with(stored_token(key.token), ByteView(key.key),
                stored_number(record_digest(key.key, value)), ByteView(value))
          .run();
      return value;
    };
    for (std::size_t i = first; i < end; ++i) {
      expected[key_for(i).key] = insert(record, i);
      if (i % 10 == 0) expected["hint " + key_for(i).key] = insert(hint, i);
    }
  }

  fake::World world_;
  runtime::Loop& loop_ = world_.node("one").loop();
  SimVfs vfs_{1, [] { return WallTime{}; }};
  StoreOptions options_;
  MetricRegistry metrics_;

 public:
  SimDisk disk{Random(1)};
  std::uint64_t free_bytes = 1024_MiB;
  ClosedDirectory directory{"/one", {}, token_for};
  Contents expected;
  std::unique_ptr<Store> store;
};

// The keys that differ although the page had no part of them. With the beginning of the last commit
// its number is lost, so its keys may have the versions before.
std::set<Bytes> lost_needlessly(Contents before, Contents after, ByteView page) {
  for (const auto& [key, value] : after) before.try_emplace(key);
  ByteWriter first;
  first.number(record_digest(key_for(0).key, value_for(0, 'c')));
  const bool begins_last = page.find(first.bytes()) != ByteView::npos;
  std::set<Bytes> out;
  for (const auto& [key, value] : before) {
    const std::size_t begin = key.find('<');
    const Bytes name = key.substr(begin, key.find('>') + 1 - begin);
    const bool is_in_last = std::stoul(name.substr(1)) % 4 == 0;
    if (begins_last && is_in_last && !after[key].empty()) continue;
    const bool has_rest = key.ends_with('k') && page.find("kkkk") != ByteView::npos;
    if (after[key] != value && page.find(name) == ByteView::npos && !has_rest) out.insert(name);
  }
  return out;
}

}  // namespace

TEST_CASE("salvage: a bad page costs only the records that are in it (each page, each format)") {
  const Format format = GENERATE(kFirst, kSecond, kPresent, kHalfMigrated);
  Stopped node(format);
  const DiskImage whole = node.disk.durable_image();
  const ByteView file = whole.at("parley.db");
  std::size_t losses = 0;
  for (std::size_t at = 0; at < file.size(); at += kPage) {
    CAPTURE(format, at / kPage + 1, static_cast<int>(file[at]));
    node.zero(whole, at);
    const Bytes damaged = node.disk.durable_image().at("parley.db");
    const auto report = node.salvage();
    REQUIRE(report.ok());
    CHECK((node.disk.durable_image().at("parley.db.damaged-1") == damaged));
    const Contents left = node.served();
    CHECK(lost_needlessly(node.expected, left, file.substr(at, kPage)) == std::set<Bytes>{});
    CHECK(node.store->named("forgot") == "yes");
    if (format >= kPresent) CHECK(node.store->named("identity") == "me");
    if (left == node.expected) continue;
    ++losses;
    CHECK((report->has_forgotten() || report->damaged > 0));
  }
  CHECK(losses > 10);
}

TEST_CASE("salvage: a start notices a sector of zeros in a page of records") {
  Stopped node(kPresent);
  const DiskImage whole = node.disk.durable_image();
  std::size_t noticed = 0;
  for (std::size_t at = 0; at < whole.at("parley.db").size(); at += kPage) {
    const char type = whole.at("parley.db")[at];
    if (type != 10 && type != 2) continue;  // a leaf, or a page above leaves
    CAPTURE(at / kPage + 1);
    node.zero(whole, at + kPage - 1024, 1024);
    if (const Status opened = node.open(); !opened) {
      CHECK(opened.error().code == ErrorCode::Damaged);
      ++noticed;
    } else {
      CHECK(node.served().size() == node.expected.size());
    }
  }
  CHECK(noticed > 2);
}

TEST_CASE("salvage: a bad page in the log is noticed, and later commits are kept") {
  Stopped node(kPresent);
  const std::size_t early = node.crash().at("parley.db-wal").size();
  for (const char* name : {"later", "last"}) {
    WriterRows(*open_writing("/one/parley.db", SimVfs::kName, Synchronous::Full))
        .put_named(name, "1");
  }
  CHECK_FALSE(has_damaged_log(node.directory));
  const DiskImage whole = node.disk.durable_image();
  const auto zero_log = [&](std::size_t at, std::size_t size) {
    DiskImage image = whole;
    image.at("parley.db-wal").replace(at, size, size, '\0');
    node.zero(image, 0, 0);
  };
  for (std::size_t at = 0; at + kPage <= early; at += kPage) {
    CAPTURE(at);
    zero_log(at, kPage);
    CHECK(has_damaged_log(node.directory));
    REQUIRE(node.salvage().ok());
    CHECK(node.served().size() >= node.expected.size() - kKeys / 4);
    CHECK(node.store->named("last") == "1");
  }
  for (const std::size_t bytes : {1U, 512U}) {
    DiskImage image = whole;
    image.at("parley.db-wal").replace(0, bytes, bytes, '\xff');
    node.zero(image, 0, 0);
    CHECK(has_damaged_log(node.directory));
  }
  zero_log(whole.at("parley.db-wal").size() - 512, 512);  // as a power cut does
  CHECK_FALSE(has_damaged_log(node.directory));
}

TEST_CASE("salvage: gives no value that was never written (random bytes, a file cut short)") {
  Stopped node(kHalfMigrated);
  const DiskImage whole = node.disk.durable_image();
  Random random(7);
  for (int round = 0; round < 100; ++round) {
    DiskImage image = whole;
    Bytes& file = image.at("parley.db");
    for (int i = 0; i < 100; ++i) {
      const std::size_t page = 1 + random.below(file.size() / kPage - 1);
      file[page * kPage + random.below(i % 2 == 0 ? 24 : kPage)] = static_cast<char>(random.next());
    }
    if (round % 4 == 0) file.resize(kPage + random.below(file.size() - kPage));
    node.zero(image, 0, round % 3 == 0 ? kPage : 0);
    REQUIRE(node.salvage().ok());
    for (const auto& [key, value] : node.served()) {
      const std::size_t i = std::stoul(key.substr(key.find('<') + 1));
      if (!value.empty() && value != value_for(i, value.back())) FAIL(round << ": " << i);
    }
  }
}

TEST_CASE("salvage: the old file or the whole new one is there (a power cut at each write)") {
  const bool compacts = GENERATE(false, true);
  Stopped node(kHalfMigrated);
  const DiskImage crashed = node.crash();
  int cut = 0;
  for (bool is_done = false; !is_done; ++cut) {
    CAPTURE(compacts, cut);
    node.zero(crashed, 0, 0);
    node.disk.add_fault([&node, left = cut](DiskCall call, const auto&) mutable {
      if (call != DiskCall::Read && left-- == 0) node.disk.power_cut();
      return left < 0 ? DiskVerdict::IoError : DiskVerdict::Proceed;
    });
    is_done = (compacts ? compact_directory(node.directory) : node.salvage()).ok();
    node.disk.faults.clear();
    node.disk.power_cut();
    CHECK((node.read() == node.expected));
    CHECK((node.served() == node.expected));
    CHECK_FALSE(node.disk.exists("parley.db.new"));
    const bool is_new = Stopped::sql("PRAGMA auto_vacuum") != 0;
    CHECK((is_new || !is_done));
    CHECK(node.store->named("forgot").has_value() == (is_new && !compacts));
    if (!is_new || compacts) continue;
    const DiskImage now = node.disk.durable_image();
    CHECK((now.at("parley.db.damaged-1") == crashed.at("parley.db")));
    CHECK((now.at("parley.db.damaged-1-wal") == crashed.at("parley.db-wal")));
  }
  CHECK(cut > 20);
}

TEST_CASE("salvage: changes nothing without room, and names bytes that are enough") {
  Stopped node(kPresent);
  node.zero(node.crash(), 2 * kPage);
  const DiskImage before = node.disk.durable_image();
  SECTION("it is known before") { node.free_bytes = 1000; }
  SECTION("a write finds it out") {
    node.disk.add_fault([left = 20](DiskCall call, const auto&) mutable {
      return call == DiskCall::Write && --left < 0 ? DiskVerdict::NoSpace : DiskVerdict::Proceed;
    });
  }
  const Error error = node.salvage().error();
  CHECK(error.code == ErrorCode::DiskFull);
  CHECK((node.disk.durable_image() == before));
  node.disk.faults.clear();
  node.free_bytes = std::stoull(error.message.substr(error.message.find("needs ") + 6));
  CHECK(node.salvage()->bytes_after <= node.free_bytes - 1_MiB + 10 * kPage);
}

TEST_CASE("salvage: a read that fails for another reason than a bad sector loses nothing") {
  Stopped node(kPresent);
  const DiskImage before = node.disk.durable_image();
  node.disk.add_fault([left = 20](DiskCall call, const auto&) mutable {
    return call == DiskCall::Read && --left == 0 ? DiskVerdict::IoError : DiskVerdict::Proceed;
  });
  CHECK(node.salvage().error().code == ErrorCode::Internal);
  CHECK((node.disk.durable_image() == before));
}

TEST_CASE("compact: the copy is smaller, can shrink, and goes on with the count of commits") {
  Stopped node(GENERATE(kFirst, kHalfMigrated));
  const DiskImage before = node.disk.durable_image();
  REQUIRE(node.open().ok());
  const std::uint64_t commits = node.store->commits();
  node.zero(before, 4 * kPage);
  CHECK(compact_directory(node.directory).error().code == ErrorCode::Damaged);
  CHECK(node.disk.files().size() == before.size());
  DiskImage rotten = before;
  Bytes& file = rotten.at("parley.db");
  for (auto at = file.find("<1>a"); at != Bytes::npos; at = file.find("<1>a", at))
    file[at + 3] = '!';
  node.zero(rotten, 0, 0);
  CHECK_FALSE(compact_directory(node.directory).ok());
  node.zero(before, 0, 0);
  REQUIRE(compact_directory(node.directory).ok());
  CHECK(node.disk.bytes() < before.at("parley.db").size() * 3 / 4);
  CHECK((node.served() == node.expected));
  CHECK(node.store->commits() == commits);
  CHECK(Stopped::sql("PRAGMA auto_vacuum") == 2);
}

}  // namespace parley::sim
