// The FileSystem of this machine. Tests derive from it to watch or break single calls.
#pragma once

#include <sys/file.h>
#include <sys/resource.h>
#include <sys/uio.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <filesystem>

#include "storage/disk/data_directory.h"
#include "storage/disk/file_system.h"

namespace parley::storage {

class LinuxFileSystem : public FileSystem {
 public:
  int open(const std::string& path, int flags) override {
    return or_error(::open(path.c_str(), flags | O_CLOEXEC, 0600));
  }
  ssize_t read(int file, off_t at, std::span<char> into, Wait wait) override {
    const iovec piece{into.data(), into.size()};
    return or_error(wait == Wait::Yes ? ::pread(file, into.data(), into.size(), at)
                                      : ::preadv2(file, &piece, 1, at, RWF_NOWAIT));
  }
  ssize_t write(int file, off_t at, ByteView bytes) override {
    return or_error(::pwrite(file, bytes.data(), bytes.size(), at));
  }

  void close(int file) override { ::close(file); }
  Errno fsync(int file) override { return error_of(::fsync(file)); }
  Errno fdatasync(int file) override { return error_of(::fdatasync(file)); }
  Errno sync_file_range(int file, off_t at, off_t bytes, unsigned flags) override {
    return error_of(::sync_file_range(file, at, bytes, flags));
  }
  Errno fadvise(int file, off_t at, off_t bytes, int advice) override {
    return ::posix_fadvise(file, at, bytes, advice);
  }
  // posix_fallocate() would write zeros where it cannot allocate.
  Errno fallocate(int file, off_t at, off_t bytes) override {
    return error_of(::fallocate(file, 0, at, bytes));
  }
  Errno ftruncate(int file, off_t bytes) override { return error_of(::ftruncate(file, bytes)); }
  Errno flock(int file, int operation) override { return error_of(::flock(file, operation)); }
  FileStatus fstat(int file) override { return status_by(::fstat, file); }

  FileStatus stat(const std::string& path) override { return status_by(::stat, path.c_str()); }
  FileStatus lstat(const std::string& path) override { return status_by(::lstat, path.c_str()); }
  Errno list(const std::string& folder, std::vector<std::string>& names) override {
    std::error_code code;
    for (std::filesystem::directory_iterator at(folder, code), end; at != end; at.increment(code))
      names.push_back(at->path().filename());
    return code.value();
  }
  Errno mkdir(const std::string& path, mode_t mode) override {
    return error_of(::mkdir(path.c_str(), mode));
  }
  Errno rmdir(const std::string& path) override { return error_of(::rmdir(path.c_str())); }
  Errno unlink(const std::string& path) override { return error_of(::unlink(path.c_str())); }
  Errno rename(const std::string& from, const std::string& to) override {
    return error_of(std::rename(from.c_str(), to.c_str()));
  }
  Errno link(const std::string& from, const std::string& to) override {
    return error_of(::link(from.c_str(), to.c_str()));
  }
  Errno chmod(const std::string& path, mode_t mode) override {
    return error_of(::chmod(path.c_str(), mode));
  }
  void give_to_owner(const std::string& path) override { storage::give_to_owner(path); }
  Space space(const std::string& path) override {
    std::error_code code;
    const auto found = std::filesystem::space(path, code);
    return code ? Space{} : Space{found.available, found.capacity};
  }
  std::uint64_t soft_limit(int resource) override {
    rlimit limit{};
    return ::getrlimit(resource, &limit) == 0 ? limit.rlim_cur : RLIM_INFINITY;
  }

 private:
  static Errno error_of(int result) { return result == 0 ? 0 : errno; }
  template <typename Number>
  static Number or_error(Number result) {
    return result < 0 ? -errno : result;
  }
  static FileStatus status_by(auto call, auto file) {
    FileStatus out{};
    out.error = error_of(call(file, &out));
    return out;
  }
};

}  // namespace parley::storage
