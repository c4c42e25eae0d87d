#include "tests/unit/migration/old_directory.h"

#include "base/partitioner.h"
#include "storage/changes/change_writer.h"
#include "storage/journal_entry.h"
#include "storage/run/run_writer.h"
#include "storage/sqlite/sqlite_rows.h"
#include "tests/fake/old_file.h"

namespace parley::migration_test {
namespace {

constexpr const char *kFolder = "/one", *kPath = "/one/parley.db";
constexpr WallTime kCreated{77};

Connection open_old_file() {
  Connection file = open_reading(kPath, sim::SimVfs::kName);
  file.exec("PRAGMA query_only=OFF");
  return file;
}

// A value is due at the number of its key, plus one.
DueTimes times_of_number(KeyspaceNumber, ByteView value) {
  return {static_cast<std::int64_t>(number_in(Bytes(value))) + 1};
}

Bytes name_of_hint(std::size_t number) { return "hint " + key_for(number).key; }

// The records that stand for the contents of one range.
std::map<RecordKey, Bytes> records_in(const Contents& contents, RangeNumber range) {
  std::map<RecordKey, Bytes> out;
  for (const auto& [name, value] : contents) {
    const RecordKey& key = key_for(number_in(name));
    if (range_of(key.token) != range) continue;
    if (name == key.key) {
      out[key] = value;
    } else {
      out[hint_record_key({{}, key})] = hint_record_value({0, kCreated, true}, value);
    }
  }
  return out;
}

// An empty value is an erasure.
RunInfo write_run(RunFiles& files, const RunName& name, const RunLabel& label,
                  const std::map<RecordKey, Bytes>& records) {
  RunWriter writer(files, name, label, false);
  for (const auto& [key, value] : records) {
    writer.add(value.empty() ? RunEntry{key}
                             : RunEntry{key, Condition::Sound, record_digest(key.key, value)},
               value);
  }
  return writer.finish()->info();
}

void note_hint(const HintRow& row, Contents& out) {
  const bool is_whole = row.sole && row.created == kCreated;
  out["hint " + row.key.record.key] = row.damaged ? kDamagedValue
                                      : is_whole  ? row.value
                                                  : "changed";
}

}  // namespace

const RecordKey& key_for(std::size_t number) {
  static const auto keys = [] {
    std::vector<RecordKey> all;
    for (std::size_t salt = 0; all.size() < kKeys; ++salt) {
      const std::size_t i = all.size();
      const Bytes key =
          "<" + std::to_string(i) + ">" + std::to_string(salt) + Bytes(i % 29 == 0 ? 1500 : 1, 'k');
      const Token token = kWholeKeys.token_of(key);
      if (range_of(token) == 4 * i / kKeys) all.push_back({kDefaultKeyspace, token, key});
    }
    return all;
  }();
  return keys.at(number);
}

std::size_t number_in(const Bytes& key) { return std::stoul(key.substr(key.find('<') + 1, 3)); }

Bytes value_for(std::size_t number, char round) {
  const std::size_t size = number % 40 == 1 ? 14'000U : number % 5 == 0 ? 1500U : 150U;
  Bytes value;
  for (std::uint64_t part = number; value.size() < size; part = hash64("part", part))
    value += "<" + std::to_string(number) + ">" + std::to_string(part) + round;
  return value;
}

std::set<Bytes> differing(const Contents& a, const Contents& b) {
  std::vector<std::pair<Bytes, Bytes>> rows;
  std::ranges::set_symmetric_difference(a, b, std::back_inserter(rows));
  std::set<Bytes> out;
  for (const auto& [key, value] : rows) out.insert(key);
  return out;
}

OldDirectory::OldDirectory(Age age, bool keeps_log) {
  vfs_.mount(kFolder, disk);
  for (std::size_t i = 0; i < kKeys; ++i) {
    expected[key_for(i).key] = value_for(i, 'a');
    if (i % 10 == 0) expected[name_of_hint(i)] = value_for(i, 'a');
  }
  const Contents table = expected;
  write_table(age);
  {
    const Connection file = open_old_file();
    write_feed(file);
    if (age >= kHalfMigrated) write_runs(file, age, table);
    if (age >= kHalfMigrated) write_later_commit(file);
  }
  if (!keeps_log) checkpoint();
  for (const auto& [name, file] : disk.files()) disk.sync(*file);
}

void OldDirectory::write_table(Age age) {
  const int format = age == kTablesDropped ? 3 : age > kFormat3 ? 2 : age;
  fake::OldFile file(kPath, format, sim::SimVfs::kName);
  // Free pages have rows that must not come back.
  file.exec("PRAGMA secure_delete=OFF");
  for (std::size_t i = 0; i < kKeys; i += 2) {
    const Bytes key = "deleted " + key_for(i).key;
    file.put({kDefaultKeyspace, kWholeKeys.token_of(key), key}, key + Bytes(600, 'd'));
  }
  file.exec("COMMIT; BEGIN");
  for (std::size_t i = 0; i < kKeys; ++i) {
    if (age == kHalfwayTo3 && i == kKeys / 2) file.raise_to(3);
    file.put(key_for(i), value_for(i, 'a'));
    if (i % 10 == 0) file.put_hint({{}, key_for(i)}, value_for(i, 'a'), kCreated, true);
  }
  file.exec("DELETE FROM records WHERE substr(key, 1, 7)=CAST('deleted' AS BLOB)");
  file.put_named("identity", "me");
  if (format > 1) {
    std::vector<std::pair<RecordKey, Bytes>> entries;
    for (std::size_t i = 0; i < kKeys; i += 3) {
      const RecordKey& key = key_for(i);
      entries.emplace_back(key, expected[key.key] = i % 9 == 3 ? "" : value_for(i, 'b'));
      if (i % 9 == 3) expected.erase(key.key);
    }
    file.put_commit(4, {{key_for(2), value_for(2, 'a')}});
    file.put_commit(commits = 5, entries);
    file.put_marks({{4}});
  }
  file.finish();
}

void OldDirectory::write_feed(const Connection& file) {
  ChangeWriter writer(file);
  for (const std::size_t first : {0U, 30U}) {
    if (first > 0) position_ = writer.heads().at(kDefaultKeyspace).end;
    file.exec("BEGIN");
    writer.configure({{{kDefaultKeyspace, 1_MiB}}, 1});
    for (std::size_t i = first; i < first + 30; ++i)
      writer.add(Version(key_for(i), Found{Condition::Sound, "value", 1}));
    writer.before_commit(true);
    file.exec("COMMIT");
    writer.after_commit();
  }
}

// As a release from 0.4 to 0.6 does it.
void OldDirectory::write_runs(const Connection& file, Age age, const Contents& table) {
  RunFiles files(directory().settings, kFolder, 1_MiB);
  file.exec(
      "BEGIN; PRAGMA user_version=4; DELETE FROM named WHERE name=CAST('fold' AS BLOB);"
      "CREATE TABLE manifest(range INTEGER NOT NULL PRIMARY KEY, digest INTEGER NOT NULL, "
      "value BLOB NOT NULL) STRICT");
  for (RangeNumber range = 0; range < kRanges; ++range) {
    ManifestRow row{range, 5, 5};
    auto records = records_in(expected, range);
    if (age == kHalfMigrated && range < 3)
      row.old_rows = range == 0 ? OldRows::Drained : OldRows::Needed;
    if (row.old_rows != OldRows::Needed) {
      if (range < 4) row.runs = {{write_run(files, {range, range + 1}, {0, 5, true}, records)}};
    } else if (range == 1) {
      for (const auto& [key, value] : records_in(table, range)) {
        if (records[key] == value) records.erase(key);
      }
      row.runs = {{write_run(files, {range, range + 1}, {1, 5, false}, records)}};
    } else {
      row.flush_mark = 4;
    }
    put_manifest_row(file, row);
  }
  const std::string done =
      " WHERE token>=" + std::to_string(migration::stored_token(first_token_of(3)));
  file.exec(age == kHalfMigrated ? "DELETE FROM records" + done + "; DELETE FROM hints" + done
                                 : "DROP TABLE records; DROP TABLE hints; DROP TABLE blobs");
  file.exec("COMMIT");
}

void OldDirectory::write_later_commit(const Connection& file) {
  ByteWriter entries;
  for (std::size_t i = 0; i < kKeys; i += 4) {
    const RecordKey& key = key_for(i);
    const Bytes value = i % 32 == 8 ? "" : value_for(i, 'c');
    const Bytes before = std::exchange(expected[key.key], value);
    if (value.empty()) expected.erase(key.key);
    const Found found{Condition::Sound, value, record_digest(key.key, value)};
    const Stored replaced{record_digest(key.key, before),
                          static_cast<std::uint32_t>(before.size())};
    append_entry(entries, Version(key, value.empty() ? Found{} : found),
                 before.empty() ? Stored{} : replaced);
  }
  WriterRows(file).append_journal(commits = 7, entries.bytes());
}

ClosedDirectory OldDirectory::directory(ReadFile read_file) {
  ClosedDirectory out{kFolder, vfs_.settings(kFolder), [this] { ++reports; }, read_file};
  out.settings.due_times = times_of_number;
  return out;
}

void OldDirectory::restore(const DiskImage& image) {
  store.reset();
  disk.restore(image);
}

void OldDirectory::edit(const std::string& sql) {
  open_old_file().exec(sql);
  for (const auto& [name, file] : disk.files()) disk.sync(*file);
}

std::int64_t OldDirectory::number(const std::string& sql) { return open_old_file().number(sql); }

std::vector<ManifestRow> OldDirectory::manifest() { return read_manifest(open_old_file()); }

Status OldDirectory::migrate() {
  store.reset();
  salvages = reports = 0;
  const auto salvage = [this](const ClosedDirectory& closed, const Error& damage) -> Status {
    ++salvages;
    const auto report =
        salvage_directory(closed, damage, 0, [](NamedValues& named, const Uncovered& uncovered) {
          named["uncovered"] = uncovered.encode();
        });
    return report ? Status(Done{}) : report.error();
  };
  return migration::migrate_database(directory(read_present_format), salvage,
                                     Logger(log_, "store"));
}

Status OldDirectory::open() {
  store.reset();
  metrics_ = {};
  auto opened = open_sqlite_store_with(directory().settings, kFolder, {}, loop_, {}, metrics_,
                                       [](const Error& error) { FAIL_CHECK(error.message); });
  if (!opened) return opened.error();
  store = std::move(*opened);
  return Done{};
}

Contents OldDirectory::served() {
  Status done = migrate();
  if (done) done = open();
  if (!done) FAIL(done.error().message);
  return list();
}

Contents OldDirectory::list() {
  Contents out;
  std::map<Slot, std::uint64_t> sums;
  for (const auto& [slot, sum] : store->take_slot_digests(kDefaultKeyspace)) sums[slot] += sum;
  int waiting = 2;
  std::set<Slot> with_rot;  // a rotten value counts until it is met
  store->scan({KeyInterval{}, 1000, 64_MiB}, [&](const auto& rows) {
    --waiting;
    for (const auto& [key, found] : *rows) {
      out[key.key] = found.digest == 0 ? kDamagedValue : found.value;
      sums[slot_of(key.token)] -= slot_term(key.token, key.key, found.digest);
      if (found.digest == 0 && may_have_rot) with_rot.insert(slot_of(key.token));
    }
  });
  store->list_hints({}, {}, 1000, 64_MiB, [&](const auto& rows) {
    --waiting;
    for (const HintRow& row : *rows) note_hint(row, out);
  });
  REQUIRE(world_.run_until([&] { return waiting == 0; }, 10s));
  std::erase_if(sums,
                [&](const auto& one) { return one.second == 0 || with_rot.contains(one.first); });
  CHECK(sums.size() == 0);
  return out;
}

Contents OldDirectory::exported() {
  store.reset();
  Contents out;
  const auto record = [&out](const RecordKey& key, const Found& found) {
    if (!out.emplace(key.key, found.digest == 0 ? kDamagedValue : found.value).second)
      FAIL_CHECK(key.key << " comes twice");
  };
  const auto hint = [&out](const HintRow& row) { note_hint(row, out); };
  REQUIRE(read_directory(directory(), {hint, record}).ok());
  return out;
}

Uncovered OldDirectory::uncovered() const {
  const auto all = Uncovered::decode(store->named("uncovered").value_or(""));
  REQUIRE(all.has_value());
  return all.value_or(Uncovered());
}

bool OldDirectory::has_feed() {
  ChangeLogs& logs = *store->change_logs();
  if (!logs.end(kDefaultKeyspace)) return false;
  std::optional<LogPage> page;
  logs.list(kDefaultKeyspace, position_, {}, [&page](const auto& listed) { page = *listed; });
  REQUIRE(world_.run_until([&page] { return page.has_value(); }, 10s));
  return page && page->is_last && page->entries.size() == 30 &&
         page->entries.front().key == key_for(30).key;
}

std::ptrdiff_t OldDirectory::logged(const std::string& beginning) const {
  return std::ranges::count_if(log_.all,
                               [&](const auto& line) { return line.starts_with(beginning); });
}

}  // namespace parley::migration_test
