// A store asks the real file system for the size of its disk, and a node that gets none reports no
// free space either. This one tells a size for the simulated disk.
#pragma once

#include "storage/forwarding_store.h"
#include "tests/sim/world/sim_disk.h"

namespace parley::sim {

class SizedStore final : public storage::ForwardingStore {
 public:
  using ForwardingStore::ForwardingStore;
  storage::Room room() override { return {ForwardingStore::room().free_bytes, SimDisk::kRoomy}; }
};

}  // namespace parley::sim
