#include "storage/salvage/data_files.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <cstring>

#include "storage/disk/data_directory.h"
#include "storage/sqlite/sqlite_statement.h"

namespace parley::storage {
namespace {

sqlite3_vfs* vfs_named(const std::string& name) {
  sqlite3_vfs* vfs = sqlite3_vfs_find(name.empty() ? nullptr : name.c_str());
  if (vfs == nullptr) throw SqliteError{SQLITE_CANTOPEN, "there is no SQLite VFS named " + name};
  return vfs;
}

[[noreturn]] void throw_errno(int number, const std::string& name) {
  throw SqliteError{number == ENOSPC || number == EDQUOT ? SQLITE_FULL : SQLITE_IOERR,
                    name + ": " + std::strerror(number)};
}

void sync_names(const std::string& directory) {
  const int descriptor = ::open(directory.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (descriptor < 0) throw_errno(errno, directory);
  const int number = ::fsync(descriptor) == 0 ? 0 : errno;
  ::close(descriptor);
  if (number != 0 && number != EINVAL) throw_errno(number, directory);
}

}  // namespace

std::uint64_t DataFiles::free_bytes() const {
  return settings_.free_bytes ? settings_.free_bytes(directory_) : free_bytes_of(directory_);
}

bool DataFiles::exists(const std::string& name) const {
  if (settings_.real_directory) return ::access(path(name).c_str(), F_OK) == 0;
  sqlite3_vfs* vfs = vfs_named(settings_.vfs);
  int found = 0;
  const int code = vfs->xAccess(vfs, path(name).c_str(), SQLITE_ACCESS_EXISTS, &found);
  if (code != SQLITE_OK) throw SqliteError{code, name + " cannot be looked at"};
  return found != 0;
}

void DataFiles::prepare(const std::string& name) const {
  remove(name);
  if (!settings_.real_directory) return;
  const std::string file = path(name);
  const int descriptor = ::open(file.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
  if (descriptor < 0) throw_errno(errno, name);
  struct stat old {};
  const bool is_foreign =
      ::geteuid() == 0 && ::stat(path(kDatabase).c_str(), &old) == 0 && old.st_uid != 0;
  const int number = is_foreign && ::fchown(descriptor, old.st_uid, old.st_gid) != 0 ? errno : 0;
  ::close(descriptor);
  if (number != 0) throw_errno(number, name);
}

void DataFiles::remove(const std::string& name) const {
  if (!exists(name)) return;
  sqlite3_vfs* vfs = vfs_named(settings_.vfs);
  const int code = vfs->xDelete(vfs, path(name).c_str(), 1);
  if (code != SQLITE_OK) throw SqliteError{code, name + " cannot be removed"};
}

void DataFiles::rename(const std::string& from, const std::string& to) const {
  if (!settings_.real_directory) {
    if (!settings_.rename(from, to)) throw_errno(EIO, from);
    return;
  }
  if (std::rename(path(from).c_str(), path(to).c_str()) != 0) throw_errno(errno, from);
  sync_names(directory_);
}

std::string DataFiles::current() const {
  for (const char* name : {kSalvaged, kCompacted, kEmptied}) {
    if (exists(name)) return name;
  }
  return kDatabase;
}

std::string DataFiles::aside() const {
  for (int number = 1;; ++number) {
    std::string name = "parley.db.damaged-" + std::to_string(number);
    if (!exists(name)) return name;
  }
}

std::string DataFiles::purged_folder() const {
  for (int number = 1;; ++number) {
    std::string name = "before-purge-" + std::to_string(number);
    if (!exists(name + "/" + kDatabase)) return name;
  }
}

void DataFiles::keep_old_as(const std::string& name) const {
  const std::string old = kDatabase;
  if (!exists(old)) return;
  const auto slash = name.find('/');
  const bool makes_folder = slash != name.npos && settings_.real_directory;
  const std::string folder = path(name.substr(0, slash));
  if (makes_folder && ::mkdir(folder.c_str(), 0700) != 0 && errno != EEXIST)
    throw_errno(errno, name);
  if (exists(old + "-wal")) rename(old + "-wal", name + "-wal");
  rename(old, name);
  if (makes_folder) sync_names(folder);
}

// The old log goes first, since SQLite would apply it to the new file.
void DataFiles::finish_replacement() const {
  remove(kNew);
  const std::string ready = current(), old = kDatabase;
  if (ready == old) return;
  if (ready == kSalvaged) keep_old_as(aside());
  if (ready == kEmptied) keep_old_as(purged_folder() + "/" + old);
  for (const char* ending : {"-wal", "-shm", "-journal"}) remove(old + ending);
  rename(ready, old);
}

}  // namespace parley::storage
