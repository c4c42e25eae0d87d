// Opens the store of a node. If a file is damaged, what is readable is kept, and the node rebuilds
// itself (docs/internals/repair.md#damaged-files). Data from before a purge is set aside, if the
// last life decided so and the disk has room.
#pragma once

#include <functional>
#include <memory>
#include <optional>

#include "node/node_config.h"
#include "storage/salvage/salvage.h"

namespace parley::node {

// Of one range, or of parley.db. After that the disk is not worth another copy.
inline constexpr std::size_t kMaxSalvages = 3;

struct StoreStart {
  storage::SqliteSettings settings;
  std::optional<Error> damage;  // that the last life met, and that a start may not meet
  std::function<void(const Error&)> fatal;
  // Both may be empty. The first is called again and again while the file is copied, and says why.
  std::function<void(const char* work)> progress;
  std::function<void(const storage::FileReport&)> salvaged;
  bool checks_log = true;  // false spares the disk these reads
};

// The node's directory before its store opens. `work` is what `start.progress` is told, and `start`
// must outlive the result.
storage::ClosedDirectory closed_directory(const NodeConfig& config, const StoreStart& start,
                                          const char* work);
// Salvages such a directory, and has the node rebuild itself afterwards. Blocking.
Status salvage_store(const NodeConfig& config, const StoreStart& start, const Logger& log,
                     const storage::ClosedDirectory& directory, const Error& damage);

// Blocking. Errors as of open_sqlite_store() and salvage_directory().
Result<std::unique_ptr<storage::Store>> open_node_store(const NodeConfig& config, StoreStart start,
                                                        runtime::Loop& loop, const Logger& log,
                                                        MetricRegistry& metrics);

}  // namespace parley::node
