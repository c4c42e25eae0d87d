#include "storage/disk/directory_lock.h"

#include <fcntl.h>
#include <sys/file.h>
#include <unistd.h>

#include <cerrno>

#include "storage/disk/data_directory.h"

namespace parley::storage {

Result<std::unique_ptr<DirectoryLock>> DirectoryLock::take(const std::string& directory) {
  if (directory.empty()) {
    return Error{ErrorCode::InvalidArgument, "data directory: the path is empty"};
  }
  const Status made = make_data_directory(directory, sync_directory);
  if (!made) return made.error();
  const std::string path = directory + "/parley.lock";
  auto lock = hold(directory, ::open(path.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0600), LOCK_EX);
  give_to_owner(path);
  return lock;
}

Result<std::unique_ptr<DirectoryLock>> DirectoryLock::share(const std::string& directory) {
  const std::string path = directory + "/parley.lock";
  const int descriptor = ::open(path.c_str(), O_RDONLY | O_CLOEXEC);
  if (descriptor < 0 && errno == ENOENT) return std::unique_ptr<DirectoryLock>();
  return hold(directory, descriptor, LOCK_SH);
}

Result<std::unique_ptr<DirectoryLock>> DirectoryLock::hold(const std::string& directory,
                                                           int descriptor, int mode) {
  if (descriptor < 0) return refused_directory(directory, errno);
  if (::flock(descriptor, mode | LOCK_NB) != 0) {
    const int number = errno;
    ::close(descriptor);
    if (number != EWOULDBLOCK) return refused_directory(directory, number);
    return Error{ErrorCode::InvalidArgument,
                 "data directory " + directory + ": in use by another process: end that one first"};
  }
  return std::unique_ptr<DirectoryLock>(new DirectoryLock(descriptor));
}

DirectoryLock::~DirectoryLock() { ::close(descriptor_); }

}  // namespace parley::storage
