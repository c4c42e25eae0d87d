// The data directory as a place: there after a power cut, for its owner alone, and for one process
// at a time.
#pragma once

#include <filesystem>
#include <memory>
#include <string>

#include "base/log.h"
#include "base/result.h"
#include "storage/disk/file.h"

namespace parley::storage {

void sync_directory(const std::string& path, FileSystem& system = linux_file_system());

// Makes the levels that are missing; the last one is its owner's alone, those above it are as mkdir
// makes them. As long as the directory holds no database, every directory above it is synced,
// whoever made them: else a power cut may take them, and with them all that was acknowledged.
// InvalidArgument: not a directory, or not permitted. DiskFull.
Status make_data_directory(const std::string& directory, FileSystem& system = linux_file_system());

// The lock is an flock on a file of its own, since SQLite has its locks on the database.
using DirectoryLock = std::unique_ptr<File>;
// Makes the directory first, and fails as that does. InvalidArgument also if it is in use.
Result<DirectoryLock> lock_directory(const std::string& directory,
                                     FileSystem& system = linux_file_system());
// For one that only reads: creates nothing. Null if the directory has no lock file.
Result<DirectoryLock> share_directory(const std::string& directory,
                                      FileSystem& system = linux_file_system());

// Takes from everybody but their owner the right to read the directory and Parley's files in it,
// and logs that it did. What cannot be changed, or is not Parley's alone, is logged as a warning.
void close_to_others(const std::string& directory, const Logger& log,
                     FileSystem& system = linux_file_system());

// What root has made in a data directory gets the owner of its folder or, if that is root, of the
// database beside it. Where the system refuses that, it stays root's.
void give_to_owner(const std::filesystem::path& path);

// For what the system says of a path in, or above, a data directory.
Error refused_directory(const std::string& directory, int number);

}  // namespace parley::storage
