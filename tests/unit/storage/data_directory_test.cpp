// A data directory outlives a power cut, and others cannot read it.
#include "storage/disk/data_directory.h"

#include <sys/stat.h>

#include <fstream>

#include "storage/disk/linux_file_system.h"
#include "tests/unit/storage/log_lines.h"
#include "tests/unit/storage/store_case.h"

using namespace parley;
using namespace parley::storage_test;
namespace fs = std::filesystem;

namespace {

unsigned mode_of(const std::string& path) {
  struct stat found {};
  return stat(path.c_str(), &found) == 0 ? found.st_mode & 07777 : 0;
}

}  // namespace

TEST_CASE("data directory: every level above a new one is synced, whoever made it") {
  fake::TempDirectory scratch;
  const std::string made_before = scratch.path() + "/a";
  fs::create_directory(made_before);
  const std::string directory = made_before + "/b/c/d";
  struct : LinuxFileSystem {
    Errno fsync(int file) override {
      synced.push_back(fs::read_symlink("/proc/self/fd/" + std::to_string(file)));
      return 0;
    }
    std::vector<fs::path> synced;
  } system;
  std::vector<fs::path>& synced = system.synced;
  const std::string spelled = GENERATE("", "/", "/../d", "/.");
  REQUIRE(make_data_directory(directory + spelled, system).ok());
  CHECK(fs::is_directory(directory));
  for (const std::string& level :
       {scratch.path(), made_before, made_before + "/b", made_before + "/b/c"}) {
    INFO(level);
    CHECK(std::find(synced.begin(), synced.end(), fs::canonical(level)) != synced.end());
  }
  CHECK(mode_of(directory) == 0700);

  // With a database in it all this was done.
  std::ofstream(directory + "/parley.db") << "x";
  synced.clear();
  REQUIRE(make_data_directory(directory, system).ok());
  CHECK(synced.empty());
}

TEST_CASE("data directory: levels above a new one are open to others as far as the umask says") {
  fake::TempDirectory scratch;
  const mode_t before = umask(027);
  const Status made = make_data_directory(scratch.path() + "/a/b/c");
  umask(before);
  REQUIRE(made.ok());
  CHECK(mode_of(scratch.path() + "/a") == 0750);
  CHECK(mode_of(scratch.path() + "/a/b") == 0750);
  CHECK(mode_of(scratch.path() + "/a/b/c") == 0700);
}

TEST_CASE("data directory: what is new is its owner's alone") {
  fake::World world;
  MetricRegistry metrics;
  fake::TempDirectory scratch;
  const std::string directory = scratch.path() + "/new";
  auto store = open_sqlite_store_with({}, directory, {}, world.node("127.0.0.1").loop(), Logger{},
                                      metrics, nullptr);
  REQUIRE(store.ok());
  CHECK(mode_of(directory) == 0700);
  int files = 0;
  for (const auto& entry : fs::directory_iterator(directory)) {
    INFO(entry.path());
    CHECK(mode_of(entry.path()) == 0600);
    ++files;
  }
  CHECK(files == 4);  // the database, its log, their index, the lock
}

TEST_CASE(
    "data directory: one of an earlier version is closed to others, and the log says so once") {
  fake::TempDirectory scratch;
  const std::string& directory = scratch.path();
  fs::permissions(directory, fs::perms(0755));
  for (const char* name : {"parley.db", "parley.db-wal", "parley.lock", "console-token"}) {
    std::ofstream(directory + "/" + name) << "x";
    fs::permissions(directory + "/" + name, fs::perms(0644));
  }
  Lines lines;
  close_to_others(directory, Logger(lines, "storage"));
  CHECK(mode_of(directory) == 0700);
  CHECK(mode_of(directory + "/parley.db") == 0600);
  CHECK(mode_of(directory + "/parley.db-wal") == 0600);
  CHECK(mode_of(directory + "/console-token") == 0600);
  REQUIRE(lines.all.size() == 1);
  CHECK(lines.all[0] ==
        "store.closed_to_others directory=" + directory + " mode_before=0755 files=4");
  close_to_others(directory, Logger(lines, "storage"));
  CHECK(lines.all.size() == 1);
}

TEST_CASE("data directory: one that others use too keeps its mode, and a warning says why") {
  fake::TempDirectory scratch;
  const std::string& directory = scratch.path();
  fs::permissions(directory, fs::perms(0777));
  std::ofstream(directory + "/parley.db") << "x";
  std::ofstream(directory + "/theirs") << "x";
  fs::permissions(directory + "/theirs", fs::perms(0644));
  Lines lines;
  close_to_others(directory, Logger(lines, "storage"));
  CHECK(mode_of(directory) == 0777);
  CHECK(mode_of(directory + "/theirs") == 0644);
  CHECK(mode_of(directory + "/parley.db") == 0600);
  REQUIRE(lines.all.size() == 2);
  CHECK(lines.all[0] ==
        "warn store.open_to_others path=" + directory + " mode=0777 reason=it also holds theirs");
}

// Such as /tmp in a new container, which is empty.
TEST_CASE("data directory: one that is meant for all users stays open to them") {
  fake::TempDirectory scratch;
  const std::string& directory = scratch.path();
  fs::permissions(directory, fs::perms(01777));
  std::ofstream(directory + "/parley.db") << "x";
  Lines lines;
  close_to_others(directory, Logger(lines, "storage"));
  CHECK(mode_of(directory) == 01777);
  CHECK(mode_of(directory + "/parley.db") == 0600);
  REQUIRE(lines.all.size() == 2);
  CHECK(lines.all[0] == "warn store.open_to_others path=" + directory +
                            " mode=1777 reason=it is meant for all users, as /tmp is");
}
