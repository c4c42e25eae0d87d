// What a node keeps on disk about purges, in one named value.
#pragma once

#include <set>

#include "runtime/rpc/fence.h"
#include "storage/store.h"

namespace parley::repair {

struct PurgeState {
  static constexpr const char* kName = "purge";
  // Damaged: it cannot be read.
  static Result<PurgeState> of(const storage::Store& store);
  static Result<PurgeState> decode(ByteView bytes);
  Bytes encode() const;
  // Erased rows may be back on this disk, so it counts as one from before all purges.
  void note_old_rows();
  // The state once only `kept` is left of the old data.
  PurgeState without_old_data() const { return {numbers, kept_old_disk}; }

  runtime::PurgeNumbers numbers = {};
  WallTime kept_old_disk = {};  // when it went on with data from before a purge; 0: never
  bool sets_aside = false;      // the next start does, and the numbers are for the new file
  std::set<storage::KeyspaceNumber> kept = {};  // what that start copies into the new file
  bool erases_in_place = false;  // a start had no room for that, and began to erase the rest
  bool operator==(const PurgeState&) const = default;
};

}  // namespace parley::repair
