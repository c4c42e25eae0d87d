// Which files a backup reads before it shares them with a new generation.
//
// The rule. A file is checked if it is small, or if its stamp is no longer the one of its last
// check. The stamp changes with the file's size and ctime, so whatever writes or replaces the file
// shows at once. Rot does not, so the stamp also changes every 30 days, for each file at another
// time, and whoever finds damage changes it.
#pragma once

#include "tools/cli/backup/part_file.h"
#include "tools/cli/transfer/machine_time.h"

namespace parley::cli::backup {

// 0: the file is always checked.
std::uint64_t stamp_of(const PartPaths& paths, const SavedFile& file,
                       WallTime now = machine_time());
// False: it cannot be changed, as in a read-only directory.
bool invalidate_stamp(const PartPaths& paths, const SavedFile& file);

enum class Checks : bool { ByStamp, All };
// Renews the stamps. Errors as of PartReader.
Status check_shared(const PartPaths& paths, SavedFiles& files, Checks checks,
                    WallTime now = machine_time());

}  // namespace parley::cli::backup
