#include "base/replace_file.h"

#include <sys/resource.h>
#include <sys/stat.h>

#include <csignal>
#include <cstdlib>
#include <filesystem>
#include <fstream>

#include "tests/catch.h"

namespace parley::replace_file_test {
namespace {

namespace fs = std::filesystem;

struct OldFile {
  OldFile() {
    REQUIRE(mkdtemp(folder.data()) != nullptr);
    path = folder + "/file";
    std::ofstream(path) << "old";
  }
  ~OldFile() {
    umask(old_umask);
    std::error_code ignored;
    fs::remove_all(folder, ignored);
  }
  std::string contents() const {
    std::ifstream in(path);
    return {std::istreambuf_iterator<char>(in), {}};
  }
  auto entries() const { return std::distance(fs::directory_iterator(folder), {}); }

  std::string folder = fs::temp_directory_path() / ("parley-replace-" + std::string(6, 'X'));
  std::string path;
  const mode_t old_umask = umask(022);
};

enum class Way { Synced, Unsynced, Private };

// The result is the error's message, or empty.
std::string replace(Way way, const std::string& path, ByteView contents) {
  const FileSync sync = way == Way::Synced ? FileSync::Yes : FileSync::No;
  const Status status = way == Way::Private ? replace_private_file(path, contents)
                                            : replace_file(path, contents, 0660, sync);
  return status ? "" : status.error().message;
}

TEST_CASE_METHOD(OldFile, "replace file: contents and permissions are the new ones", "[base]") {
  const Way way = GENERATE(Way::Synced, Way::Unsynced, Way::Private);
  const std::string text = GENERATE("", "longer");
  CHECK(replace(way, path, text).empty());
  CHECK(contents() == text);
  CHECK(fs::status(path).permissions() == fs::perms(way == Way::Private ? 0600 : 0640));
  CHECK(entries() == 1);
}

TEST_CASE_METHOD(OldFile, "replace file: the draft of a killed writer is overwritten", "[base]") {
  std::ofstream(path + kDraftEnding) << "unfinished";
  CHECK(replace(Way::Synced, path, "new").empty());
  CHECK(contents() == "new");
  CHECK(entries() == 1);
}

TEST_CASE_METHOD(OldFile, "replace file: a symbolic link is not followed", "[base]") {
  const Way way = GENERATE(Way::Synced, Way::Private);
  fs::create_symlink(path, folder + "/link");
  CHECK(replace(way, folder + "/link", "new").empty());
  CHECK_FALSE(fs::is_symlink(folder + "/link"));
  CHECK(contents() == "old");
}

TEST_CASE_METHOD(OldFile, "replace file: no draft is left (opening or renaming fails)", "[base]") {
  const Way way = GENERATE(Way::Synced, Way::Unsynced, Way::Private);
  const std::string lost = folder + "/missing/file", taken = folder + "/folder";
  fs::create_directory(taken);
  CHECK(replace(way, lost, "new") == "cannot write " + lost + ": No such file or directory");
  CHECK(replace(way, taken, "new") == "cannot write " + taken + ": Is a directory");
  CHECK(entries() == 2);
}

TEST_CASE_METHOD(OldFile, "replace file: the old file stays (only a part is written)", "[base]") {
  const Way way = GENERATE(Way::Synced, Way::Unsynced, Way::Private);
  rlimit usual{};
  REQUIRE(getrlimit(RLIMIT_FSIZE, &usual) == 0);
  const rlimit small{4, usual.rlim_max};
  const auto handler = std::signal(SIGXFSZ, SIG_IGN);
  setrlimit(RLIMIT_FSIZE, &small);
  const std::string error = replace(way, path, "more than fits");
  setrlimit(RLIMIT_FSIZE, &usual);
  std::signal(SIGXFSZ, handler);
  CHECK(error == "cannot write " + path + ": File too large");
  CHECK(contents() == "old");
  CHECK(entries() == 1);
}

TEST_CASE_METHOD(OldFile, "replace file: a draft is not renamed (its sync fails)", "[base]") {
  std::ofstream(path + kDraftEnding) << "new";
  CHECK_FALSE(sync_and_rename(-1, path + kDraftEnding, path));
  CHECK(contents() == "old");
}

TEST_CASE_METHOD(OldFile, "replace file: a folder's sync says whether it has failed", "[base]") {
  CHECK(sync_folder_of(-1, "name without a folder"));
  CHECK_FALSE(sync_folder_of(-1, folder + "/missing/file"));
}

}  // namespace
}  // namespace parley::replace_file_test
