// Finds what a new generation lacks of the one before it. Keys are compared, not just counted,
// since an application may refill a keyspace that was emptied by mistake.
#pragma once

#include "tools/cli/backup/directory.h"

namespace parley::cli::backup {

// The files of `next` are in the directory, but it is not finished yet.
std::vector<Loss> find_losses(const Directory& directory, const Manifest& next);

}  // namespace parley::cli::backup
