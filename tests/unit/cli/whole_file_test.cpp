// The file of an export: its name, its permissions, and what is left if it is not finished.
#include "tools/cli/transfer/whole_file.h"

#include <sys/wait.h>
#include <unistd.h>

#include <csignal>

#include "tests/catch.h"
#include "tools/local/process.h"

namespace parley::cli {
namespace {

namespace fs = std::filesystem;

void save(const std::string& name, ByteView text, bool unnamed) {
  WholeFile file(name);
  REQUIRE((file.open(unnamed).ok() && file.write(text).ok() && file.keep().ok()));
}

TEST_CASE("export file: of two with one name each is whole, and the last one stays", "[cli]") {
  const bool unnamed = GENERATE(true, false);
  const local::ScratchDirectory folder;
  const std::string name = folder.path() + "/out", half(10'000, 'x');
  WholeFile slow(name);
  REQUIRE((slow.open(unnamed).ok() && slow.write(half).ok()));
  save(name, "quick", unnamed);
  REQUIRE(slow.write(half).ok());
  CHECK(local::read_file(name) == "quick");
  REQUIRE(slow.keep().ok());
  CHECK(local::read_file(name) == half + half);
  fs::remove(name);
  CHECK(fs::is_empty(folder.path()));
}

TEST_CASE("export file: a new one is private, and permissions and symbolic links stay", "[cli]") {
  const bool unnamed = GENERATE(true, false);
  const local::ScratchDirectory folder;
  const std::string link = folder.path() + "/link", name = folder.path() + "/out";
  fs::create_symlink("out", link);
  save(link, "old", unnamed);
  CHECK(fs::status(name).permissions() == (fs::perms::owner_read | fs::perms::owner_write));
  const auto permissions = fs::perms::owner_read | fs::perms::owner_write | fs::perms::group_read;
  fs::permissions(name, permissions);
  save(link, "new", unnamed);
  CHECK(fs::is_symlink(link));
  CHECK(local::read_file(name) == "new");
  CHECK(fs::status(name).permissions() == permissions);
}

TEST_CASE("export file: nothing is left of one that fails or is ended by a signal", "[cli]") {
  const bool unnamed = GENERATE(true, false);
  const local::ScratchDirectory folder;
  const std::string name = folder.path() + "/out";
  REQUIRE(WholeFile(name).open(unnamed).ok());
  const pid_t child = fork();
  if (child == 0) {
    std::signal(SIGTERM, SIG_DFL);
    WholeFile file(name);
    if (file.open(unnamed)) std::raise(SIGTERM);
    _exit(1);
  }
  int status = 0;
  REQUIRE(waitpid(child, &status, 0) == child);
  CHECK(WIFSIGNALED(status));
  CHECK(fs::is_empty(folder.path()));
}

}  // namespace
}  // namespace parley::cli
