#include "repair/purge/old_data_eraser.h"

#include <utility>

namespace parley::repair {
namespace {

// The store reads each record that it erases, so the bytes of a page are bounded too.
constexpr std::size_t kOldDataPage = 256, kOldDataPageBytes = 1_MiB;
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
      at_{std::move(state)},
      timer_(loop) {
  log_.warn("purge.old_disk_erasing", {{"reason", "the disk has no room to set it aside"}});
  store_.when_surveyed(alive_.guard([this] { begin(); }));
}

std::string OldDataEraser::state() const {
  return "rebuilding: it erases its data from before a purge" +
         (obstacle_.empty() ? "" : "; " + obstacle_);
}

void OldDataEraser::begin() {
  for (const storage::KeyspaceNumber keyspace : store_.inventory().with_records) {
    if (!at_.saved.kept.contains(keyspace)) at_.keyspaces.push_back(keyspace);
  }
  at_.targets.reserve(store_.hint_totals().size());
  for (const auto& [target, totals] : store_.hint_totals()) at_.targets.push_back(target);
  timer_.after(0ms, [this] { step(); });
}

template <typename T>
void OldDataEraser::end_call(const Result<T>& result) {
  if (!result) failure_ = result.error();
  if (--calls_ == 0) end_step();
}

void OldDataEraser::step() {
  next_ = at_;
  calls_ = 1;
  if (!at_.saved.erases_in_place) {
    next_.saved.erases_in_place = true;
    save(next_.saved);
  } else if (!at_.keyspaces.empty()) {
    store_.scan({{at_.record.value_or(storage::RecordKey{at_.keyspaces.back(), 0, {}})},
                 kOldDataPage,
                 kOldDataPageBytes},
                alive_.guard([this](const auto& records) {
                  if (records) erase_records(*records);
                  end_call(records);
                }));
  } else if (!at_.targets.empty()) {
    store_.list_hints(at_.targets.back(), at_.hint, kOldDataPage, kOldDataPageBytes,
                      alive_.guard([this](const auto& hints) {
                        if (hints) erase_hints(*hints);
                        end_call(hints);
                      }));
  } else {
    next_.saved = at_.saved.without_old_data();
    save(next_.saved);
  }
}

void OldDataEraser::save(const PurgeState& state) {
  store_.put_named(PurgeState::kName, state.encode(),
                   alive_.guard([this](const Status& saved) { end_call(saved); }));
}

// A row whose key has rotted may be out of order, so a sound one tells where to go on if it can.
void OldDataEraser::erase_records(const std::vector<storage::ListedRecord>& records) {
  next_.record.reset();
  for (const auto& [key, found] : records) {
    if (key > at_.record && (!next_.record || found.condition == storage::Condition::Sound))
      next_.record = key;
    if (!is_old(key.token)) continue;
    ++calls_;
    store_.update(key, storage::EraseIf{found.digest}, storage::Durability::Fsync,
                  alive_.guard([this](const auto& gone) { end_call(gone); }));
  }
  skip_current_ranges();
  if (!next_.record) next_.keyspaces.pop_back();
}

void OldDataEraser::skip_current_ranges() {
  while (part_ && next_.record && !part_->touches(storage::range_of(next_.record->token))) {
    const storage::RangeNumber next = storage::range_of(next_.record->token) + 1;
    if (next == storage::kRanges) return next_.record.reset();
    next_.record = storage::RecordKey{next_.record->keyspace, storage::first_token_of(next), {}};
  }
}

void OldDataEraser::erase_hints(const std::vector<storage::HintRow>& hints) {
  if (hints.empty()) next_.targets.pop_back();
  next_.hint = hints.empty() ? std::nullopt : std::optional(hints.back().key);
  for (const storage::HintRow& hint : hints) {
    if (at_.saved.kept.contains(hint.key.record.keyspace)) continue;
    if (!is_old(hint.key.record.token)) continue;
    ++calls_;
    store_.erase_hint(hint.key, hint.digest,
                      alive_.guard([this](const auto& gone) { end_call(gone); }));
  }
}

void OldDataEraser::end_step() {
  if (const auto failure = std::exchange(failure_, std::nullopt)) {
    if (++failed_steps_ == kMaxQuietFailures) {
      obstacle_ = failure->code == ErrorCode::DiskFull
                      ? "the disk is too full even for that, so make room on it"
                      : failure->message;
      log_.error("purge.old_disk_waits", {{"reason", obstacle_}});
    }
    return timer_.after(kOldDataRetry, [this] { step(); });
  }
  failed_steps_ = 0;
  obstacle_.clear();
  at_ = next_;
  if (at_.saved.sets_aside) return timer_.after(0ms, [this] { step(); });
  log_.warn("purge.old_disk_erased", {});
  done_();
}

}  // namespace parley::repair
