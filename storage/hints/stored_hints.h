// The totals of a range's hints, without reading them. Each flush stores them in the manifest, and
// a start adds the journal to that. Where they are missing, as after a salvage or a migration, or
// where hints are damaged, the hints of that range are read. Any thread; throws SqliteError.
#pragma once

#include <span>

#include "storage/manifest/range_state.h"
#include "storage/memtable/unflushed_range.h"

namespace parley::storage {

// All unflushed hints of a range, in the order of their keys.
using UnflushedHints = std::span<const UnflushedRecord* const>;

// False: differences mean nothing there, so totals are neither stored nor used.
bool can_sum_hints(const RangeState& range, UnflushedHints unflushed);
// Damaged hints count as created at `now`.
HintSums sum_hints(const RangeState& range, UnflushedHints unflushed, WallTime now);

}  // namespace parley::storage
