// The part of ReadOperation that looks for the key in the hints of all live nodes.
#include "replication/read/read_coordinator.h"

namespace parley::replication {

void ReadOperation::search_hints() {
  if (finished_ || search_ != nullptr) return;
  search_ = std::make_unique<HintSearch>(
      parts_, [this] { answer_from_hints(); }, &trace_);
  search_->on_found = [this] {
    return finished_ || search_->merged().value_bytes() <= Throttles::kUncountedBytes ||
           find_room_for(2 * merge_->merged().value_bytes());
  };
  search_->start(*view_, plan_, false, request_.deadline);
  // A silent node must not hold up what others hold already.
  patience_timer_.after(parts_.world.options.replica_timeout(), [this] {
    if (search_ != nullptr && !search_->merged().empty()) answer_from_hints();
  });
}

void ReadOperation::answer_from_hints() {
  if (finished_) return;
  if (session_ && session_->stage == Session::Stage::Hints) return end_catching_up();
  if (session_ && session_->stage == Session::Stage::Owners) return;
  if (plan_.level.kind != Level::Kind::Any) return;
  if (!search_->merged().empty() && merge_->answer_count() > 0) {
    // In a hand-over, one group of owners may have answered while the other is silent.
    VersionSet both = search_->merged();
    both.merge(merge_->merged());
    return answer(both, false);
  }
  if (!search_->merged().empty()) return answer(search_->merged(), true);
  // A replica may still be on its way; then it, or the deadline, decides.
  if (merge_->step() != ReadMerge::Step::Unavailable && failures_.size() < merge_->asked()) return;
  refuse({ErrorCode::Unavailable, "no replica answered and no live node holds a hint"});
}

}  // namespace parley::replication
