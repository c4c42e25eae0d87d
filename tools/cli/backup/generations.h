// Which generations of a backup stay, and which one a restore takes. Pure.
//
// The rule. As many stay as the last --keep said, but at least two, and so does one that an
// unfinished restore needs. A backup runs unattended, and cannot tell an accident from a cleanup.
// So if a generation lacks a keyspace or a tenth of its keys, the one before it is held back until
// somebody says how many are to stay. Only the one with most keys is held for each keyspace, or a
// shrinking cache would fill the disk.
#pragma once

#include <map>
#include <optional>
#include <set>

#include "tools/cli/backup/manifest.h"

namespace parley::cli::backup {

inline constexpr std::uint32_t kDefaultKeep = 2;

using Generations = std::map<std::uint64_t, Manifest>;
using GenerationNumbers = std::set<std::uint64_t>;

inline bool is_large_loss(std::uint64_t lost, std::uint64_t keys) {
  return lost > 0 && 10 * lost >= keys;
}

// The keyspaces for which this generation is held back.
std::vector<std::string> held_for(const Generations& all, std::uint64_t generation);
// How many stay without --keep. Where no number was noted, it is at least as many as there are.
std::uint32_t remembered_keep(const Generations& all);
// `keep`: what the operator has said. `restoring`: those of unfinished restores.
GenerationNumbers generations_to_remove(const Generations& all, std::optional<std::uint32_t> keep,
                                        const GenerationNumbers& restoring);
// Of each keyspace the largest and the latest loss of `manifest` whose generation is still there.
std::vector<Loss> losses_to_name(const Generations& all, const Manifest& manifest);

// The errors are InvalidArgument, and say what there is. `all` is not empty.
// The newest that began at `time` or earlier.
Result<std::uint64_t> generation_at(const Generations& all, WallTime time);
// With only this keyspace; with all for an empty name.
Result<Manifest> select_generation(const Generations& all, std::uint64_t generation,
                                   const std::string& keyspace);

// "generation 3 of 2030-01-31T12:00:00.000Z"
std::string generation_text(const Manifest& manifest);

}  // namespace parley::cli::backup
