#include "storage/disk/file.h"

#include <algorithm>
#include <system_error>
#include <utility>

#include "storage/disk/linux_file_system.h"
#include "storage/sqlite/sqlite_statement.h"

namespace parley::storage {

// It is never destroyed, since a store may end after the static objects.
FileSystem& linux_file_system() {
  static auto* const system = new LinuxFileSystem;
  return *system;
}

void throw_on_error(Errno error, int sqlite_code, const std::string& name, const char* what) {
  if (error == 0) return;
  throw SqliteError{is_lack_of_room(error) ? SQLITE_FULL : sqlite_code,
                    name + " " + what + ": " + std::generic_category().message(error)};
}

std::vector<std::string> list_folder(FileSystem& system, const std::string& folder) {
  std::vector<std::string> names;
  const Errno error = system.list(folder, names);
  if (error != ENOENT) throw_on_error(error, SQLITE_CANTOPEN, folder, "cannot be listed");
  return names;
}

void ensure_folder(FileSystem& system, const std::string& folder) {
  const Errno error = system.mkdir(folder, 0700);
  if (error != EEXIST) throw_on_error(error, SQLITE_CANTOPEN, folder, "cannot be made");
  system.give_to_owner(folder);
}

File::File(FileSystem& system, const std::string& path, int flags, const std::string& name)
    : system_(system), name_(name.empty() ? path : name) {
  while (descriptor_ == -EINTR) descriptor_ = system.open(path, flags);
  if ((flags & O_CREAT) != 0) system.give_to_owner(path);
}

File::File(File&& other) noexcept
    : system_(other.system_),
      name_(std::move(other.name_)),
      descriptor_(std::exchange(other.descriptor_, -EBADF)) {}

File::~File() {
  if (descriptor_ >= 0) system_.close(descriptor_);
}

int File::descriptor() const {
  throw_on_error(open_error(), SQLITE_CANTOPEN, name_, "cannot be opened");
  return descriptor_;
}

std::uint64_t File::size() const {
  if (is_missing()) return 0;
  const FileStatus status = system_.fstat(descriptor());
  throw_on_error(status.error, SQLITE_IOERR_FSTAT, name_, "has no size");
  return static_cast<std::uint64_t>(status.st_size);
}

void File::read(std::uint64_t at, std::span<char> into) const {
  if (!try_read(at, into)) throw_on_error(EIO, SQLITE_IOERR_CORRUPTFS, name_, "cannot be read");
}

bool File::try_read(std::uint64_t at, std::span<char> into) const {
  for (std::size_t done = 0; done < into.size();) {
    const ssize_t got =
        system_.read(descriptor(), static_cast<off_t>(at + done), into.subspan(done), Wait::Yes);
    if (got == -EINTR) continue;
    if (got == -EIO) {
      std::ranges::fill(into, '\0');
      return false;
    }
    if (got == 0) throw SqliteError{SQLITE_CORRUPT, name_ + " is cut short"};
    if (got < 0) throw_on_error(Errno(-got), SQLITE_IOERR_READ, name_, "cannot be read");
    done += static_cast<std::size_t>(got);
  }
  return true;
}

void File::write(std::uint64_t at, ByteView bytes) const {
  for (std::size_t done = 0; done < bytes.size();) {
    ssize_t put = system_.write(descriptor(), static_cast<off_t>(at + done), bytes.substr(done));
    if (put == -EINTR) continue;
    if (put == 0) put = -ENOSPC;
    if (put < 0) throw_on_error(Errno(-put), SQLITE_IOERR_WRITE, name_, "cannot be written");
    done += static_cast<std::size_t>(put);
  }
}

Errno File::send_pages(std::uint64_t from) const {
  const auto at = static_cast<off_t>(from);
  Errno error = system_.sync_file_range(descriptor_, 0, at, SYNC_FILE_RANGE_WAIT_BEFORE);
  if (error == 0) error = system_.sync_file_range(descriptor_, at, 0, SYNC_FILE_RANGE_WRITE);
  // Other errors mean that the call is not available. Then the sync sends all pages.
  return error == EIO || is_lack_of_room(error) ? error : 0;
}

void File::sync() const {
  throw_on_error(system_.fdatasync(descriptor()), SQLITE_IOERR_FSYNC, name_, "cannot be synced");
}

void File::sync_folder() const {
  const Errno error = system_.fsync(descriptor());
  // EINVAL: this file system has no such call.
  if (error != EINVAL) throw_on_error(error, SQLITE_IOERR_DIR_FSYNC, name_, "cannot be synced");
}

}  // namespace parley::storage
