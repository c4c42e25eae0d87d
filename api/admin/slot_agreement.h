// When the owners of a slot agree on its sum, so that a backup may rely on it. Pure.
// tools/cli/backup/reuse.h proves what follows from that.
#pragma once

#include <map>
#include <optional>
#include <vector>

#include "api/schema/admin_rows.h"
#include "base/result.h"
#include "membership/placement.h"
#include "replication/quorum.h"

namespace parley::api {

inline constexpr std::size_t kMaxSummedSlots = 1024;

struct SumsQuestion {
  KeyspaceId keyspace;
  std::uint64_t placement = 0;  // only nodes with the same placement_tag() answer
  std::uint32_t first = 0, count = 0;
  std::vector<client::KeyInterval> intervals = {};  // of PeerIntervalSums, which has no `count`

  bool is_in_range() const { return count <= kMaxSummedSlots && first <= kSlotCount - count; }
  std::size_t size() const { return intervals.empty() ? count : intervals.size(); }
  Slot slot(std::size_t index) const {
    return intervals.empty() ? static_cast<Slot>(first + index)
                             : slot_of(intervals[index].after.token);
  }
};

bool can_be_summed(const std::vector<client::KeyInterval>& intervals);
Error wrong_intervals();

// What one node holds in those slots or intervals.
struct NodeSums {
  struct Entry {
    std::uint64_t sum = 0;
    std::uint32_t changes = 0;  // in this generation; not counted for intervals
  };
  Generation generation = 0;
  std::vector<Entry> slots;
};

Bytes encode_sums_question(const SumsQuestion& question);
Result<SumsQuestion> decode_sums_question(ByteView bytes);
Result<SumsQuestion> decode_intervals_question(ByteView bytes);
Bytes encode_node_sums(const NodeSums& sums);
Result<NodeSums> decode_node_sums(ByteView bytes);

// Of the slot at `index` in the answers. All owners that answered must have the same sum, and be a
// majority of the earlier and of the later owners, or meet `quorum` if that is given. Those in
// `lacking` do not count.
client::SlotSum agree_on_sum(const membership::Owners& owners, membership::OwnerMask lacking,
                             const std::map<NodeId, Result<NodeSums>>& answers, std::size_t index,
                             std::uint64_t placement,
                             const std::optional<replication::Quorum>& quorum = {});

}  // namespace parley::api
