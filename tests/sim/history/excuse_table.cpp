// Every excuse of the simulator. A test holds docs/develop/simulation-excuses.md to this table.
#include "tests/sim/history/excuses.h"

namespace parley::sim {
namespace {

constexpr ExcuseRow kExcuseTable[] = {
    // Plain keys, listings and sessions.
    {"lost_quorum", "Disks that were a quorum of the key have lost their data.",
     "What calls for that key were told, if they began before the loss."},

    // Serial keys, batches, rows, CRDTs and followers.
    {"clock_slack", "Clocks differ a little.",
     "A value or lease may end half a second early or late, plus twice the largest skew that a "
     "node may allow. Any skew below a minute counts for an only copy, or once two clocks were "
     "off."},
    {"far_off_clocks", "Two clocks are off by over a minute at once.",
     "The end of values and leases that live in that period or the next six seconds. For an only "
     "copy, it lasts until both are corrected. For a CRDT with updates below a majority, one clock "
     "is enough."},

    // Disks, nodes and the cluster.
};

}  // namespace

std::span<const ExcuseRow> excuse_table() { return kExcuseTable; }

}  // namespace parley::sim
