#include "repair/purge/old_data_eraser.h"

#include <utility>

namespace parley::repair {
namespace {

constexpr Duration kOldDataRetry = 200ms;
// Single steps fail until the flush has given room back, which needs no operator.
constexpr std::size_t kMaxQuietFailures = 10;

}  // namespace

OldDataEraser::OldDataEraser(runtime::Loop& loop, storage::Store& store, PurgeState state,
                             std::optional<storage::Uncovered> part, Logger log,
                             std::function<void()> done)
    : store_(store),
      part_(std::move(part)),
      log_(log),
      done_(std::move(done)),
      saved_(std::move(state)),
      timer_(loop) {
  log_.warn("purge.old_disk_erasing", {{"reason", "the disk has no room to set it aside"}});
  for (const storage::KeyspaceNumber keyspace : store_.inventory().with_records) {
    if (!saved_.kept.contains(keyspace) || !saved_.covered.empty()) keyspaces_.push_back(keyspace);
  }
  pages_.begin_hints();
  timer_.after(0ms, [this] { step(); });
}

std::string OldDataEraser::state() const {
  return "rebuilding: it erases its data from before a purge" +
         (obstacle_.empty() ? "" : "; " + obstacle_);
}

bool OldDataEraser::is_old(const storage::RecordKey& key, ByteView set) const {
  if (part_ && !part_->contains(key.token)) return false;
  return !saved_.kept.contains(key.keyspace) || saved_.is_replaceable(key, set);
}

void OldDataEraser::step() {
  if (!saved_.erases_in_place) {
    PurgeState begun = saved_;
    begun.erases_in_place = true;
    return save(begun);
  }
  skip_current_ranges();
  if (!pages_.position() && !keyspaces_.empty()) {
    pages_.seek(storage::RecordKey{keyspaces_.back(), 0, {}});
    keyspaces_.pop_back();
  }
  const auto filter = std::bind_front(&OldDataEraser::is_old, this);
  const auto then = std::bind_front(&OldDataEraser::end_step, this);
  if (pages_.position()) return pages_.erase_records(filter, then);
  if (pages_.has_hints()) return pages_.erase_hints(filter, then);
  save(saved_.without_old_data());
}

void OldDataEraser::save(const PurgeState& state) {
  const auto then = [this, state](const Status& status) {
    if (status) saved_ = state;
    end_step(status);
  };
  store_.put_named(PurgeState::kName, state.encode(), alive_.guard(then));
}

void OldDataEraser::skip_current_ranges() {
  const auto& at = pages_.position();
  while (part_ && at && !part_->touches(storage::range_of(at->token))) {
    const storage::RangeNumber next = storage::range_of(at->token) + 1;
    if (next == storage::kRanges) return pages_.seek(std::nullopt);
    pages_.seek(storage::RecordKey{at->keyspace, storage::first_token_of(next), {}});
  }
}

void OldDataEraser::end_step(const Status& status) {
  if (!status) {
    if (++failed_steps_ == kMaxQuietFailures) {
      obstacle_ = status.error().code == ErrorCode::DiskFull
                      ? "the disk is too full even for that, so make room on it"
                      : status.error().message;
      log_.error("purge.old_disk_waits", {{"reason", obstacle_}});
    }
    return timer_.after(kOldDataRetry, [this] { step(); });
  }
  failed_steps_ = 0;
  obstacle_.clear();
  if (saved_.sets_aside) return timer_.after(0ms, [this] { step(); });
  log_.warn("purge.old_disk_erased", {});
  done_();
}

}  // namespace parley::repair
