// What open() refuses, with which words, leaving what it found alone; and the frozen format.
#include <sys/fsuid.h>
#include <sys/stat.h>
#include <unistd.h>

#include <fstream>
#include <sstream>

#include "storage/sqlite/sqlite_schema.h"
#include "tests/fake/fault_vfs.h"
#include "tests/unit/storage/raw_database.h"
#include "tests/unit/storage/store_case.h"

using namespace parley;
using namespace parley::storage_test;

namespace {

struct OpenCase {
  fake::World world;
  fake::TempDirectory directory;
  StoreOptions options;
  std::vector<std::unique_ptr<MetricRegistry>> metrics;
  std::string path = directory.path() + "/parley.db";

  Result<std::unique_ptr<Store>> open(const std::string& where, const SqliteSettings& settings) {
    metrics.push_back(std::make_unique<MetricRegistry>());
    return open_sqlite_store_with(settings, where, options, world.node("127.0.0.1").loop(),
                                  Logger{}, *metrics.back(), nullptr);
  }
  Error refused(const std::string& where,
                const SqliteSettings& settings = fake::inline_settings()) {
    auto opened = open(where, settings);
    REQUIRE_FALSE(opened.ok());
    CHECK_FALSE(opened.error().message.empty());
    CHECK(opened.error().message.find('\n') == Bytes::npos);
    return opened.error();
  }
  void write_file(const std::string& bytes) { std::ofstream(path, std::ios::binary) << bytes; }
  std::string read_file() const {
    std::ostringstream out;
    out << std::ifstream(path, std::ios::binary).rdbuf();
    return out.str();
  }
  // A closed store with some records in it.
  void fill() {
    auto opened = open(directory.path(), fake::inline_settings());
    REQUIRE(opened.ok());
    int done = 0;
    for (int i = 0; i < 200; ++i) {
      (*opened)->update(record_key("k" + std::to_string(i)), put(Bytes(500, 'v')),
                        Durability::Fsync, [&](const Result<Updated>&) { ++done; });
    }
    world.run_for(0ms);
    REQUIRE(done == 200);
  }
};

bool has(const Error& error, const char* words) { return error.message.find(words) != Bytes::npos; }

}  // namespace

TEST_CASE("open: the path is a file") {
  OpenCase test;
  test.write_file("hello");
  const Error error = test.refused(test.path);
  CHECK(error.code == ErrorCode::InvalidArgument);
  CHECK(has(error, "not a directory"));
  CHECK(test.read_file() == "hello");
}

TEST_CASE("open: a library without STRICT tables is refused by its version", "[storage]") {
  CHECK(storage::check_sqlite_version(3'037'000).ok());
  const Status old = storage::check_sqlite_version(3'034'001);
  REQUIRE_FALSE(old.ok());
  CHECK(old.error().message.find("3.37 or later, and this program runs with 3.34;") !=
        std::string::npos);
}

TEST_CASE("open: a directory that cannot be made or written") {
  OpenCase test;
  CHECK(test.refused("/proc/parley").code == ErrorCode::InvalidArgument);
  REQUIRE(::chmod(test.directory.path().c_str(), 0555) == 0);
  const int user = ::setfsuid(65534);  // root may write anywhere; for others this does nothing
  const auto opened = test.open(test.directory.path(), {});
  ::setfsuid(static_cast<uid_t>(user));
  CHECK((!opened.ok() && has(opened.error(), "Permission denied")));
  REQUIRE(::chmod(test.directory.path().c_str(), 0700) == 0);
}

TEST_CASE("open: a new directory is made; a second opener is refused until the first closes") {
  OpenCase test;
  const std::string nested = test.directory.path() + "/a/b";
  auto first = test.open(nested, {});
  REQUIRE(first.ok());
  const Error error = test.refused(nested);
  CHECK(error.code == ErrorCode::InvalidArgument);
  CHECK(has(error, "in use by another process"));
  first->reset();
  CHECK(test.open(nested, {}).ok());
}

TEST_CASE("open: files that are no database stay as they are") {
  OpenCase test;
  const std::string garbage =
      GENERATE(std::string(8192, 'g'), std::string("short"), std::string("SQLite format 3\0", 16));
  test.write_file(garbage);
  const Error error = test.refused(test.directory.path());
  CHECK(error.code == ErrorCode::Damaged);
  CHECK(has(error, "not a database"));
  CHECK(test.read_file() == garbage);
}

TEST_CASE("open: an empty file is a new store") {
  OpenCase test;
  test.write_file("");
  CHECK(test.open(test.directory.path(), {}).ok());
}

TEST_CASE("open: another program's database stays as it is") {
  OpenCase test;
  raw_sql(test.path,
          "PRAGMA journal_mode=WAL; CREATE TABLE theirs(x); INSERT INTO theirs VALUES(1)");
  const std::string before = test.read_file();
  const Error error = test.refused(test.directory.path());
  CHECK(error.code == ErrorCode::InvalidArgument);
  CHECK(has(error, "another program"));
  CHECK(test.read_file() == before);
}

TEST_CASE("open: a newer format is unsupported, and stays as it is") {
  OpenCase test;
  test.fill();
  raw_sql(test.path, "PRAGMA user_version=5");
  const std::string before = test.read_file();
  const Error error = test.refused(test.directory.path());
  CHECK(error.code == ErrorCode::Unsupported);
  CHECK(has(error, "newer version"));
  CHECK(test.read_file() == before);
  raw_sql(test.path, "PRAGMA user_version=65540; CREATE TABLE added(x)");
  {
    const std::string later = test.read_file();
    CHECK(test.open(test.directory.path(), {}).ok());
  }
  raw_sql(test.path, "PRAGMA user_version=0");
  CHECK(test.refused(test.directory.path()).code == ErrorCode::Damaged);
}

