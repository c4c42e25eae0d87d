// The data directory as a place: there after a power cut, and for its owner alone.
#pragma once

#include <cstdint>
#include <filesystem>
#include <functional>
#include <string>

#include "base/log.h"
#include "base/result.h"

namespace parley::storage {

using SyncDirectory = std::function<void(const std::filesystem::path&)>;
void sync_directory(const std::filesystem::path& path);

// Makes the levels that are missing; the last one is its owner's alone, those above it are as mkdir
// makes them. As long as the directory holds no database, every directory above it is synced,
// whoever made them: else a power cut may take them, and with them all that was acknowledged.
// InvalidArgument: not a directory, or not permitted. DiskFull.
Status make_data_directory(const std::string& directory, const SyncDirectory& sync);

// Takes from everybody but their owner the right to read the directory and Parley's files in it,
// and logs that it did. What cannot be changed, or is not Parley's alone, is logged as a warning.
void close_to_others(const std::string& directory, const Logger& log);

// An empty file for SQLite to fill, mode 0600, which the files beside it copy; no effect if there
// is one. DiskFull; other trouble is SQLite's to tell.
Status make_private_file(const std::string& path);

// What root has made in a data directory gets the owner of its folder or, if that is root, of the
// database beside it. Where the system refuses that, it stays root's.
void give_to_owner(const std::filesystem::path& path);

// The bytes that are free on its file system; very many if that is unknown.
std::uint64_t free_bytes_of(const std::string& directory);

// For what the system says of a path in, or above, a data directory.
Error refused_directory(const std::string& directory, int number);

}  // namespace parley::storage
