// Removes old generations, for `backup` and `backup prune`. Driver of generations.h.
#pragma once

#include "tools/cli/backup/directory.h"
#include "tools/cli/backup/warnings.h"

namespace parley::cli::backup {

struct PruneOrder {
  std::optional<std::uint32_t> keep;  // as in generations_to_remove()
  bool follows_backup = false;        // which has just checked the files of what it could read
  bool removes_strays = false;
};

// Returns the removed ones, which include the unreadable ones, and warns of what stays for a
// reason.
Result<GenerationNumbers> prune(Directory& directory, const PruneOrder& order, Warnings& warnings);

// "removed generations 1, 2"
std::string removed_text(const GenerationNumbers& removed);

}  // namespace parley::cli::backup
