// The keyspace `default` as it was before the first layout. Nothing changes or uses it, but it
// counts in the digest of a view, so members have to gossip it until they agree.
#pragma once

#include "membership/view.h"

namespace parley::membership {

struct HeldKeyspace {
  KeyspaceRecord record;  // its version is the later one of these
  std::uint64_t read_version = 0, write_version = 0;
  bool operator==(const HeldKeyspace&) const = default;
};

// The same changes to all, whatever the order: of each level the later version, of equal ones the
// greater level.
HeldKeyspace join(const HeldKeyspace& one, const HeldKeyspace& other);

}  // namespace parley::membership
