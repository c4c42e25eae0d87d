// Removes old generations, for `backup` and `backup prune`. Driver of generations.h.
#pragma once

#include "tools/cli/backup/directory.h"
#include "tools/cli/backup/warnings.h"

namespace parley::cli::backup {

// Returns the removed ones, which include the unreadable ones, and warns of those that stay for a
// reason.
Result<GenerationNumbers> prune(Directory& directory, std::optional<std::uint32_t> keep,
                                Warnings& warnings);

// "removed generations 1, 2"
std::string removed_text(const GenerationNumbers& removed);

}  // namespace parley::cli::backup
