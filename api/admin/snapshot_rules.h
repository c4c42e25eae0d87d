// When the snapshots of all members are together a copy of the cluster. Pure.
//
// Each is taken after the command began, so a write that a quorum had on disk before that is in the
// snapshots of that quorum. A restored cluster finds it there if its members own the same keys as
// then, and if none of them gives up its data as being from before a purge. So all members have to
// serve under one ring, without a change, from before their snapshot until after it. And none may
// have a fence above the stage of another (docs/internals/expiry.md#old-disks).
//
// Nor may one snapshot know of commits that another lacks, or the restored node would take its disk
// for an old copy. A member that takes its snapshot late has heard of such commits. So the request
// carries the counts that were known before it was sent, and no snapshot keeps higher ones.
#pragma once

#include <cstdint>
#include <map>

#include "base/result.h"
#include "membership/identity/boot_history.h"
#include "membership/view.h"
#include "storage/store_admin.h"

namespace parley::api {

using CommitCounts = std::map<NodeId, membership::BootMark>;

// The numbers of the actions travel between nodes, and 1 is reserved. The last three are the steps
// of snapshot_taker.h.
enum class SnapshotAction : std::uint8_t { List, Finish = 2, Remove, Pause, Begin, Complete };
struct SnapshotRequest {
  SnapshotAction action = SnapshotAction::List;
  storage::SnapshotId id = {};
  CommitCounts commits = {};
};

// What a member says of the snapshot that it has just taken.
struct SnapshotMarks {
  std::uint64_t ring = 0;         // membership::stage_of(), before and after
  std::uint64_t purge_stage = 0;  // at most that on the snapshot's disk
  std::uint64_t purge_fence = 0;  // at least that
};

// Tells the operator why a member has not taken its snapshot.
Error snapshot_failure(const membership::Member& member, const Error& error);
// Unavailable, with the reason: this view is none under which to take a snapshot.
Status check_snapshot_view(const membership::View& view);
// The same for what the members of that view have said.
Status check_snapshot_marks(const membership::View& view,
                            const std::map<NodeId, Result<SnapshotMarks>>& marks);

// Gives the counts in the saved state of membership, with `own_commits` for the node `self`.
CommitCounts commit_counts(ByteView state, const NodeId& self, std::uint64_t own_commits);
// Gives that state without higher counts than these. A boot that is not among them gets 0.
Bytes limit_commit_counts(ByteView state, const CommitCounts& max);

}  // namespace parley::api
