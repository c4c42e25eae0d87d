// SavedRecords: what the disks of some waiting nodes say of their ring, merged. Pure.
//
// Before layouts, each node wrote its own steps into a record that the others gossiped. One disk
// cannot tell how a change ended, since it may have missed the last step. But that step was saved
// before anybody heard of it, so all disks together show it. Without it the change can be taken
// back: until then a quorum consisted of the owners that stay, who are a majority of the earlier
// owners too.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <vector>

#include "membership/records/record_codec.h"

namespace parley::migration {

struct SavedRecords {
  ClusterId cluster;
  std::set<NodeId> disks;  // whose records these include
  std::map<NodeId, membership::NodeRecord> nodes;
  std::optional<membership::HeldKeyspace> keyspace;
  bool operator==(const SavedRecords&) const = default;

  // `lacks_data`: the disk has a rebuild mark, which a joiner cleared as its last step.
  static SavedRecords of_disk(const membership::SavedState& state, const NodeId& self,
                              bool lacks_data);
  // It ignores those of another cluster.
  void merge(const SavedRecords& other);

  // The members whose disks these records do not include.
  std::vector<membership::NodeRecord> missing() const;
  // The ring with each unfinished join, leave and shift taken back. A node that then owns nothing
  // is left out, and joins again. A removal begins anew. It needs the keyspace.
  membership::Layout first_layout() const;
};

Bytes encode_saved_records(const SavedRecords& records);
Result<SavedRecords> decode_saved_records(ByteView bytes);

}  // namespace parley::migration
