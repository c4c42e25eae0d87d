#include "storage/disk/ballast_file.h"

#include <fcntl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <system_error>

#include "storage/disk/data_directory.h"
#include "storage/sqlite/sqlite_raw_file.h"
#include "storage/sqlite/sqlite_statement.h"

namespace parley::storage {
namespace {

constexpr int kBallastFlags = SQLITE_OPEN_READWRITE | SQLITE_OPEN_TRANSIENT_DB;

bool has_holes(const struct stat& file) { return file.st_blocks * 512 < file.st_size; }

// Gives an errno. posix_fallocate() would write zeros where it cannot allocate.
int allocate_blocks(int descriptor, off_t bytes) {
  struct stat file {};
  if (::fstat(descriptor, &file) != 0) return errno;
  const off_t before = file.st_size;
  if (bytes <= before) return ::ftruncate(descriptor, bytes) == 0 ? 0 : errno;
  // SIGXFSZ would end a program that embeds the node, although all its data files fit.
  rlimit limit{};
  if (::getrlimit(RLIMIT_FSIZE, &limit) == 0 && static_cast<rlim_t>(bytes) > limit.rlim_cur)
    return EFBIG;
  int error = EINTR;
  while (error == EINTR)
    error = ::fallocate(descriptor, 0, before, bytes - before) == 0 ? 0 : errno;
  // Some file systems only pretend.
  if (error == 0 && ::fstat(descriptor, &file) == 0 && has_holes(file)) error = EOPNOTSUPP;
  return error == 0 || ::ftruncate(descriptor, before) == 0 ? error : errno;
}

}  // namespace

BallastFile::BallastFile(const SqliteSettings& settings, const std::string& directory)
    : settings_(settings), path_(directory + "/" + kName) {
  struct stat found {};
  if (!settings.real_directory) {
    auto file = RawFile::open(path_, settings.vfs, kBallastFlags);
    if (file) bytes_ = static_cast<std::int64_t>(file->size());
  } else if (::lstat(path_.c_str(), &found) == 0) {
    const bool holds_room = S_ISREG(found.st_mode) && found.st_nlink == 1 && !has_holes(found);
    bytes_ = holds_room ? found.st_size : 0;
    if (!holds_room) ::unlink(path_.c_str());
  }
}

std::int64_t BallastFile::left_of(std::int64_t bytes) const {
  if (bytes == 0 || !settings_.real_directory) return bytes;
  struct stat found {};
  if (::lstat(path_.c_str(), &found) != 0) return errno == ENOENT ? 0 : bytes;
  return std::min<std::int64_t>(bytes, found.st_size);
}

bool BallastFile::resize(std::int64_t bytes) {
  if (bytes == bytes_) return true;
  if (!(settings_.real_directory ? resize_real(bytes) : resize_in_vfs(bytes))) return false;
  bytes_ = bytes;
  return true;
}

bool BallastFile::resize_real(std::int64_t bytes) const {
  const int descriptor = ::open(path_.c_str(), O_WRONLY | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
  const int error = descriptor < 0 ? errno : allocate_blocks(descriptor, bytes);
  if (descriptor >= 0) ::close(descriptor);
  if (bytes_ == 0) give_to_owner(path_);
  if (error == 0 || error == ENOSPC || error == EDQUOT) return error == 0;
  throw SqliteError{SQLITE_IOERR, std::generic_category().message(error)};
}

bool BallastFile::resize_in_vfs(std::int64_t bytes) const {
  try {
    RawFile::open(path_, settings_.vfs, kBallastFlags | SQLITE_OPEN_CREATE)
        ->resize(static_cast<std::size_t>(bytes));
    return true;
  } catch (const SqliteError& error) {
    if (!error.disk_full()) throw;
    return false;
  }
}

}  // namespace parley::storage
