#include "storage/disk/data_directory.h"

#include <sys/file.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cstdio>
#include <cstring>
#include <system_error>
#include <tuple>
#include <vector>

namespace parley::storage {
namespace {

namespace fs = std::filesystem;

constexpr std::array<const char*, 8> kFiles = {
    "parley.db",   "parley.db-wal", "parley.db-shm",   "parley.db-journal",
    "parley.lock", "console-token", "parley.db.named", "parley.ballast"};
constexpr mode_t kOthers = S_IRWXG | S_IRWXO;

// 0: there is no such file.
mode_t mode_of(FileSystem& system, const std::string& path) {
  return system.stat(path).st_mode & 07777;
}

std::string octal(mode_t mode) {
  std::array<char, 8> text{};
  std::snprintf(text.data(), text.size(), "%04o", mode & 07777U);
  return text.data();
}

// A mount point has `lost+found`.
bool is_ours(const std::string& name) {
  return name == "lost+found" || name == "secret" || name == "runs" || name == "nodes" ||
         name == "snapshots" || name.starts_with("parley.db.") || name.starts_with("stray-") ||
         std::find(kFiles.begin(), kFiles.end(), name) != kFiles.end();
}

// Empty: the directory is Parley's alone.
std::string why_shared(FileSystem& system, const std::string& directory, mode_t mode) {
  if ((mode & S_ISVTX) != 0) return "it is meant for all users, as /tmp is";
  std::vector<std::string> names;
  system.list(directory, names);
  const auto other = std::ranges::find_if_not(names, is_ours);
  return other == names.end() ? "" : "it also holds " + *other;
}

// False: others keep their rights, and a warning says why.
bool close_one(FileSystem& system, const std::string& path, mode_t mode, const Logger& log) {
  const Errno error = system.chmod(path, mode & ~kOthers);
  if (error == 0 && (mode_of(system, path) & kOthers) == 0) return true;
  const std::string why = error == 0 ? "this file system keeps no modes" : std::strerror(error);
  log.warn("store.open_to_others", {{"path", path}, {"mode", octal(mode)}, {"reason", why}});
  return false;
}

Result<DirectoryLock> hold_lock(FileSystem& system, const std::string& directory, File file,
                                int mode) {
  Errno error = file.open_error();
  if (error == 0) error = system.flock(file.descriptor(), mode | LOCK_NB);
  if (error == 0) return std::make_unique<File>(std::move(file));
  if (error != EWOULDBLOCK) return refused_directory(directory, error);
  return invalid("data directory " + directory + ": in use by another process: end that one first");
}

}  // namespace

void sync_directory(const std::string& path, FileSystem& system) {
  const File folder(system, path, O_DIRECTORY);
  if (folder.open_error() == 0) system.fsync(folder.descriptor());
}

Error refused_directory(const std::string& directory, int number) {
  return {is_lack_of_room(number) ? ErrorCode::DiskFull : ErrorCode::InvalidArgument,
          "data directory " + directory + ": " + std::strerror(number)};
}

Status make_data_directory(const std::string& directory, FileSystem& system) {
  std::error_code code;
  const bool is_new = system.stat(directory).error != 0;
  fs::path level;
  std::vector<fs::path> above;
  for (const fs::path& name : fs::absolute(directory, code)) {
    if (name.empty()) continue;  // behind a slash at the end
    if (!level.empty()) above.push_back(level);
    level /= name;
    const Errno number = system.mkdir(level, 0777);
    if (number == 0 || number == EEXIST) continue;
    // One that is there may say something else first: a file system that is read-only.
    if (!S_ISDIR(system.stat(level).st_mode)) return refused_directory(directory, number);
  }
  if (!S_ISDIR(system.stat(level).st_mode)) {
    return Error{ErrorCode::InvalidArgument, "data directory " + directory + ": not a directory"};
  }
  if (is_new) system.chmod(level, 0700);
  if (system.stat(level / "parley.db").error == 0) return Done{};
  for (const fs::path& folder : above) sync_directory(folder, system);
  return Done{};
}

Result<DirectoryLock> lock_directory(const std::string& directory, FileSystem& system) {
  if (directory.empty()) return invalid("data directory: the path is empty");
  if (const Status made = make_data_directory(directory, system); !made) return made.error();
  File file(system, directory + "/parley.lock", O_RDWR | O_CREAT);
  return hold_lock(system, directory, std::move(file), LOCK_EX);
}

Result<DirectoryLock> share_directory(const std::string& directory, FileSystem& system) {
  File file(system, directory + "/parley.lock", O_RDONLY);
  if (file.is_missing()) return DirectoryLock();
  return hold_lock(system, directory, std::move(file), LOCK_SH);
}

void close_to_others(const std::string& directory, const Logger& log, FileSystem& system) {
  std::size_t files = 0;
  for (const char* name : kFiles) {
    const std::string path = directory + "/" + name;
    const mode_t mode = mode_of(system, path);
    if ((mode & kOthers) != 0 && close_one(system, path, mode, log)) ++files;
  }
  const mode_t mode = mode_of(system, directory);
  bool closed = false;
  if ((mode & kOthers) != 0) {
    const std::string why = why_shared(system, directory, mode);
    if (why.empty()) {
      closed = close_one(system, directory, mode, log);
    } else {
      log.warn("store.open_to_others",
               {{"path", directory}, {"mode", octal(mode)}, {"reason", why}});
    }
  }
  if (files == 0 && !closed) return;
  log.info("store.closed_to_others",
           {{"directory", directory}, {"mode_before", octal(mode)}, {"files", files}});
}

// That owner can change names at any moment, so no link of either kind is followed.
void give_to_owner(const fs::path& path) {
  if (::geteuid() != 0) return;
  const int folder = ::open((path.parent_path() / ".").c_str(), O_PATH | O_CLOEXEC);
  if (folder < 0) return;
  struct stat owner {
  }, made{};
  if (::fstat(folder, &owner) == 0 && owner.st_uid == 0)
    ::fstatat(folder, "parley.db", &owner, AT_SYMLINK_NOFOLLOW);
  const int file = owner.st_uid == 0
                       ? -1
                       : ::openat(folder, path.filename().c_str(), O_PATH | O_NOFOLLOW | O_CLOEXEC);
  ::close(folder);
  if (file < 0) return;
  if (::fstat(file, &made) == 0 && made.st_uid == 0 &&
      (S_ISDIR(made.st_mode) || made.st_nlink == 1))
    std::ignore = ::fchownat(file, "", owner.st_uid, owner.st_gid, AT_EMPTY_PATH);
  ::close(file);
}

}  // namespace parley::storage
