// Opens the parts of a closed directory for the calls of salvage.h, whose errors these have too.
#pragma once

#include "storage/disk/data_directory.h"
#include "storage/salvage/range_reader.h"

namespace parley::storage {

using UseParts = std::function<Status(DirectoryParts&, FileReport&)>;

// Shared, unless the caller `writes`.
Result<DirectoryLock> lock_closed(const DataFiles& files, bool writes);

// The caller holds the lock. What parley.db has lost is added to the report after `use`. Throws
// SqliteError.
Result<FileReport> with_parts(const ClosedDirectory& directory, const DataFiles& files,
                              const UseParts& use);
// The same under a lock of its own. Before and after, it ends a replacement that was begun.
Result<FileReport> change_directory(const ClosedDirectory& directory, const UseParts& change);

// Calls `write` if the disk has room for a new database, and for so many bytes more.
Status write_if_room(const DataFiles& files, std::uint64_t bytes,
                     const std::function<void()>& write);

}  // namespace parley::storage
