// What the lost blocks of a run have changed: the totals in its head, less those of its remains.
#pragma once

#include "storage/run/run_remains.h"

namespace parley::storage {

class LostChanges {
 public:
  // It reads the head and the remains. Throws SqliteError.
  LostChanges(RunFiles& files, const RunName& name, const RunRemains& remains);

  // Whether a lost entry may have replaced a sound record of this key. None has if each one has
  // added a record, or if together they leave the sum of the key's slot as it was.
  bool may_have_replaced(const KeyView& key) const;

 private:
  std::map<KeyspaceNumber, RunHead::Keyspace> counts_;
  std::map<std::pair<KeyspaceNumber, Slot>, std::uint64_t> sums_;
};

}  // namespace parley::storage
