// parley.db loses each of its pages, and the power fails at each step of a copy.
#include "storage/sqlite/sqlite_rows.h"
#include "tests/sim/cases/stopped_store.h"

namespace parley::sim::stopped {
namespace {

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
    // The head of an entry of the journal comes before its key.
    ByteWriter token;
    token.number(token_in(key));
    if (page.find(token.bytes()) != ByteView::npos) continue;
    const bool has_rest = key.ends_with('k') && page.find("kkkk") != ByteView::npos;
    if (after[key] != value && page.find(name) == ByteView::npos && !has_rest) out.insert(name);
  }
  return out;
}

}  // namespace

TEST_CASE("salvage: a bad page costs only the records that are in it (each page)") {
  Stopped node;
  const DiskImage whole = node.disk.durable_image();
  const ByteView file = whole.at("parley.db");
  std::size_t losses = 0;
  for (std::size_t at = 0; at < file.size(); at += kPage) {
    CAPTURE(at / kPage + 1, static_cast<int>(file[at]));
    node.zero(whole, at);
    const Bytes damaged = node.disk.durable_image().at("parley.db");
    const auto report = node.salvage();
    REQUIRE(report.ok());
    CHECK((node.disk.durable_image().at("parley.db.damaged-1") == damaged));
    const Contents left = node.served();
    CHECK(lost_needlessly(node.expected, left, file.substr(at, kPage)) == std::set<Bytes>{});
    CHECK(node.salvages == 0);
    CHECK(node.store->named("forgot").has_value());
    for (const auto& [name, bytes] : whole) {
      if (name.starts_with("runs/")) CHECK(node.disk.exists(name));
    }
    CHECK(node.store->named("identity") == "me");
    if (left == node.expected) continue;
    ++losses;
    CHECK((report->has_forgotten() || report->damaged > 0));
  }
  CHECK(losses > 3);  // the file has only the journal
}

TEST_CASE("salvage: sums are right although the journal has lost what later entries replace") {
  Stopped node;
  node.write('d', 2);
  node.close();
  open_database("/one")->exec(
      "UPDATE journal SET entries=x'00' WHERE number<(SELECT max(number) FROM journal)");
  CHECK(differing(node.served(), node.expected) == std::set<Bytes>{"<8>"});  // a lost erasure
  CHECK(node.salvages == 1);
  CHECK(node.uncovered().is_everything());
}

TEST_CASE(
    "salvage: old bytes of the journal bring no erased key back unnoticed (first page lost)") {
  Stopped node;
  const auto open = [] { return open_database("/one"); };
  node.put({key_for(999)}, "erased later");
  node.close();
  const auto entry = open()->text("SELECT hex(entries) FROM journal ORDER BY number DESC");
  node.put({key_for(999)}, "");
  node.flush();
  std::string row;
  while (row.size() / 2 < kPage + 100) row += entry;
  SECTION("an overflow page has become a trunk without leaves") {
    open()->exec("PRAGMA incremental_vacuum; INSERT INTO journal VALUES(0, x'" + row +
                 "'); DELETE FROM journal WHERE number=0; PRAGMA wal_checkpoint(TRUNCATE)");
    REQUIRE(Stopped::sql("PRAGMA freelist_count") == 1);
  }
  SECTION("an overflow page belongs to a table that is not salvaged") {
    open()->exec("CREATE TABLE other(key PRIMARY KEY) WITHOUT ROWID; INSERT INTO other VALUES(x'" +
                 row + "'); PRAGMA wal_checkpoint(TRUNCATE)");
  }
  std::set<Bytes> returned;
  SECTION("the number of their commit is lost") {
    open()->exec("INSERT INTO journal VALUES(-1, x'" + row + "'); PRAGMA wal_checkpoint(TRUNCATE)");
    returned = {key_for(999).key};
  }
  node.close();
  node.zero(node.disk.durable_image(), 0);
  REQUIRE(node.salvage().ok());
  CHECK(differing(node.served(), node.expected) == returned);
  if (!returned.empty()) CHECK(node.uncovered().contains(key_for(999).token));
}

TEST_CASE("salvage: a bad page in the log is noticed, and later commits are kept") {
  Stopped node;
  const std::size_t early = node.crash().at("parley.db-wal").size();
  for (const char* name : {"later", "last"}) {
    WriterRows(*open_database("/one")).put_named(name, "1");
  }
  CHECK_FALSE(has_damaged_log(node.directory()));
  const DiskImage whole = node.disk.durable_image();
  const auto zero_log = [&](std::size_t at, std::size_t size) {
    DiskImage image = whole;
    image.at("parley.db-wal").replace(at, size, size, '\0');
    node.restore(image);
  };
  for (std::size_t at = 0; at + kPage <= early; at += kPage) {
    CAPTURE(at);
    zero_log(at, kPage);
    CHECK(has_damaged_log(node.directory()));
    REQUIRE(node.salvage().ok());
    CHECK(node.served().size() >= node.expected.size() - kKeys / 4);
    CHECK(node.store->named("last") == "1");
  }
  for (const std::size_t bytes : {1U, 512U}) {
    DiskImage image = whole;
    image.at("parley.db-wal").replace(0, bytes, bytes, '\xff');
    node.restore(image);
    CHECK(has_damaged_log(node.directory()));
  }
  zero_log(whole.at("parley.db-wal").size() - 512, 512);  // as a power cut does
  CHECK_FALSE(has_damaged_log(node.directory()));
}

