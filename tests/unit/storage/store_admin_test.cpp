// What an operator asks of the files of an open store.
#include "storage/store_admin.h"

#include <filesystem>
#include <fstream>
#include <iterator>

#include "storage/snapshot/snapshot_check.h"
#include "tests/disk_use.h"
#include "tests/unit/storage/store_case.h"

namespace parley::storage_test {
namespace {

namespace fs = std::filesystem;

struct AdminCase : StoreCase {
  AdminCase() {
    store.settings().free_bytes = [this](const std::string&) { return free_bytes; };
    REQUIRE(store.options().memory_bytes.set(1_MiB).ok());
    store.reopen();
  }
  ~AdminCase() { store.close(); }
  AdminCase(const AdminCase&) = delete;
  AdminCase& operator=(const AdminCase&) = delete;

  static RecordKey key(int i) {
    const Bytes name = "key-" + std::to_string(1'000'000 + i);
    return record_key(name, record_digest(name, ""));
  }
  static Bytes value(int i) { return incompressible(4000, static_cast<std::uint64_t>(i)); }
  void write(int from, int to) {
    for (int i = from; i < to; ++i) REQUIRE(update(key(i), put(value(i))).ok());
  }
  void erase(int from, int to) {
    for (int i = from; i < to; ++i)
      REQUIRE(update(key(i), EraseIf{record_digest(key(i).key, value(i))})->changed);
  }
  StoreAdmin& admin() { return *store->admin(); }
  bool compacts(std::uint64_t id) {
    for (int i = 0; i < 200 && !admin().compact(id).value().is_done; ++i) world.run_for(50ms);
    return admin().compact(id)->is_done;
  }
  bool some_file_has(const Bytes& bytes) const {
    for (const auto& entry : fs::recursive_directory_iterator(store.directory())) {
      std::ifstream file(entry.path(), std::ios::binary);
      if (entry.is_regular_file() &&
          Bytes(std::istreambuf_iterator<char>(file), {}).find(bytes) != Bytes::npos)
        return true;
    }
    return false;
  }
  Status take(const SnapshotId& id, const NamedEdit& edit = {}) {
    return wait<Done>([&](auto done) {
      admin().take_snapshot(
          id, edit, [] {}, done);
    });
  }
  Status finish(const SnapshotId& id) {
    return wait<Done>([&](auto done) { admin().finish_snapshot(id, done); });
  }
  std::vector<SideFolder> folders() {
    return *wait<std::vector<SideFolder>>([&](auto done) { admin().list_folders(done); });
  }

