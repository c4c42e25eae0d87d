// No change begins without room for it. Pure.
//
// A change that fills a disk makes that machine refuse the writes of clients, and then cannot end.
// What a machine gains is estimated for each keyspace, from the bytes that the known nodes have for
// their share of it. What it will give up is not set against that, since it goes only after the
// change. A machine whose disk is not known is not checked.
#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "membership/layout/ring_edits.h"

namespace parley::membership {

// The answer to Verb::DiskUse: free bytes u64, a count u32, and for each keyspace its number u32
// and its bytes u64. Later versions may add to that.
struct DiskUse {
  std::uint64_t free_bytes = 0;  // until it refuses writes
  std::map<std::uint32_t, std::uint64_t> keyspace_bytes = {};

  Bytes encode() const;
  static Result<DiskUse> decode(ByteView bytes);
};
using Disks = std::map<NodeId, DiskUse>;

// `edited` is what an edit has made of `base`. Refused, with the machine that lacks most.
Status check_room(const Layout& base, Layout edited, const Disks& disks);
// The same for a join. Other reasons against it are left to whoever admits the applicants.
Status check_room_to_join(const Layout& base, const std::vector<Applicant>& applicants,
                          const Disks& disks);

}  // namespace parley::membership
