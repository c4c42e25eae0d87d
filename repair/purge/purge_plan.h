// The decisions of a purge. Pure.
//
// A tombstone may go once nothing that it replaced is stored anywhere, or can still arrive. A purge
// proves that for all tombstones up to a time, the horizon. Every member finishes each step durably
// before any begins the next, and from then on takes no data that was sent before that step ended
// (runtime/rpc/fence.h).
//
//   Drain    New writes get later times, and earlier work ends.
//   Deliver  Open batches, hints, and records of former owners go to the owners.
//   Compare  Each owner takes from all others. Now every owner has every tombstone.
//   The same three again, for what was copied from an owner before it had the tombstone.
//   Erase    Each owner erases by itself.
//
// A restart or another ring ends a purge. So a member that was only away has missed nothing, and a
// disk whose stage is below a fence must be an old copy.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "membership/view.h"
#include "repair/purge/purge_messages.h"
#include "repair/purge/purge_state.h"

namespace parley::repair {

struct PurgeHoldup {
  std::string address;
  std::string reason;  // "it is down"
};
// What the view alone tells.
std::optional<PurgeHoldup> purge_holdup(const membership::View& view);

// What the members' reports say together.
struct PurgeSurvey {
  WallTime max_horizon = {};              // that a purge could have now
  WallTime horizon = {}, erased_to = {};  // that all have reached
  std::uint64_t next_id = 0;
  bool has_old_tombstones = false, is_short_of_room = false, is_running = false;
  std::optional<PurgeHoldup> holdup = {};   // no purge can begin
  std::optional<PurgeHoldup> slowest = {};  // a member whose step takes long
  std::vector<std::string> kept_old_disks = {};
  std::string erasing = {};  // a member that has not erased all up to the horizon yet

  // Each purge makes backups useless for a quick restore, so they are rare unless room is short.
  bool is_due(Duration after) const;
};
// Without any report, only the hold-up means something.
PurgeSurvey survey_of(const membership::View& view, const PurgeReports& reports);

bool has_finished(const PurgeReport& report, const PurgeOrder& order);

// What becomes of this node's disk, which is from before a purge. Each keyspace is judged by
// itself. It is set aside only if other nodes share its keys and all of them are whole, since the
// disk may have the last copy of a write otherwise. But once a purge has given all that the disk
// holds to the other owners, one current owner is enough for each slot.
struct OldDiskVerdict {
  // Keep: all that the disk holds. SetAside: all but `kept`, and the `covered` slots of that too.
  enum class What : std::uint8_t { Wait, SetAside, Keep };
  What what = What::SetAside;
  std::string because_of = {};  // the address of a node that is waited for, or is not whole
  std::string keyspace = {};    // one of which the disk has the only copy
  std::set<storage::KeyspaceNumber> kept = {};
  std::vector<CoveredSlots> covered = {};
  replication::NodeStarts new_starts = {};  // of all restored nodes; what they have written stays
  std::set<storage::KeyspaceNumber> all_covered = {};  // of `kept`: no deleted key returns there

  bool keeps_some() const { return what == What::Keep || kept != all_covered; }
};
// Tells whether a purge has compared all owners after a disk with the numbers `own` was copied.
bool has_compared_since(const runtime::PurgeNumbers& own, const runtime::PurgeNumbers& missed);
// For each node, this has the first number of this node's last run in which the two have met.
using LastMeetings = std::map<NodeId, std::uint64_t>;
struct MissedPurge {
  WallTime horizon;
  LastMeetings meetings = {};  // of the old disk
};
// `compared` is set if there was such a purge.
OldDiskVerdict judge_old_disk(const membership::View& view, const PurgeReports& reports,
                              std::uint64_t fence, const storage::Inventory& disk = {},
                              const std::optional<MissedPurge>& compared = {});

}  // namespace parley::repair
