// BootHistory records which boots of a node have run on its data directory. A boot is one run of a
// node, from its start until its process ends or restarts.
//
// A generation alone does not name a boot, because each copy of a disk counts generations by
// itself. So each boot also draws a nonce. A copy that was taken while the node ran has that boot's
// generation and nonce too, and differs from the original only in its lower count of commits.
#pragma once

#include <cstdint>
#include <limits>
#include <map>
#include <optional>
#include <utility>

#include "base/ids.h"

namespace parley::membership {

// What other nodes know of a boot, apart from its generation.
struct BootMark {
  std::uint64_t nonce = 0;    // It is 0 if it is not known.
  std::uint64_t commits = 0;  // Its disk had at least so many (storage/store.h).

  BootMark(std::uint64_t its_nonce = 0, std::uint64_t its_commits = 0)  // NOLINT: often a nonce
      : nonce(its_nonce), commits(its_commits) {}
  bool operator==(const BootMark&) const = default;
};

// This maps the generation and nonce of each boot to a count of its commits.
using Boots = std::map<std::pair<Generation, std::uint64_t>, std::uint64_t>;

// Adds a boot. If it is there already, the higher count of commits stays.
void add_boot(Boots& boots, Generation generation, const BootMark& mark);

// A history as it is on disk. The fields mean the same as in BootHistory.
struct SavedBoots {
  Generation untracked = 0;
  std::uint64_t untracked_commits = 0;
  std::pair<Generation, std::uint64_t> last;  // This boot has saved the history.
  Boots boots;
  bool operator==(const SavedBoots&) const = default;
};

struct BootHistory {
  static constexpr std::size_t kMaxBoots = 1024;

  // These two name the present boot.
  Generation generation = 0;
  std::uint64_t nonce = 0;
  // Boots up to this generation ran a release that kept no history. The directory includes each of
  // them, unless it is known to have made more than `untracked_commits` commits.
  Generation untracked = std::numeric_limits<Generation>::max();
  std::uint64_t untracked_commits = std::numeric_limits<std::uint64_t>::max();
  // These are the later boots of this directory, and those of other processes whose data it has
  // fetched by a rebuild. Past kMaxBoots the oldest are forgotten, which costs at worst a rebuild.
  Boots boots = {};
  // A rebuild fetches all that the other replicas have, so counts of commits do not matter then.
  bool is_rebuilding = false;

  // What a boot finds when it starts.
  struct Start {
    Generation generation = 0, untracked = 0;
    std::uint64_t nonce = 0, commits = 0;
    bool lacks_data = false;  // The directory is marked for a rebuild.
    bool has_moved = false;   // Its last boot had another address.
  };
  // `saved` is absent in a new directory, and in one of a release that kept no history.
  static BootHistory at_start(const Start& start, const std::optional<SavedBoots>& saved);
  SavedBoots to_save(std::uint64_t commits) const;

  // Tells whether this directory has all that the given boot is known to have stored.
  bool includes(Generation boot, const BootMark& known) const;
  // Records that this directory has what the given boot had stored up to that commit.
  void add(Generation boot, const BootMark& mark);
  bool operator==(const BootHistory&) const = default;
};

}  // namespace parley::membership