TEST_CASE("salvage: gives no value that was never written (random bytes, a file cut short)") {
  Stopped node;
  const DiskImage whole = node.disk.durable_image();
  node.may_have_rot = true;
  Random random(7);
  for (int round = 0; round < 100; ++round) {
    DiskImage image = whole;
    Bytes& file = image.at("parley.db");
    for (int i = 0; i < 100; ++i) {
      const std::size_t page = 1 + random.below(file.size() / kPage - 1);
      file[page * kPage + random.below(i % 2 == 0 ? 24 : kPage)] = static_cast<char>(random.next());
    }
    if (round % 4 == 0) file.resize(kPage + random.below(file.size() - kPage));
    for (auto& [name, run] : image) {
      if (!name.starts_with("runs/") || random.below(2) == 0) continue;
      for (int i = 0; i < 10; ++i) run[random.below(run.size())] = static_cast<char>(random.next());
    }
    node.zero(image, 0, round % 3 == 0 ? kPage : 0);
    REQUIRE(node.salvage().ok());
    for (const auto& [key, value] : node.served()) {
      const std::size_t i = number_in(key);
      if (!value.empty() && value != value_for(i, value.back())) FAIL(round << ": " << i);
    }
  }
}

TEST_CASE("salvage: the old file or the whole new one is there (a power cut at each write)") {
  const bool compacts = GENERATE(false, true);
  Stopped node;
  open_database("/one")->exec("PRAGMA auto_vacuum=NONE; VACUUM");  // which tells it from a new one
  const DiskImage crashed = node.crash();
  CAPTURE(compacts);
  const auto copy = [&] { return compacts ? compact_directory(node.directory()) : node.salvage(); };
  node.cut_each_step(crashed, copy, [&](bool is_done) {
    CHECK((node.read() == node.expected));
    CHECK((node.served() == node.expected));
    CHECK(node.salvages == 0);
    const bool is_new = Stopped::sql("PRAGMA auto_vacuum") != 0;
    CHECK((is_new || !is_done));
    CHECK(node.store->named("forgot").has_value() == (is_new && !compacts));
    if (!is_new || compacts) return;
    const DiskImage now = node.disk.durable_image();
    CHECK((now.at("parley.db.damaged-1") == crashed.at("parley.db")));
    CHECK((now.at("parley.db.damaged-1-wal") == crashed.at("parley.db-wal")));
  });
}

TEST_CASE("salvage: changes nothing without room, and names bytes that are enough") {
  Stopped node;
  node.zero(node.crash(), 2 * kPage);
  const DiskImage before = node.disk.durable_image();
  SECTION("it is known before") { node.free_bytes = 1000; }
  SECTION("a write finds it out") {
    node.disk.add_fault([left = GENERATE(2, 6)](DiskCall call, const auto&) mutable {
      return call == DiskCall::Write && --left < 0 ? DiskVerdict::NoSpace : DiskVerdict::Proceed;
    });
  }
  const Error error = node.salvage().error();
  CHECK(error.code == ErrorCode::DiskFull);
  CHECK((node.disk.durable_image() == before));
  node.disk.faults.clear();
  node.free_bytes = std::stoull(error.message.substr(error.message.find("needs ") + 6));
  const std::uint64_t bytes = node.disk.bytes();
  REQUIRE(node.salvage().ok());
  CHECK(node.disk.bytes() - bytes <= node.free_bytes - 1_MiB + 10 * kPage);
}

TEST_CASE("salvage: a read that fails for another reason than a bad sector loses nothing") {
  Stopped node;
  const DiskImage before = node.disk.durable_image();
  const std::string damage = GENERATE(false, true) ? before.rbegin()->first : "parley.db";
  for (int reads = 1, left = 0; left <= 0; ++reads) {
    CAPTURE(damage, reads);
    node.restore(before);
    left = reads;
    node.disk.add_fault([&left](DiskCall call, const auto&) {
      return call == DiskCall::Read && --left == 0 ? DiskVerdict::IoError : DiskVerdict::Proceed;
    });
    const auto report = node.salvage(damage);
    node.disk.faults.clear();
    if (!report) CHECK(report.error().code == ErrorCode::Internal);
    if (!report && damage == "parley.db") CHECK((node.disk.durable_image() == before));
    if (report || damage != "parley.db") CHECK((node.read() == node.expected));
  }
}

TEST_CASE("compact: the copy is smaller, can shrink, and goes on with the count of commits") {
  Stopped node;
  const DiskImage before = node.disk.durable_image();
  REQUIRE(node.open().ok());
  const std::uint64_t commits = node.store->commits();
  node.zero(before, 4 * kPage);
  CHECK(compact_directory(node.directory()).error().code == ErrorCode::Damaged);
  CHECK(node.disk.files().size() == before.size());
  DiskImage rotten = before;
  for (auto& [name, file] : rotten) {
    for (auto at = file.find("<1>a"); at != Bytes::npos; at = file.find("<1>a", at))
      file[at + 3] = '!';
  }
  node.restore(rotten);
  CHECK_FALSE(compact_directory(node.directory()).ok());
  node.restore(before);
  REQUIRE(compact_directory(node.directory()).ok());
  CHECK(node.disk.files().at("parley.db")->written.size() < before.at("parley.db").size() * 3 / 4);
  CHECK((node.served() == node.expected));
  CHECK(node.store->commits() == commits);
  CHECK(Stopped::sql("PRAGMA auto_vacuum") == 2);
}

}  // namespace parley::sim::stopped
