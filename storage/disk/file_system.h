// FileSystem: the system calls by which the engine reaches a data directory. An implementation
// repeats nothing and judges no error. That is left to file.h and its users, so that a simulated
// disk tests the code that parleyd runs. Only SQLite's connections go another way, through a VFS.
//
// Flags and errors are those of Linux. Any thread.
#pragma once

#include <fcntl.h>
#include <sys/stat.h>

#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "base/bytes.h"

namespace parley::storage {

using Errno = int;  // 0: success

// No: only what the kernel has in memory is read.
enum class Wait : bool { No, Yes };

struct FileStatus : stat {
  Errno error;  // then all else is 0
};

class FileSystem {
 public:
  // The defaults stand for unknown. That is not full: a write that finds no room fails by itself.
  struct Space {
    std::uint64_t free = std::uint64_t{1} << 62, capacity = 0;
  };
  virtual ~FileSystem() = default;

  // These three give an error as a negative number. Reads and writes may be short.
  virtual int open(const std::string& path, int flags) = 0;
  virtual ssize_t read(int file, off_t at, std::span<char> into, Wait wait) = 0;
  virtual ssize_t write(int file, off_t at, ByteView bytes) = 0;

  virtual void close(int file) = 0;
  virtual Errno fsync(int file) = 0;
  virtual Errno fdatasync(int file) = 0;
  virtual Errno sync_file_range(int file, off_t at, off_t bytes, unsigned flags) = 0;
  virtual Errno fadvise(int file, off_t at, off_t bytes, int advice) = 0;
  virtual Errno fallocate(int file, off_t at, off_t bytes) = 0;
  virtual Errno ftruncate(int file, off_t bytes) = 0;
  virtual Errno flock(int file, int operation) = 0;
  virtual FileStatus fstat(int file) = 0;

  virtual FileStatus stat(const std::string& path) = 0;
  virtual FileStatus lstat(const std::string& path) = 0;
  virtual Errno list(const std::string& folder, std::vector<std::string>& names) = 0;
  virtual Errno mkdir(const std::string& path, mode_t mode) = 0;
  virtual Errno rmdir(const std::string& path) = 0;
  virtual Errno unlink(const std::string& path) = 0;
  virtual Errno rename(const std::string& from, const std::string& to) = 0;
  virtual Errno link(const std::string& from, const std::string& to) = 0;
  virtual Errno chmod(const std::string& path, mode_t mode) = 0;
  virtual void give_to_owner(const std::string& path) = 0;  // as in data_directory.h
  virtual Space space(const std::string& path) = 0;
  virtual std::uint64_t soft_limit(int resource) = 0;  // getrlimit
};

FileSystem& linux_file_system();

}  // namespace parley::storage
