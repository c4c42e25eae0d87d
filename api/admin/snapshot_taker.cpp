#include "api/admin/snapshot_taker.h"

#include <algorithm>
#include <utility>

#include "membership/placement.h"
#include "membership/records/record_codec.h"
#include "repair/purge/purge_state.h"

namespace parley::api {
namespace {

constexpr Duration kMaxBatchPause = 60s, kPauseCheckInterval = 200ms;

Error pause_is_over() {
  return {ErrorCode::Unavailable,
          "it has restarted, or has waited too long for another member: try again"};
}

}  // namespace

Status SnapshotTaker::pause(const storage::SnapshotId& id, const NodeId& leader, Instant deadline) {
  if (pause_) return Error{ErrorCode::Overloaded, "it is taking another snapshot"};
  if (const auto ring = quiet_ring(); !ring) return ring.error();
  token_ = id.token;
  pause_ = world_.pause_batches();
  attempt_ = std::make_shared<Attempt>();
  watch_pause(leader, generation_of(leader),
              std::min(deadline, world_.loop.now() + kMaxBatchPause));
  return Done{};
}

Generation SnapshotTaker::generation_of(const NodeId& node) const {
  const auto view = world_.view();
  const membership::Member* member = view != nullptr ? view->find(node) : nullptr;
  return member != nullptr && member->is_up() ? member->record.generation : 0;
}

void SnapshotTaker::watch_pause(const NodeId& leader, Generation generation, Instant deadline) {
  if (generation_of(leader) != generation || world_.loop.now() >= deadline) pause_.reset();
  if (!pause_) return;
  pause_timer_.after(kPauseCheckInterval, [this, leader, generation, deadline] {
    watch_pause(leader, generation, deadline);
  });
}

void SnapshotTaker::begin(const SnapshotRequest& request, const storage::Completion<Done>& begun) {
  if (!is_paused_for(request.id)) return begun(pause_is_over());
  const auto tell = [first = std::make_shared<storage::Completion<Done>>(begun)](const Status& is) {
    if (*first) std::exchange(*first, nullptr)(is);
  };
  const auto taken = [tell, attempt = attempt_](const Result<SnapshotMarks>& marks) {
    attempt->result = marks;
    if (!marks) tell(marks.error());
    if (attempt->waiting) attempt->waiting(marks);
  };
  take(
      request, [tell] { tell(Done{}); }, taken);
}

void SnapshotTaker::complete(const storage::SnapshotId& id, const Taken& done) {
  if (!is_paused_for(id)) return done(pause_is_over());
  pause_.reset();
  if (attempt_->result) return done(*attempt_->result);
  attempt_->waiting = done;
}

void SnapshotTaker::abandon(const storage::SnapshotId& id) {
  if (is_paused_for(id)) pause_.reset();
}

Result<std::uint64_t> SnapshotTaker::quiet_ring() const {
  const auto view = world_.view();
  if (const auto why = world_.not_ready(); why || view == nullptr)
    return Error{ErrorCode::NotReady, why.value_or("it is starting")};
  if (const Status quiet = check_snapshot_view(*view); !quiet) return quiet.error();
  return stage_of(*view);
}

void SnapshotTaker::take(const SnapshotRequest& request, std::function<void()> begun,
                         const Taken& done) {
  const auto ring = quiet_ring();
  const auto purge = ring ? repair::PurgeState::of(world_.store) : ring.error();
  if (!purge) return done(purge.error());
  const auto then = [this, before = *ring, stage = purge->numbers.stage,
                     done](const Status& taken) {
    const auto after = taken ? quiet_ring() : taken.error();
    if (!after) return done(after.error());
    done(SnapshotMarks{*after == before ? before : 0, stage, world_.rpc.fence().numbers().fence});
  };
  const auto limit = [max = request.commits](ByteView state) {
    return limit_commit_counts(state, max);
  };
  world_.store.admin()->take_snapshot(request.id, {Bytes(membership::kStateName), limit},
                                      lifetime_.guard(std::move(begun)), lifetime_.guard(then));
}

}  // namespace parley::api
