// Rewrites the database of a release up to 0.3 in the present format, before a store opens it. The
// same goes for one whose migration a release from 0.4 to 0.6 has left unfinished
// (docs/internals/migration.md#the-database). All calls block.
#pragma once

#include "base/log.h"
#include "storage/salvage/salvage.h"

namespace parley::migration {

// As a ClosedDirectory's `read_file`, it lets the calls of salvage.h and the check of a snapshot
// take every format.
Result<std::unique_ptr<storage::FileReader>> read_any_format(const storage::DataFiles& files,
                                                             storage::PageFile& pages);

// It passes both on to salvage_directory(), with the marks that a node needs afterwards.
using Salvage = std::function<Status(const storage::ClosedDirectory&, const Error& damage)>;

// Values, hints, damage marks, named values, the logs of feeds and the count of commits stay as
// they are. The directory's settings need `summarize` and `due_times`. If records are lost whose
// keys are not known, `salvage` writes the new files instead. A directory that needs no migration
// is left alone, whatever else is wrong with it.
//
// Errors: those of salvage.h. One rename puts the new files in the place of the old ones, so an
// error or a power cut loses nothing, and the next call or the store goes on from there.
Status migrate_database(storage::ClosedDirectory directory, const Salvage& salvage,
                        const Logger& log);

}  // namespace parley::migration
