// The files of a data directory, and how a new database takes the place of the old one. The caller
// holds the directory's lock. Throws SqliteError.
//
// A new database is written as kNew, synced, and renamed to kSalvaged, kCompacted or kEmptied. From
// then on it is the node's data: if the power fails, the next start makes the remaining steps.
#pragma once

#include <string>
#include <utility>

#include "storage/sqlite/sqlite_settings.h"

namespace parley::storage {

class DataFiles {
 public:
  static constexpr const char* kDatabase = "parley.db";
  static constexpr const char* kNew = "parley.db.new";
  static constexpr const char* kSalvaged = "parley.db.salvaged";
  static constexpr const char* kCompacted = "parley.db.compacted";
  static constexpr const char* kEmptied = "parley.db.emptied";

  DataFiles(SqliteSettings settings, std::string directory)
      : settings_(std::move(settings)), directory_(std::move(directory)) {}

  const SqliteSettings& settings() const { return settings_; }
  std::string path(const std::string& name) const { return directory_ + "/" + name; }
  std::uint64_t free_bytes() const;
  bool exists(const std::string& name) const;
  // Before a file is written anew: it will have the owner of the database, and be closed to others.
  void prepare(const std::string& name) const;
  void remove(const std::string& name) const;
  void rename(const std::string& from, const std::string& to) const;  // durably

  // The name of the file that has the node's data.
  std::string current() const;
  // The name that the next damaged file gets.
  std::string aside() const;
  // The folder that the next file from before a purge goes to.
  std::string purged_folder() const;
  // Removes a new database that is not complete, and puts one that is in its place.
  void finish_replacement() const;

 private:
  void keep_old_as(const std::string& name) const;

  const SqliteSettings settings_;
  const std::string directory_;
};

}  // namespace parley::storage
