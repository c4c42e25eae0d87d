// A salvage may uncover values whose tombstones a purge has erased everywhere. The disk then counts
// as one from before all purges, so that its node asks the others before it gives them anything.
//
// The named value `uncovered` says that only some tokens are that old: the stage u64 and the mark
// u64 of purges that hold for all other records, and a storage::Uncovered. It is void if it is
// empty, or if the cluster has passed either number, as when a copy of this disk is restored later.
#pragma once

#include <optional>

#include "repair/purge/purge_state.h"
#include "storage/salvage/salvage.h"

namespace parley::node {

struct UncoveredMark {
  static constexpr const char* kName = "uncovered";

  static void add(storage::NamedValues& named, const storage::Uncovered& more);
  // What has to be set aside of a disk that was found to be old. nullopt: all of it.
  static std::optional<storage::Uncovered> old_part(const storage::Store& store,
                                                    const repair::PurgeState& purge);
  static void clear(storage::NamedValues& named);
};

}  // namespace parley::node
