// Every excuse of the simulator. A test holds docs/develop/simulation-excuses.md to this table.
#include "tests/sim/history/excuses.h"

namespace parley::sim {
namespace {

constexpr ExcuseRow kExcuseTable[] = {
    // Plain keys, listings and sessions.
    {"lost_quorum", "Disks that were a quorum of the key have lost their data.",
     "What calls for that key were told, if they began before the loss."},

    // Serial keys, batches, rows, CRDTs and followers.

    // Disks, nodes and the cluster.
};

}  // namespace

std::span<const ExcuseRow> excuse_table() { return kExcuseTable; }

}  // namespace parley::sim
