#include "storage/salvage/data_files.h"

#include <algorithm>
#include <array>
#include <cstring>
#include <filesystem>

#include "storage/run/run_files.h"
#include "storage/sqlite/sqlite_statement.h"

namespace parley::storage {
namespace {

constexpr const char* kStrayStem = "stray-";
constexpr const char* kOverwrittenEnding = ".overwritten";

std::string folder_above(const std::string& name) {
  return std::filesystem::path(name).parent_path();
}

}  // namespace

std::uint64_t DataFiles::free_bytes() const {
  return settings_.free_bytes ? settings_.free_bytes(directory_) : system().space(directory_).free;
}

File DataFiles::create(const std::string& name) const {
  remove(name);
  File file(system(), path(name), O_WRONLY | O_CREAT | O_EXCL, name);
  file.check_open();
  return file;
}

void DataFiles::remove(const std::string& name) const {
  if (!exists(name)) return;
  throw_on_error(system().unlink(path(name)), SQLITE_IOERR_DELETE, name, "cannot be removed");
  sync_folder(folder_above(name));
}

void DataFiles::rename(const std::string& from, const std::string& to) const {
  throw_on_error(system().rename(path(from), path(to)), SQLITE_IOERR, from, "cannot be renamed");
  sync_folder(folder_above(to));
  if (folder_above(from) != folder_above(to)) sync_folder(folder_above(from));
}

void DataFiles::move(const std::string& from, const std::string& to) const {
  if (exists(to)) rename(to, numbered(to + ".", ""));
  rename(from, to);
}

void DataFiles::make_folder(const std::string& name) const {
  if (name.empty()) return;
  make_folder(folder_above(name));
  ensure_folder(system(), path(name));
  sync_folder(folder_above(name));
}

void DataFiles::sync_folder(const std::string& name) const {
  File(system(), path(name), O_DIRECTORY).sync_folder();
}

std::vector<std::string> DataFiles::list(const std::string& folder) const {
  if (!exists(folder)) return {};
  return list_folder(system(), path(folder));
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

// The words are mxFrame and nBackfill of SQLite's wal-index format.
bool DataFiles::has_lost_commits() const {
  const std::string name = current();
  if (exists(name + kOverwrittenEnding)) return true;
  if (!exists(name) || exists(name + "-wal")) return false;
  std::array<std::uint32_t, 25> words{};
  const File index = open(name + "-shm");
  if (index.open_error() != 0 || index.size() < sizeof words) return false;
  index.try_read(0, {reinterpret_cast<char*>(words.data()), sizeof words});
  return words[4] > words[24];
}

void DataFiles::mark_overwritten() const {
  make_empty_file(kDatabase + std::string(kOverwrittenEnding));
}

void DataFiles::make_empty_file(const std::string& name) const {
  create(name).sync();
  sync_folder(folder_above(name));
}

void DataFiles::remove_staged() const {
  if (!exists(kStaged)) return;
  for (const std::string& folder : {staged(kRunFolder), std::string(kStaged)}) {
    for (const std::string& file : list(folder)) {
      if (RunName::parse(file) || file.starts_with(kDatabase)) remove(folder + "/" + file);
    }
    system().rmdir(path(folder));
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
  for (const char* ending : {"-wal", "-shm", "-journal", kOverwrittenEnding}) remove(old + ending);
  rename(ready, old);
}

}  // namespace parley::storage
