// Damaged directories are migrated: a known key keeps its mark, and all else takes a salvage.
#include "storage/salvage/btree_page.h"
#include "storage/sqlite/sqlite_schema.h"
#include "tests/unit/migration/old_directory.h"

namespace parley::migration_test {
namespace {

std::string blob_text(ByteView bytes) { return "x'" + to_hex(bytes) + "'"; }

std::string row_of(std::size_t number) { return " WHERE key=" + blob_text(key_for(number).key); }

// Changes one byte of what a commit has in the journal, counted from the beginning of `bytes`.
void rot_in_commit(OldDirectory& old, int commit, ByteView bytes, std::size_t offset) {
  const std::string where = " WHERE number=" + std::to_string(commit);
  const std::int64_t found =
      old.number("SELECT instr(entries, " + blob_text(bytes) + ") FROM journal" + where);
  REQUIRE(found > 0);
  const std::int64_t at = found + static_cast<std::int64_t>(offset);
  old.edit("UPDATE journal SET entries=CAST(substr(entries, 1, " + std::to_string(at - 1) +
           ")||'?'||substr(entries, " + std::to_string(at + 1) + ") AS BLOB)" + where);
}

// The keys that differ although the page had no part of them. With the beginning of a commit its
// number is lost, so its keys may have the versions before.
std::set<Bytes> lost_needlessly(const Contents& before, const Contents& after, ByteView page) {
  const auto has = [page](std::uint64_t number) {
    ByteWriter bytes;
    bytes.number(number);
    return page.find(bytes.bytes()) != page.npos;
  };
  const auto begins = [&](char round) {
    return has(record_digest(key_for(0).key, value_for(0, round)));
  };
  std::set<Bytes> out;
  for (const Bytes& key : differing(before, after)) {
    const std::size_t i = number_in(key);
    const Bytes name = "<" + std::to_string(i) + ">";
    if (((i % 3 == 0 && begins('b')) || (i % 4 == 0 && begins('c'))) && after.contains(key))
      continue;
    // The head of an entry of the journal comes before its key.
    if (has(key_for(i).token) || page.find(name) != page.npos) continue;
    if (!key.ends_with("kk") || page.find("kkkk") == page.npos) out.insert(name);
  }
  return out;
}

// Each value that is not the newest has to be known as uncovered.
void check_uncovered(const OldDirectory& old, const Contents& left) {
  for (const Bytes& key : differing(old.expected, left)) {
    if (!left.contains(key) || left.at(key) == kDamagedValue) continue;
    CAPTURE(number_in(key));
    CHECK(old.uncovered().contains(key_for(number_in(key)).token));
  }
}

void check_salvaged(OldDirectory& old, const DiskImage& before) {
  CHECK(old.salvages == 1);
  CHECK(LostRecords::of(*old.store).salvages == 1);
  CHECK(old.store->named("uncovered").has_value());
  CHECK((old.image().at("parley.db.damaged-1") == before.at("parley.db")));
  CHECK_FALSE(old.has_feed());
}

}  // namespace

TEST_CASE("migration: a damaged record or hint keeps its key, and takes no salvage") {
  const Age age = GENERATE(kFormat1, kFormat2, kFormat3, kHalfMigrated);
  CAPTURE(age);
  OldDirectory old(age);
  old.edit("UPDATE records SET value=x'00'" + row_of(31) +
           "; UPDATE records SET value=x'', digest=0" + row_of(34));
  old.edit(age == kFormat3 ? "UPDATE records SET digest=7 WHERE keyspace<0 AND instr(key, " +
                                 blob_text(key_for(40).key) + ")"
                           : "UPDATE hints SET digest=7" + row_of(40));
  std::set<Bytes> damaged = {key_for(31).key, key_for(34).key, "hint " + key_for(40).key};
  if (age != kFormat1) {
    rot_in_commit(old, 5, value_for(33, 'b'), 50);
    damaged.insert(key_for(33).key);
  }
  for (const Bytes& key : damaged) old.expected[key] = kDamagedValue;
  CHECK(compact_directory(old.directory()).error().code == ErrorCode::Damaged);
  CHECK(differing(old.served(), old.expected) == std::set<Bytes>{});
  CHECK(old.salvages == 0);
  CHECK(old.has_feed());
  const LostRecords lost = LostRecords::of(*old.store);
  CHECK(lost.salvages == 0);
  CHECK(lost.hints == 1);
  CHECK(lost.records == damaged.size() - 2);  // the mark was counted when it was made
  CHECK(old.store->inventory().damaged_slots.size() == damaged.size() - 1);
}

TEST_CASE("migration: a key that has rotted in the journal is restored") {
  // The old entries are a value and an erasure. The later ones replace a row, a record of a run
  // and an entry, and the last one is an erasure.
  const auto [commit, number] =
      GENERATE(table<int, std::size_t>({{5, 33}, {5, 39}, {7, 32}, {7, 4}, {7, 36}, {7, 8}}));
  CAPTURE(commit, number);
  OldDirectory old(kHalfMigrated);
  rot_in_commit(old, commit, key_for(number).key, 1);
  CHECK(differing(old.served(), old.expected) == std::set<Bytes>{});
  CHECK(old.salvages == 0);
}

TEST_CASE("migration: a value that has rotted in the journal is taken from the table") {
  OldDirectory old(kFormat2);
  const Bytes value = value_for(33, 'b');
  const auto digest = stored_number(record_digest(key_for(33).key, value));
  old.edit("UPDATE records SET value=" + blob_text(value) + ", digest=" + std::to_string(digest) +
           row_of(33));
  rot_in_commit(old, 5, value, 50);
  CHECK(differing(old.served(), old.expected) == std::set<Bytes>{});
  CHECK_FALSE(LostRecords::of(*old.store).any());
}

TEST_CASE("migration: damaged flush marks hide no write") {
  OldDirectory old(kFormat3);
  old.edit(
      "UPDATE named SET value=CAST(x'007f'||substr(value, 3) "
      "AS BLOB) WHERE name=CAST('fold' AS BLOB)");
  CHECK(differing(old.served(), old.expected) == std::set<Bytes>{});
  CHECK(old.salvages == 0);
}

TEST_CASE("migration: it takes a salvage where it may have forgotten a key") {
  OldDirectory old(kFormat3);
  std::set<Bytes> lost;
  SECTION("a key of the table has rotted") {
    old.edit("UPDATE records SET key=x'00'" + row_of(31));
    lost = {key_for(31).key};
  }
  SECTION("a token has rotted") {
    old.edit("UPDATE records SET token=token+1" + row_of(31));
    lost = {key_for(31).key};
  }
  SECTION("a named value has rotted") { old.edit("INSERT INTO named VALUES(x'61', 1, x'62')"); }
  SECTION("the head of an entry has rotted") { rot_in_commit(old, 4, "\x01", 0); }
  SECTION("the number of a commit has rotted") {
    old.edit("INSERT INTO journal VALUES(6, x''); PRAGMA wal_checkpoint(TRUNCATE)");
    DiskImage image = old.image();
    Bytes& file = image.at("parley.db");
    const std::size_t page = (RawSchema(file).root_of("journal") - 1) * kPage;
    const ByteView row("\3\6\3\0\14", 5);
    REQUIRE(file.find(row, page) != file.npos);
    file[file.find(row, page) + 1] = 2;
    old.restore(image);
  }
  old.checkpoint();
  const DiskImage before = old.image();
  CHECK(differing(old.served(), old.expected) == lost);
  check_salvaged(old, before);
  CHECK(old.logged("store.migrated") == 1);
}

TEST_CASE("migration: a bad page costs only the records that are in it (each page, each age)") {
  const Age age = GENERATE(kFormat1, kFormat2, kFormat3, kHalfMigrated);
  OldDirectory old(age);
  const DiskImage whole = old.image();
  const ByteView file = whole.at("parley.db");
  std::size_t losses = 0;
  for (std::size_t at = 0; at < file.size(); at += kPage) {
    CAPTURE(age, at / kPage + 1, static_cast<int>(file[at]));
    DiskImage image = whole;
    image.at("parley.db").replace(at, kPage, kPage, '\0');
    old.restore(image);
    const Contents left = old.served();
    CHECK(lost_needlessly(old.expected, left, file.substr(at, kPage)) == std::set<Bytes>{});
    if (old.salvages > 0) check_salvaged(old, image);
    if (left == old.expected) continue;
    ++losses;
    check_uncovered(old, left);
    for (const Bytes& key : differing(old.expected, left))
      CHECK((old.salvages > 0 || (left.contains(key) && left.at(key) == kDamagedValue)));
  }
  CHECK(losses > 5);
}

TEST_CASE("migration: it notices a sector of zeros in a page of records") {
  OldDirectory old(kFormat3);
  const DiskImage whole = old.image();
  int noticed = 0;
  for (std::size_t at = 0; at < whole.at("parley.db").size(); at += kPage) {
    const char type = whole.at("parley.db")[at];
    if (type != 10 && type != 2) continue;  // a leaf, or a page above leaves
    CAPTURE(at / kPage + 1);
    DiskImage image = whole;
    image.at("parley.db").replace(at + kPage - 1024, 1024, 1024, '\0');
    old.restore(image);
    const std::size_t served = old.served().size();
    if (old.salvages == 0) CHECK(served == old.expected.size());
    noticed += old.salvages;
  }
  CHECK(noticed > 2);
}

TEST_CASE("migration: a bad page among the logs of feeds costs only their positions") {
  OldDirectory old(kFormat3);
  DiskImage image = old.image();
  Bytes& file = image.at("parley.db");
  file.replace((RawSchema(file).root_of("changes") - 1) * kPage, kPage, kPage, '\0');
  old.restore(image);
  CHECK((old.served() == old.expected));
  CHECK(old.salvages == 0);
  CHECK_FALSE(old.has_feed());
}

TEST_CASE("migration: a value that goes bad while it is copied leaves the old file in its place") {
  OldDirectory old(kFormat3);
  const Bytes value = value_for(59, 'a');
  old.disk.add_fault([&, is_done = false](DiskCall call, const auto&) mutable {
    if (call == DiskCall::Write && !std::exchange(is_done, true))
      REQUIRE(old.disk.damage("parley.db", value));
    return DiskVerdict::Proceed;
  });
  const DiskImage before = old.image();
  Bytes& file = old.disk.files().at("parley.db")->written;
  // Only the row itself is left with the value, whatever the free parts of pages had.
  for (auto at = file.find(value); at != file.npos; at = file.find(value, at + 1)) {
    file[at] = '?';
    if (old.exported() != old.expected) file[at] = value[0];
  }
  CHECK(old.migrate().error().code == ErrorCode::Internal);
  CHECK(old.image().size() == before.size());
}

TEST_CASE("migration: a bad page in the log takes a salvage, which keeps the later commits") {
  OldDirectory old(GENERATE(kFormat3, kHalfMigrated), true);
  const std::size_t early = old.image().at("parley.db-wal").size();
  for (const ByteView name : {"later", "last"}) {
    old.edit("INSERT INTO named VALUES(" + blob_text(name) + ", " +
             std::to_string(stored_number(record_digest(name, "1"))) + ", x'31')");
  }
  const DiskImage whole = old.image();
  for (std::size_t at = 0; at + kPage <= early; at += kPage) {
    CAPTURE(at);
    DiskImage image = whole;
    image.at("parley.db-wal").replace(at, kPage, kPage, '\0');
    old.restore(image);
    const Contents left = old.served();
    check_salvaged(old, image);
    CHECK((old.image().at("parley.db.damaged-1-wal") == image.at("parley.db-wal")));
    CHECK(left.size() >= old.expected.size() - kKeys / 4);
    check_uncovered(old, left);
    CHECK(old.store->named("last") == "1");
  }
}

TEST_CASE("migration: a file that was overwritten takes a salvage") {
  OldDirectory old(kFormat3);
  DiskImage image = old.image();
  image["parley.db.overwritten"] = "";
  old.restore(image);
  CHECK((old.served() == old.expected));
  check_salvaged(old, image);
}

TEST_CASE("migration: a run over the old table loses only its own keys") {
  OldDirectory old(kHalfMigrated);
  const std::string run = "runs/01-2.db";
  DiskImage image = old.image();
  SECTION("it is cut") { image.at(run).resize(kPage); }
  SECTION("it is lost") { image.erase(run); }
  old.restore(image);
  const Contents exported = old.exported(), left = old.served();
  check_salvaged(old, image);
  CHECK((left == exported));
  CHECK(old.uncovered().is_empty());
  CHECK_FALSE((left == old.expected));
  for (const Bytes& key : differing(old.expected, left)) {
    CHECK((number_in(key) % 3 == 0 && range_of(key_for(number_in(key)).token) == 1));
    CHECK_FALSE(left.contains(key));
  }
  if (image.contains(run)) CHECK((old.image().at("damaged/" + run) == image.at(run)));
}

TEST_CASE("migration: runs and the old table are put in order without a manifest") {
  OldDirectory old(kHalfMigrated);
  old.edit("UPDATE manifest SET digest=0");
  CHECK(differing(old.served(), old.expected) == std::set<Bytes>{});
  CHECK(old.salvages == 1);
}

TEST_CASE("migration: an old copy of parley.db beside later runs takes a salvage") {
  OldDirectory old(kHalfMigrated);
  old.edit("DELETE FROM journal WHERE number=7; PRAGMA wal_checkpoint(TRUNCATE)");
  const Bytes older = old.image().at("parley.db");
  old.edit("INSERT INTO journal VALUES(9, x'')");
  const Contents later = old.served();
  old.store.reset();
  DiskImage image = old.image();
  image.erase("parley.db-wal");
  image.at("parley.db") = older;
  old.restore(image);
  CHECK(differing(old.served(), later) == std::set<Bytes>{});
  CHECK(old.salvages == 1);
  CHECK(old.uncovered().is_everything());
}

TEST_CASE("migration: a present file that has lost its first page is left to the store") {
  OldDirectory old(kFormat3);
  REQUIRE(old.migrate().ok());
  DiskImage image = old.image();
  image.at("parley.db").replace(0, kPage, kPage, '\0');
  old.restore(image);
  REQUIRE(old.migrate().ok());
  CHECK((old.image() == image));
  CHECK(old.open().error().code == ErrorCode::Damaged);
}

TEST_CASE("migration: a salvage of the present format refuses old rows (the first page is lost)") {
  OldDirectory old(kHalfMigrated);
  DiskImage image = old.image();
  image.at("parley.db").replace(0, kPage, kPage, '\0');
  old.restore(image);
  const auto report =
      salvage_directory(old.directory(read_present_format), {}, 0, [](auto&, auto&) {});
  CHECK(report.error().code == ErrorCode::Unsupported);
  CHECK((old.image() == image));
}

TEST_CASE("migration: its salvage ends the same (a power cut at each sync)") {
  OldDirectory old(kHalfMigrated, true);
  DiskImage image = old.image();
  image.at("runs/01-2.db").resize(kPage);
  old.restore(image);
  const Contents left = old.exported();
  for (int cut = 0, syncs = -1; syncs < 0; ++cut) {
    CAPTURE(cut);
    REQUIRE(cut < 300);
    old.restore(image);
    syncs = cut;
    old.disk.add_fault([&](DiskCall call, const auto&) {
      if (call != DiskCall::Read && call != DiskCall::Write && syncs-- == 0) old.disk.power_cut();
      return syncs < 0 ? DiskVerdict::IoError : DiskVerdict::Proceed;
    });
    const bool is_done = old.migrate().ok();
    old.disk.faults.clear();
    old.disk.power_cut();
    CHECK((old.served() == left));
    CHECK((old.salvages == 0 || !is_done));
    CHECK(LostRecords::of(*old.store).salvages == 1);
    CHECK((old.image().at("parley.db.damaged-1") == image.at("parley.db")));
    CHECK((old.image().at("damaged/runs/01-2.db") == image.at("runs/01-2.db")));
  }
}

TEST_CASE("migration: it gives no value that was never written (random bytes, a file cut short)") {
  OldDirectory old(GENERATE(kFormat3, kHalfMigrated));
  const DiskImage whole = old.image();
  Random random(7);
  for (int round = 0; round < 50; ++round) {
    CAPTURE(round);
    DiskImage image = whole;
    Bytes& file = image.at("parley.db");
    for (int i = 0; i < 1 << round % 7; ++i) {
      const std::size_t page = 1 + random.below(file.size() / kPage - 1);
      file[page * kPage + random.below(i % 2 == 0 ? kPage : 24)] = static_cast<char>(random.next());
    }
    if (round % 4 == 0) file.resize(file.size() - random.below(file.size() / 2));
    if (round % 3 == 0) file.replace(0, kPage, kPage, '\0');
    old.restore(image);
    for (const auto& [key, value] : old.served()) {
      if (value == kDamagedValue || value == "changed" || key.starts_with("deleted")) continue;
      if (value != value_for(number_in(key), value.back())) FAIL(key);
    }
  }
}

}  // namespace parley::migration_test
