// The fences of one part of a backup. A fence outlives its value, so they have a file of their own,
// in which the value of each key is its token. They are part of their records, so the sums of the
// slots vouch for them too (reuse.h).
#pragma once

#include <filesystem>
#include <map>

#include "tools/cli/backup/manifest.h"

namespace parley::cli::backup {

// The fencing tokens in decimal, by the keys' places on the ring.
using Fences = std::map<std::pair<Token, Bytes>, std::string>;

void add_fence(Fences& fences, const client::ScannedKey& row);
// Both ends are included.
void erase_fences(Fences& fences, Token first, Token last);
// Errors as of PartReader.
Result<Fences> read_fences(const std::filesystem::path& file, const Part& part);

}  // namespace parley::cli::backup
