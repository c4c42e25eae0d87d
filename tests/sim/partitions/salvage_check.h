// Checks that a salvage keeps every sound record. In a running cluster the other replicas would
// hide what it drops, so this salvages a copy of a disk.
#pragma once

#include <optional>

#include "tests/sim/run/scene.h"
#include "tests/sim/truth/disk_reader.h"

namespace parley::sim {

// Fails as `salvage`. Pure.
std::optional<Violation> judge_salvage(const DiskContents::Records& before,
                                       const DiskContents::Records& after);

// The copy is what a power cut would leave of one node now. It loses the first page of parley.db
// and the heads of its runs, none of which holds a record.
void must_salvage_copy(Scene& scene);

}  // namespace parley::sim
