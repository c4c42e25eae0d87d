#include "api/admin/snapshot_rules.h"

#include <algorithm>
#include <string>

#include "membership/node_address.h"
#include "membership/placement.h"
#include "membership/records/record_codec.h"

namespace parley::api {
namespace {

Error no_snapshot_now(std::string why) { return {ErrorCode::Unavailable, std::move(why)}; }

}  // namespace

Error snapshot_failure(const membership::Member& member, const Error& error) {
  const std::string at = node_address(member.record);
  switch (error.code) {
    case ErrorCode::Exists:
    case ErrorCode::DiskFull: return {error.code, at + ": " + error.message};
    case ErrorCode::Expired:
    case ErrorCode::NoAnswer: return no_snapshot_now(at + " did not answer in time");
    default: return no_snapshot_now(at + ": " + error.message);
  }
}

Status check_snapshot_view(const membership::View& view) {
  if (view.change != nullptr || view.has_missed_changes || !view.ring_saved)
    return no_snapshot_now("a change of the ring is under way: wait for its end");
  for (const membership::Member& member : view.members) {
    const std::string at = node_address(member.record);
    if (!member.is_up()) return no_snapshot_now(at + " is down: start, replace or remove it");
    if (!member.serves()) return no_snapshot_now(at + " rebuilds itself: wait until it serves");
  }
  return Done{};
}

Status check_snapshot_marks(const membership::View& view,
                            const std::map<NodeId, Result<SnapshotMarks>>& marks) {
  std::uint64_t min_stage = UINT64_MAX, max_fence = 0;
  for (const membership::Member& member : view.members) {
    const Result<SnapshotMarks>& its = marks.at(member.record.node);
    if (!its) return snapshot_failure(member, its.error());
    if (its->ring != stage_of(view))
      return no_snapshot_now("the ring changed meanwhile: try again");
    min_stage = std::min(min_stage, its->purge_stage);
    max_fence = std::max(max_fence, its->purge_fence);
  }
  if (max_fence <= min_stage) return Done{};
  return no_snapshot_now("a purge of tombstones went on meanwhile: try again");
}

CommitCounts commit_counts(ByteView state, const NodeId& self, std::uint64_t own_commits) {
  auto saved = membership::decode_state(state);
  if (!saved) return {};
  if (saved->history)
    saved->marks[self] = {saved->history->last.second, own_commits + saved->voter.votes};
  return saved->marks;
}

Bytes limit_commit_counts(ByteView state, const CommitCounts& max) {
  auto saved = membership::decode_state(state);
  if (!saved) return Bytes(state);
  const auto limit = [&max](const NodeId& node, membership::BootMark& mark) {
    const auto known = max.find(node);
    const bool is_same_boot = known != max.end() && known->second.nonce == mark.nonce;
    mark.commits = is_same_boot ? std::min(mark.commits, known->second.commits) : 0;
  };
  for (auto& [node, mark] : saved->marks) limit(node, mark);
  for (auto& [node, boot] : saved->later_boots) limit(node, boot.second);
  return encode_state(*saved);
}

}  // namespace parley::api