TEST_CASE("open: truncated, overwritten and incomplete databases are damaged") {
  OpenCase test;
  test.fill();
  const std::string whole = test.read_file();
  REQUIRE(whole.size() > 20 * 4096);
  SECTION("truncated") { test.write_file(whole.substr(0, whole.size() / 2)); }
  SECTION("cut in the first page") { test.write_file(whole.substr(0, 2000)); }
  SECTION("pages overwritten") {
    std::string broken = whole;
    for (std::size_t page = 2; page < 20; ++page) broken.replace(page * 4096, 64, 64, '\xee');
    test.write_file(broken);
  }
  SECTION("a table is missing") { raw_sql(test.path, "DROP TABLE manifest"); }
  SECTION("a named value fails its checksum") {
    raw_sql(test.path, "INSERT INTO named VALUES(x'61', 1, x'62')");
  }
  const std::string before = test.read_file();
  const Error error = test.refused(test.directory.path());
  CHECK(error.code == ErrorCode::Damaged);
  CHECK(has(error, "damaged"));
  CHECK(test.read_file() == before);
}

TEST_CASE("open: no room to create it") {
  OpenCase test;
  fake::FaultVfs vfs;
  SqliteSettings settings = fake::inline_settings();
  vfs.attach(settings);
  const auto file = GENERATE(VfsFile::Journal, VfsFile::Database);
  vfs.inject({file, VfsCall::Write, VfsVerdict::NoSpace});
  CHECK(test.refused(test.directory.path(), settings).code == ErrorCode::DiskFull);
  vfs.heal();
  CHECK(test.open(test.directory.path(), settings).ok());
}

TEST_CASE("open: an unknown VFS") {
  OpenCase test;
  SqliteSettings settings;
  settings.vfs = "no-such-vfs";
  CHECK(test.refused(test.directory.path(), settings).code == ErrorCode::InvalidArgument);
}

TEST_CASE("format: schema, identity and rows of version 4 are frozen") {
  OpenCase test;
  REQUIRE(test.options.memory_bytes.set(0).ok());  // so that the manifest has runs
  {
    auto opened = test.open(test.directory.path(), fake::inline_settings());
    REQUIRE(opened.ok());
    (*opened)->update({1, 0x8000000000000001, "key"}, put("value"), Durability::Fsync,
                      [](const Result<Updated>&) {});
    (*opened)->update_hint({node_id(0xab), {1, 5, "key"}}, true, {1234}, put("hint"),
                           [](const Result<Updated>&) {});
    (*opened)->put_named("name", "named", [](const Status&) {});
    test.world.run_for(0ms);
  }
  CHECK(raw_sql(test.path, "PRAGMA application_id") == std::vector<std::string>{"1346458188"});
  CHECK(raw_sql(test.path, "PRAGMA user_version") == std::vector<std::string>{"4"});
  CHECK(raw_sql(test.path, "PRAGMA page_size") == std::vector<std::string>{"4096"});
  CHECK(raw_sql(test.path, "PRAGMA journal_mode") == std::vector<std::string>{"wal"});
  CHECK(raw_sql(test.path, "PRAGMA auto_vacuum") == std::vector<std::string>{"2"});
  // The checksum of a run is its own affair.
  CHECK(raw_sql(test.path,
                "SELECT hex(substr(value, 1, 33)), length(value) FROM manifest WHERE range=32") ==
        std::vector<std::string>{
            "010000000000000003000000000000000002000000000000000020000000000000|73"});
  CHECK(raw_sql(test.path, "SELECT digest, hex(value) FROM manifest WHERE range=63") ==
        std::vector<std::string>{"-4002967733332039587|0000000000000000010000000000000000"});
  CHECK(raw_sql(test.path, "SELECT hex(name), digest, hex(value) FROM named") ==
        std::vector<std::string>{"6E616D65|-684576687327113960|6E616D6564"});
  CHECK(raw_sql(test.path, "SELECT number, hex(entries) FROM journal") ==
        std::vector<std::string>{
            "1|0100000001000000000000808E11112E79CF9FB10300008005000000"
            "000000000000000000000000E36551A039B28CBD6B657976616C7565"
            "F1758E820500000000000000A4D8E415F52D8FF7170000800D000000"
            "000000000000000000000000BA0B332010B8ADB2"
            "ABABABABABABABABABABABABABABABAB010000006B6579D2040000000000000168696E74"});
  const std::vector<std::string> schema =
      raw_sql(test.path, "SELECT sql FROM sqlite_schema WHERE sql IS NOT NULL ORDER BY name");
  std::string text;
  for (const auto& line : schema) text += line + "\n";
  CHECK(text == R"sql(CREATE TABLE journal(
  number INTEGER NOT NULL PRIMARY KEY,
  entries BLOB NOT NULL
) STRICT
CREATE TABLE manifest(
  range INTEGER NOT NULL PRIMARY KEY,
  digest INTEGER NOT NULL,
  value BLOB NOT NULL
) STRICT
CREATE TABLE named(
  name BLOB NOT NULL PRIMARY KEY,
  digest INTEGER NOT NULL,
  value BLOB NOT NULL
) STRICT, WITHOUT ROWID
)sql");
}
