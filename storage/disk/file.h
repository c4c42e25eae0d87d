// File: an open file or folder of a FileSystem. It completes short and interrupted calls, and
// throws SqliteError. A failed sync is never repeated, since the kernel then takes the pages for
// written. Any number of threads may read it.
//
// Closing any descriptor of a database drops the locks that SQLite has on it. So a File of a
// database has to end before the connections to it begin, or after they have ended.
#pragma once

#include <cerrno>

#include "storage/disk/file_system.h"

namespace parley::storage {

// A disk quota counts too, and so does a file as large as it may be (`ulimit -f`).
inline bool is_lack_of_room(Errno error) {
  return error == ENOSPC || error == EDQUOT || error == EFBIG;
}
// Throws unless `error` is 0. A lack of room is disk_full(), and all else has `sqlite_code`.
void throw_on_error(Errno error, int sqlite_code, const std::string& name, const char* what);
// A missing folder is empty. Throws.
std::vector<std::string> list_folder(FileSystem& system, const std::string& folder);
// Makes it unless it is there, and leaves the sync of the folder above to the caller. Throws.
void ensure_folder(FileSystem& system, const std::string& folder);

class File {
 public:
  // A failure to open it is thrown only by its first use. Errors call it `name`, or by its path.
  // A new file is closed to others, and has the owner of the database.
  File(FileSystem& system, const std::string& path, int flags, const std::string& name = {});
  File(File&& other) noexcept;
  ~File();

  Errno open_error() const { return descriptor_ < 0 ? -descriptor_ : 0; }
  bool is_missing() const { return open_error() == ENOENT; }
  void check_open() const { descriptor(); }
  int descriptor() const;

  std::uint64_t size() const;  // 0 if it is missing
  // A file that ends too early is corrupt(), and so is a bad sector.
  void read(std::uint64_t at, std::span<char> into) const;
  // The same, but a bad sector gives false and zeros.
  bool try_read(std::uint64_t at, std::span<char> into) const;
  void write(std::uint64_t at, ByteView bytes) const;
  // Waits for the pages that were sent to the disk before, and sends the written ones behind
  // `from`. It makes nothing durable. It does not throw, and a sync would not report its error
  // again.
  [[nodiscard]] Errno send_pages(std::uint64_t from) const;
  void sync() const;
  void sync_folder() const;

 private:
  FileSystem& system_;
  std::string name_;
  int descriptor_ = -EINTR;  // as FileSystem::open() gives it
};

}  // namespace parley::storage
