#include "storage/salvage/data_files.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdio>
#include <cstring>
#include <filesystem>
#include <fstream>

#include "storage/disk/data_directory.h"
#include "storage/run/run_files.h"
#include "storage/sqlite/sqlite_raw_file.h"
#include "storage/sqlite/sqlite_statement.h"

namespace parley::storage {
namespace {

constexpr const char* kStrayStem = "stray-";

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

std::string folder_above(const std::string& name) {
  return std::filesystem::path(name).parent_path();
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
  ::close(descriptor);
  give_to_owner(file);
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
  sync_folder(folder_above(to));
  if (folder_above(from) != folder_above(to)) sync_folder(folder_above(from));
}

void DataFiles::move(const std::string& from, const std::string& to) const {
  if (exists(to)) rename(to, numbered(to + ".", ""));
  rename(from, to);
}

void DataFiles::make_folder(const std::string& name) const {
  if (!settings_.real_directory || name.empty()) return;
  make_folder(folder_above(name));
  if (::mkdir(path(name).c_str(), 0700) != 0 && errno != EEXIST) throw_errno(errno, name);
  give_to_owner(path(name));
  sync_folder(folder_above(name));
}

void DataFiles::sync_folder(const std::string& name) const {
  if (settings_.real_directory) return sync_names(path(name));
  if (!settings_.sync_folder(path(name))) throw_errno(EIO, name);
}

std::vector<std::string> DataFiles::list(const std::string& folder) const {
  if (!exists(folder)) return {};
  if (!settings_.real_directory) return settings_.list_folder(path(folder));
  std::vector<std::string> out;
  std::error_code code;
  for (std::filesystem::directory_iterator at(path(folder), code), end; at != end;
       at.increment(code)) {
    out.push_back(at->path().filename());
  }
  if (code) throw_errno(code.value(), folder);
  return out;
}

std::vector<std::string> DataFiles::runs(const std::string& prefix) const {
  std::vector<std::string> out;
  for (const std::string& file : list(prefix + kRunFolder)) {
    if (const auto name = RunName::parse(file)) out.push_back(name->path());
  }
  return out;
}

void DataFiles::move_runs(const std::string& from_prefix, const std::string& to_prefix) const {
  const std::vector<std::string> all = runs(from_prefix);
  if (!all.empty()) make_folder(to_prefix + kRunFolder);
  for (const std::string& run : all) move(from_prefix + run, to_prefix + run);
}

void DataFiles::move_staged_runs() const { move_runs(staged(""), ""); }

std::string DataFiles::set_run_aside(const std::string& run) const {
  std::string name = kDamaged + ("/" + run);
  if (!exists(run)) return name;
  make_folder(folder_above(name));
  move(run, name);
  return name;
}

// An empty file with the run's name says so.
void DataFiles::stage_setting_aside(const std::string& run) const {
  make_empty_file(staged(std::filesystem::path(run).filename()));
}

void DataFiles::set_stray_aside(const std::string& run) const {
  for (int number = 1;; ++number) {
    const std::string folder = kStrayStem + std::to_string(number), prefix = folder + "/";
    if (exists(prefix + run) || exists(folder + ".done")) continue;
    make_folder(prefix + kRunFolder);
    if (!exists(prefix + kStrayMarker)) make_empty_file(prefix + kStrayMarker);
    return rename(run, prefix + run);
  }
}

std::vector<std::string> DataFiles::stray_folders() const {
  std::vector<std::string> names = list("");
  std::erase_if(names, [](const std::string& name) {
    return !name.starts_with(kStrayStem) ||
           name.find_first_not_of("0123456789", std::strlen(kStrayStem)) != name.npos;
  });
  std::ranges::sort(names);
  return names;
}

// The words are mxFrame and nBackfill of SQLite's wal-index format. Simulated disks have no index.
bool DataFiles::has_lost_log() const {
  const std::string name = current();
  if (!settings_.real_directory || !exists(name) || exists(name + "-wal")) return false;
  std::array<std::uint32_t, 25> words{};
  std::ifstream index(path(name + "-shm"), std::ios::binary);
  return index.read(reinterpret_cast<char*>(words.data()), sizeof words) && words[4] > words[24];
}

void DataFiles::make_empty_file(const std::string& name) const {
  prepare(name);
  auto file = RawFile::open(path(name), settings_.vfs,
                            SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE | SQLITE_OPEN_MAIN_DB);
  file->sync();
  sync_folder(folder_above(name));
}

void DataFiles::remove_staged() const {
  if (!exists(kStaged)) return;
  for (const std::string& folder : {staged(kRunFolder), std::string(kStaged)}) {
    for (const std::string& file : list(folder)) {
      if (RunName::parse(file) || file.starts_with(kDatabase)) remove(folder + "/" + file);
    }
    if (settings_.real_directory) ::rmdir(path(folder).c_str());
  }
}

std::string DataFiles::current() const {
  for (const char* name : {kSalvaged, kCompacted, kEmptied}) {
    if (exists(name)) return name;
  }
  return kDatabase;
}

// The stem with the first number for which there is no file with that name and this ending.
std::string DataFiles::numbered(const std::string& stem, const std::string& ending) const {
  for (int number = 1;; ++number) {
    std::string name = stem + std::to_string(number);
    if (!exists(name + ending)) return name;
  }
}

std::string DataFiles::aside() const { return numbered("parley.db.damaged-", ""); }

std::string DataFiles::purged_folder() const { return numbered("before-purge-", "/parley.db"); }

std::string DataFiles::new_purged_folder() const { return numbered("before-purge-", ""); }

std::string DataFiles::new_superseded_folder() const {
  return numbered(kDamaged + std::string("/superseded-"), "");
}

void DataFiles::keep_old_as(const std::string& name) const {
  const std::string old = kDatabase;
  make_folder(folder_above(name));
  if (exists(old + "-wal")) move(old + "-wal", name + "-wal");
  if (exists(old)) move(old, name);
}

// The old log goes first, since SQLite would apply it to the new file. While the old database is in
// its place, no new run is among the old ones.
void DataFiles::finish_replacement() const {
  remove(kNew);
  const std::string ready = current(), old = kDatabase;
  if (ready == old) return remove_staged();
  if (ready == kSalvaged) keep_old_as(aside());
  if (ready == kEmptied && exists(old)) {
    const std::string prefix = purged_folder() + "/";
    move_runs("", prefix);
    keep_old_as(prefix + old);
  }
  for (const std::string& file : list(kStaged)) {
    if (const auto bad = RunName::parse(file)) set_run_aside(bad->path());
  }
  move_staged_runs();
  remove_staged();
  for (const char* ending : {"-wal", "-shm", "-journal"}) remove(old + ending);
  rename(ready, old);
}

}  // namespace parley::storage
