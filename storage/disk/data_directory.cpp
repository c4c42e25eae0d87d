#include "storage/disk/data_directory.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdio>
#include <cstring>
#include <optional>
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

std::optional<mode_t> mode_of(const std::string& path) {
  struct stat found {};
  if (stat(path.c_str(), &found) != 0) return std::nullopt;
  return found.st_mode & 07777;
}

std::string octal(mode_t mode) {
  std::array<char, 8> text{};
  std::snprintf(text.data(), text.size(), "%04o", static_cast<unsigned>(mode));
  return text.data();
}

// A mount point has `lost+found`.
bool is_ours(const std::string& name) {
  return name == "lost+found" || name == "secret" || name == "runs" || name == "nodes" ||
         name.starts_with("parley.db.") || name.starts_with("stray-") ||
         std::find(kFiles.begin(), kFiles.end(), name) != kFiles.end();
}

// Empty: the directory is Parley's alone.
std::string why_shared(const std::string& directory, mode_t mode) {
  if ((mode & S_ISVTX) != 0) return "it is meant for all users, as /tmp is";
  std::error_code code;
  for (const auto& entry : fs::directory_iterator(directory, code)) {
    const std::string name = entry.path().filename();
    if (!is_ours(name)) return "it also holds " + name;
  }
  return {};
}

// False: others keep their rights, and a warning says why.
bool close_one(const std::string& path, mode_t mode, const Logger& log) {
  const bool done = chmod(path.c_str(), mode & ~kOthers) == 0;
  const std::string why = done ? "this file system keeps no modes" : std::strerror(errno);
  if (done && (mode_of(path).value_or(0) & kOthers) == 0) return true;
  log.warn("store.open_to_others", {{"path", path}, {"mode", octal(mode)}, {"reason", why}});
  return false;
}

}  // namespace

void sync_directory(const fs::path& path) {
  const int descriptor = ::open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (descriptor < 0) return;
  ::fsync(descriptor);
  ::close(descriptor);
}

std::uint64_t free_bytes_of(const std::string& directory) {
  std::error_code code;
  const auto space = fs::space(directory, code);
  // Unknown is not full: a write that finds no room fails by itself.
  return code ? std::uint64_t{1} << 62 : space.available;
}

Error refused_directory(const std::string& directory, int number) {
  const bool full = number == ENOSPC || number == EDQUOT;
  return {full ? ErrorCode::DiskFull : ErrorCode::InvalidArgument,
          "data directory " + directory + ": " + std::strerror(number)};
}

Status make_data_directory(const std::string& directory, const SyncDirectory& sync) {
  std::error_code code;
  const bool is_new = !fs::exists(directory, code);
  fs::path level;
  std::vector<fs::path> above;
  for (const fs::path& name : fs::absolute(directory, code)) {
    if (name.empty()) continue;  // behind a slash at the end
    if (!level.empty()) above.push_back(level);
    level /= name;
    if (::mkdir(level.c_str(), 0777) == 0 || errno == EEXIST) continue;
    const int number = errno;
    // One that is there may say something else first: a file system that is read-only.
    if (!fs::is_directory(level, code)) return refused_directory(directory, number);
  }
  if (!fs::is_directory(level, code)) {
    return Error{ErrorCode::InvalidArgument, "data directory " + directory + ": not a directory"};
  }
  if (is_new) (void)::chmod(level.c_str(), 0700);
  if (!fs::exists(level / "parley.db", code)) std::for_each(above.begin(), above.end(), sync);
  return Done{};
}

void close_to_others(const std::string& directory, const Logger& log) {
  std::size_t files = 0;
  for (const char* name : kFiles) {
    const std::string path = directory + "/" + name;
    const auto mode = mode_of(path);
    if (mode && (*mode & kOthers) != 0 && close_one(path, *mode, log)) ++files;
  }
  const mode_t mode = mode_of(directory).value_or(0);
  bool closed = false;
  if ((mode & kOthers) != 0) {
    const std::string why = why_shared(directory, mode);
    if (why.empty()) {
      closed = close_one(directory, mode, log);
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

Status make_private_file(const std::string& path) {
  const int descriptor = ::open(path.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
  if (descriptor >= 0) {
    ::close(descriptor);
  } else if (errno == ENOSPC || errno == EDQUOT) {
    return refused_directory(path, errno);
  }
  give_to_owner(path);
  return Done{};
}

}  // namespace parley::storage
