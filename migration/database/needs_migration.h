// Tells by its contents whether a directory has something that a store cannot read. That takes one
// page of a sound file that was made in the present format. Blocking; throws SqliteError.
#pragma once

#include "storage/salvage/data_files.h"

namespace parley::migration {

// False also for a file that is missing, foreign or newer, which the store deals with. `progress`
// is as in ClosedDirectory.
bool needs_migration(const storage::DataFiles& files, const std::function<void()>& progress);

}  // namespace parley::migration
