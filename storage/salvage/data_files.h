// The files of a data directory, and how a new database takes the place of the old one. The caller
// holds the directory's lock. Throws SqliteError.
//
// A new database is written as kNew, and its new runs into the folder kStaged. All are synced, and
// kNew is renamed to kSalvaged, kCompacted or kEmptied. From then on it is the node's data: if the
// power fails, the next start makes the remaining steps.
#pragma once

#include <string>
#include <utility>
#include <vector>

#include "storage/disk/file.h"
#include "storage/sqlite/sqlite_settings.h"

namespace parley::storage {

class DataFiles {
 public:
  static constexpr const char* kDatabase = "parley.db";
  static constexpr const char* kNew = "parley.db.new";
  static constexpr const char* kSalvaged = "parley.db.salvaged";
  static constexpr const char* kCompacted = "parley.db.compacted";
  static constexpr const char* kEmptied = "parley.db.emptied";
  // Both folders have their runs in a folder `runs`, as a data directory has.
  static constexpr const char* kStaged = "parley.db.staged";
  static constexpr const char* kDamaged = "damaged";
  // This empty file marks a folder of stray runs (manifest/orphans.h).
  static constexpr const char* kStrayMarker = "parley.stray";
  static std::string staged(const std::string& name) { return kStaged + ("/" + name); }

  DataFiles(SqliteSettings settings, std::string directory)
      : settings_(std::move(settings)), directory_(std::move(directory)) {}

  const SqliteSettings& settings() const { return settings_; }
  FileSystem& system() const { return *settings_.file_system; }
  const std::string& directory() const { return directory_; }
  std::string path(const std::string& name) const { return directory_ + "/" + name; }
  std::uint64_t free_bytes() const;
  std::uint64_t capacity() const { return system().space(directory_).capacity; }
  FileStatus status(const std::string& name) const { return system().stat(path(name)); }
  bool exists(const std::string& name) const { return status(name).error == 0; }
  File open(const std::string& name) const { return {system(), path(name), O_RDONLY, name}; }
  File create(const std::string& name) const;  // in the place of one that is there
  void remove(const std::string& name) const;
  void rename(const std::string& from, const std::string& to) const;  // durably
  // The same, but a file that has the new name stays, with a number at its end.
  void move(const std::string& from, const std::string& to) const;
  void make_folder(const std::string& name) const;  // with those above it
  void sync_folder(const std::string& name) const;

  // Runs and key files are named as by RunName::path(). `prefix` is empty, or a folder and a slash.
  std::vector<std::string> runs(const std::string& prefix = "") const;
  void move_staged_runs() const;
  // Its new name, which no file has if the run is lost.
  std::string set_run_aside(const std::string& run) const;
  // The run is set aside if the new database takes the place of the old one.
  void stage_setting_aside(const std::string& run) const;
  // Moves a run or key file into the first folder `stray-N` that lacks its name and is not done
  // with.
  void set_stray_aside(const std::string& run) const;
  std::vector<std::string> stray_folders() const;  // without those that were renamed

  // The database may lack commits, however sound it looks: it is marked as overwritten, or the
  // index of the write-ahead log tells of commits that only the log had, and the log is gone.
  bool has_lost_commits() const;
  void mark_overwritten() const;
  // The name of the file that has the node's data.
  std::string current() const;
  // The name that the next damaged file gets.
  std::string aside() const;
  // The folder that the next file from before a purge goes to.
  std::string purged_folder() const;
  std::string new_purged_folder() const;      // one that is not even begun
  std::string new_superseded_folder() const;  // in kDamaged
  // Removes a new database that is not complete, and puts one that is in its place.
  void finish_replacement() const;

 private:
  std::string numbered(const std::string& stem, const std::string& ending) const;
  std::vector<std::string> list(const std::string& folder) const;
  void move_runs(const std::string& from_prefix, const std::string& to_prefix) const;
  void make_empty_file(const std::string& name) const;
  void remove_staged() const;
  void keep_old_as(const std::string& name) const;

  const SqliteSettings settings_;
  const std::string directory_;
};

}  // namespace parley::storage
