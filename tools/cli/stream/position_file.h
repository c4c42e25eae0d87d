// The file in which `parley watch` keeps its position, with the keyspace and the prefix.
#pragma once

#include <string>

#include "base/result.h"
#include "tools/cli/stream/handled_puts.h"

namespace parley::cli {

struct PositionFile {
  std::string name, keyspace;
  Bytes prefix;
};

struct WatchProgress {
  std::string position;  // all events before it are handled
  HandledPuts puts;
  bool operator==(const WatchProgress&) const = default;
};

// Without a position: the file is absent or empty. InvalidArgument: it is not that of this watch.
Result<WatchProgress> load_position(const PositionFile& place);
// Atomic and durable.
Status save_position(const PositionFile& place, const WatchProgress& progress);

}  // namespace parley::cli
