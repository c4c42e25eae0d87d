// The fences of one part of a backup. A fence outlives its value, so they have files of their own,
// in which the value of each key is its token. They are part of their records, so the sums of the
// slots vouch for them too (reuse.h).
#pragma once

#include <map>

#include "tools/cli/backup/patches.h"

namespace parley::cli::backup {

// The fencing tokens in decimal, by the keys' places on the ring.
using Fences = std::map<std::pair<Token, Bytes>, std::string>;

// Errors as of PartReader.
Result<Fences> read_fences(PatchReader& in);

}  // namespace parley::cli::backup
