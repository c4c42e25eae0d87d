// Lineage: the lives that one data directory has lived. A generation alone does not tell whose life
// it was, since copies of a disk count on by themselves; the nonce that each life draws does. And a
// copy that was taken while a node ran has that life's own numbers: it is told from the node by how
// much each of them has stored.
#pragma once

#include <cstdint>
#include <limits>
#include <map>
#include <utility>

#include "base/ids.h"

namespace parley::membership {

// How others know a life.
struct LifeMark {
  std::uint64_t nonce = 0;    // that it drew; 0: not known
  std::uint64_t commits = 0;  // that its disk had at least (storage/store.h)

  LifeMark(std::uint64_t its_nonce = 0, std::uint64_t its_commits = 0)  // NOLINT: often a nonce
      : nonce(its_nonce), commits(its_commits) {}
  bool operator==(const LifeMark&) const = default;
};

struct Lineage {
  // Lives by generation and nonce, each with how many of its commits are behind the directory.
  using Lives = std::map<std::pair<Generation, std::uint64_t>, std::uint64_t>;

  // This life.
  Generation generation = 0;
  std::uint64_t nonce = 0;
  // Every earlier life up to this one is behind the directory, whoever lived it: it ran a version
  // that kept no record of its lives.
  Generation settled = std::numeric_limits<Generation>::max();
  // The lives after it that were told to others, and those of other processes because of which the
  // directory rebuilt itself. Of very many the earliest are forgotten: whoever knows one of them
  // sees a stranger, and the directory rebuilds itself once more.
  Lives told;
  // The directory is taking all that the other owners hold, so it lacks nothing of those lives.
  bool rebuilding = false;
  // How many commits the directory had when the last settled life was over: a life that made more
  // was another process's.
  std::uint64_t settled_commits = std::numeric_limits<std::uint64_t>::max();

  // Is that life this one or behind it, as far as it is known?
  bool holds(Generation life, const LifeMark& known) const;
  // That life is behind the directory, up to that commit.
  void add(Generation life, const LifeMark& mark);
  bool operator==(const Lineage&) const = default;
};

// Of two sayings about one life the higher number counts.
void add_life(Lineage::Lives& lives, Generation life, const LifeMark& mark);

}  // namespace parley::membership
