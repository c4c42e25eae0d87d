// Walks through the keys in the data directory of a machine that does not run.
#pragma once

#include <functional>

#include "api/client.h"
#include "storage/salvage/salvage.h"
#include "tools/cli/transfer/key_walk.h"
#include "tools/cli/transfer/stopped_machine.h"

namespace parley::cli {

// It may be of any release.
storage::ClosedDirectory closed_directory(const std::string& path);

// Each key of the keyspace that passes the filters is given once: to `take` if it has values, and
// to `unreadable` if they cannot be read. A hint counts if it may be the only copy of a write.
// The copies of several nodes are merged, and the report counts a node that cannot be read as
// damage.
Result<storage::FileReport> walk_directory(const StoppedMachine& machine,
                                           const std::string& keyspace_name,
                                           const KeyFilter& filter,
                                           const std::function<void(client::ScannedKey)>& take,
                                           const std::function<void(const Bytes&)>& unreadable);

}  // namespace parley::cli