  std::uint64_t free_bytes = 4096_MiB;
};

TEST_CASE("compact: no file keeps an erased value (in a run, and in the journal)") {
  AdminCase c;
  c.write(0, 1000);
  const std::vector<int> erased = {0, 999};
  for (const int i : erased) {
    REQUIRE(c.some_file_has(c.value(i).substr(2000, 32)));
    c.erase(i, i + 1);
  }
  REQUIRE(c.compacts(1));
  CHECK_FALSE(c.admin().compact(1)->has_kept_database);
  for (const int i : erased) CHECK_FALSE(c.some_file_has(c.value(i).substr(2000, 32)));
  CHECK_FALSE(c.some_file_has(c.key(999).key));
  c.store.reopen();
  for (int i = 0; i < 1000; ++i)
    REQUIRE(c.get(c.key(i))->value == (i % 999 == 0 ? Bytes() : c.value(i)));
}

TEST_CASE("compact: it runs by itself after large erasures (writes go on)") {
  AdminCase c;
  c.write(0, 6000);
  REQUIRE(c.compacts(1));
  const std::uint64_t before = bytes_under(c.store.directory() + "/runs");
  c.erase(0, 2000);
  for (int i = 0; i < 120; ++i) {
    c.write(10'000 + i, 10'001 + i);
    c.world.run_for(200ms);
  }
  CHECK(bytes_under(c.store.directory() + "/runs") < before * 3 / 4);
}

TEST_CASE("snapshot: it has what was committed before, whatever becomes of the store") {
  AdminCase c;
  c.write(0, 1000);
  std::optional<Status> taken;
  c.admin().take_snapshot(
      {"monday", 7}, {}, [] {}, [&](const Status& status) { taken = status; });
  c.write(1000, 1500);
  REQUIRE(c.run_until([&] { return taken.has_value(); }));
  REQUIRE(taken->ok());
  CHECK(c.folders().at(0).kind == SideFolder::Kind::UnfinishedSnapshot);
  REQUIRE(c.finish({"monday", 7}).ok());
  CHECK(c.take({"monday", 8}).error().code == ErrorCode::Exists);
  c.erase(0, 1500);
  REQUIRE(c.compacts(1));
  const SideFolder snapshot = c.folders().at(0);
  CHECK(snapshot.held_bytes > 4'000'000);

  AdminCase restored;
  restored.store.close();
  fs::remove_all(restored.store.directory());
  fs::copy(c.store.directory() + "/snapshots/monday", restored.store.directory(),
           fs::copy_options::recursive);
  restored.store.open();
  for (int i = 0; i < 1000; ++i) REQUIRE(restored.get(c.key(i))->value == c.value(i));

  CHECK(*c.wait<bool>([&](auto done) { c.admin().remove_snapshot({"monday"}, done); }));
  CHECK(c.folders().empty());
}

TEST_CASE("snapshot: a changed byte is found in each kind of file (the sizes are right)") {
  AdminCase c;
  c.write(0, 1000);
  REQUIRE(c.compacts(1));
  c.write(1000, 1001);
  REQUIRE(c.take({"monday", 7}).ok());
  const auto faults_in = [](const std::string& folder, CheckDepth depth) {
    const auto none = [](const NamedValues&) { return std::vector<std::uint32_t>(); };
    return check_snapshot({{}, folder}, none, depth).value().faults;
  };
  const std::string folder = c.store.directory() + "/snapshots/monday";
  CHECK(faults_in(folder + ".7.partial", CheckDepth::Sizes).contains("parley.snapshot"));
  REQUIRE(c.finish({"monday", 7}).ok());
  c.store.close();
  CHECK(faults_in(folder, CheckDepth::Contents).empty());

  std::map<std::string, std::string> expected;
  for (const auto& entry : fs::recursive_directory_iterator(folder)) {
    if (!entry.is_regular_file()) continue;
    std::fstream file(entry.path(), std::ios::binary | std::ios::in | std::ios::out);
    const Bytes bytes(std::istreambuf_iterator<char>(file), {});
    for (const int i : {0, 1000}) {
      const std::size_t at = bytes.find(c.value(i).substr(2000, 8));
      if (at == Bytes::npos) continue;
      file.seekp(static_cast<std::streamoff>(at)).put(static_cast<char>(~bytes[at]));
      expected[entry.path().lexically_relative(folder)] = "is damaged";
    }
  }
  REQUIRE((expected.size() == 2 && expected.contains("parley.db")));
  CHECK(faults_in(folder, CheckDepth::Sizes).empty());
  CHECK(faults_in(folder, CheckDepth::Contents) == expected);
}

TEST_CASE("snapshot: the room of a run that two of them share is added once") {
  AdminCase c;
  c.write(0, 1000);
  REQUIRE(c.compacts(1));
  for (const char* name : {"monday", "tuesday"}) REQUIRE(c.take({name, 7}).ok());
  c.erase(0, 1000);
  REQUIRE(c.compacts(2));
  const std::vector<SideFolder> both = c.folders();
  CHECK(both.at(0).added_bytes == both.at(0).held_bytes);
  CHECK(both.at(1).held_bytes - both.at(1).added_bytes > 4'000'000);
}

TEST_CASE("snapshot: a named value is changed in it, and not in the store") {
  AdminCase c;
  REQUIRE(c.wait<Done>([&](auto done) { c.store->put_named("state", "old", done); }).ok());
  REQUIRE(c.take({"monday", 7}, {"state", [](ByteView old) { return Bytes(old) + "er"; }}).ok());
  REQUIRE(c.finish({"monday", 7}).ok());
  CHECK(c.store->named("state") == "old");

  const std::string snapshot = c.store.directory() + "/snapshots/monday";
  CHECK_FALSE(fs::exists(snapshot + "/parley.db-wal"));
  AdminCase restored;
  restored.store.close();
  fs::remove_all(restored.store.directory());
  fs::copy(snapshot, restored.store.directory(), fs::copy_options::recursive);
  restored.store.open();
  CHECK(restored.store->named("state") == "older");
}

TEST_CASE("compact: it is refused (a snapshot would keep the room of the old runs)") {
  AdminCase c;
  c.write(0, 1000);
  REQUIRE(c.compacts(1));
  REQUIRE(c.take({"monday", 7}).ok());
  c.free_bytes = c.store.options().min_free_bytes() + 16_MiB;
  c.write(1000, 1001);
  c.world.run_for(2s);
  CHECK(c.admin().compact(2).error().code == ErrorCode::DiskFull);
  CHECK(*c.wait<bool>([&](auto done) { c.admin().remove_snapshot({"monday", 7}, done); }));
  CHECK(c.compacts(2));
}

TEST_CASE("snapshot: a command that fails removes only its own (two have one name)") {
  AdminCase c;
  for (const std::uint32_t token : {7U, 8U}) REQUIRE(c.take({"monday", token}).ok());
  REQUIRE(c.finish({"monday", 7}).ok());
  CHECK_FALSE(c.finish({"monday", 8}).ok());
  CHECK(*c.wait<bool>([&](auto done) { c.admin().remove_snapshot({"monday", 8}, done); }));
  REQUIRE(c.folders().size() == 1);
  CHECK(c.folders().at(0).kind == SideFolder::Kind::Snapshot);
  CHECK(*c.wait<bool>([&](auto done) { c.admin().remove_snapshot({"monday", 7}, done); }));
  CHECK(c.folders().empty());
}

TEST_CASE("aborted joins: a folder that is kept or renamed stays for good") {
  AdminCase c;
  for (const char* name : {"2.left", "2.left.2", "3.left.keep"}) {
    fs::create_directories(c.store.directory() + "/nodes/" + name);
    std::ofstream(c.store.directory() + "/nodes/" + name + "/parley.aborted") << "owners";
  }
  for (const SideFolder& folder : c.folders()) {
    const bool keeps = folder.path.ends_with("2.left.2");
    REQUIRE(
        c.wait<Done>([&](auto done) { c.admin().settle_aborted_join(folder, keeps, done); }).ok());
  }
  const std::vector<SideFolder> left = c.folders();
  CHECK(left.size() == 2);
  for (const SideFolder& folder : left) CHECK(folder.kind == SideFolder::Kind::Other);
  CHECK_FALSE(fs::exists(c.store.directory() + "/nodes/2.left"));
}

TEST_CASE("keyspace bytes: few large values weigh more than many small ones") {
  AdminCase c;
  c.store.settings().run_sizes = {2, 1, 2, 5};
  c.store.reopen();
  for (int i = 0; i < 100; ++i) REQUIRE(c.update({1, 7, std::to_string(i)}, put(c.value(i))).ok());
  for (int i = 0; i < 400; ++i) REQUIRE(c.update({2, 7, std::to_string(i)}, put("v")).ok());
  REQUIRE(c.compacts(1));
  const auto bytes = c.admin().keyspace_bytes();
  CHECK(bytes.at(1) > 2 * bytes.at(2));
}

TEST_CASE("snapshot: none is taken (room is short)") {
  AdminCase c;
  c.write(0, 1000);
  c.free_bytes = c.store.options().min_free_bytes();
  c.world.run_for(1s);
  CHECK(c.take({"monday", 7}).error().code == ErrorCode::DiskFull);
  CHECK(c.folders().empty());
}

TEST_CASE("snapshot: a name cannot leave its folder") {
  for (const char* name : {"", ".", "..", "../x", "a/b", "-x", "a.1.partial", "a\nb"})
    CHECK_FALSE(check_snapshot_name(name).ok());
  CHECK(check_snapshot_name("2030-01-31T120000Z").ok());
}

// While a file is open for writing, XFS keeps room beyond its end.
TEST_CASE("runs: none stays open for writing") {
  AdminCase c;
  c.write(0, 1000);
  REQUIRE(c.compacts(1));
  for (int i = 0; i < 100; ++i) REQUIRE(c.get(c.key(i)).ok());
  int open_runs = 0;
  for (const auto& entry : fs::directory_iterator("/proc/self/fd")) {
    std::error_code gone;
    if (!fs::read_symlink(entry, gone).string().starts_with(c.store.directory() + "/runs/"))
      continue;
    ++open_runs;
    CHECK((entry.symlink_status().permissions() & fs::perms::owner_write) == fs::perms::none);
  }
  CHECK(open_runs > 0);
}

}  // namespace
}  // namespace parley::storage_test
