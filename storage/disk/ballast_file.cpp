#include "storage/disk/ballast_file.h"

#include <sys/resource.h>

#include <algorithm>
#include <system_error>

#include "storage/disk/file.h"
#include "storage/sqlite/sqlite_statement.h"

namespace parley::storage {
namespace {

bool has_holes(const FileStatus& file) { return file.st_blocks * 512 < file.st_size; }

Errno allocate_blocks(FileSystem& system, const File& file, off_t bytes) {
  if (file.open_error() != 0) return file.open_error();
  const auto before = static_cast<off_t>(file.size());
  if (bytes <= before) return system.ftruncate(file.descriptor(), bytes);
  // SIGXFSZ would end a program that embeds the node, although all its data files fit.
  if (static_cast<std::uint64_t>(bytes) > system.soft_limit(RLIMIT_FSIZE)) return EFBIG;
  Errno error = EINTR;
  while (error == EINTR) error = system.fallocate(file.descriptor(), before, bytes - before);
  // Some file systems only pretend.
  if (error == 0 && has_holes(system.fstat(file.descriptor()))) error = EOPNOTSUPP;
  const Errno not_undone = error == 0 ? 0 : system.ftruncate(file.descriptor(), before);
  return not_undone != 0 ? not_undone : error;
}

}  // namespace

BallastFile::BallastFile(const SqliteSettings& settings, const std::string& directory)
    : system_(*settings.file_system), path_(directory + "/" + kName) {
  const FileStatus found = system_.lstat(path_);
  const bool holds_room = S_ISREG(found.st_mode) && found.st_nlink == 1 && !has_holes(found);
  bytes_ = holds_room ? found.st_size : 0;
  if (!holds_room && found.error == 0) system_.unlink(path_);
}

std::int64_t BallastFile::left_of(std::int64_t bytes) const {
  if (bytes == 0) return 0;
  const FileStatus found = system_.lstat(path_);
  if (found.error != 0) return found.error == ENOENT ? 0 : bytes;
  return std::min<std::int64_t>(bytes, found.st_size);
}

bool BallastFile::resize(std::int64_t bytes) {
  if (bytes == bytes_) return true;
  const File file(system_, path_, O_WRONLY | O_CREAT | O_NOFOLLOW);
  const Errno error = allocate_blocks(system_, file, bytes);
  if (error == ENOSPC || error == EDQUOT) return false;  // EFBIG leaves room for other files
  if (error != 0) throw SqliteError{SQLITE_IOERR, std::generic_category().message(error)};
  bytes_ = bytes;
  return true;
}

}  // namespace parley::storage
