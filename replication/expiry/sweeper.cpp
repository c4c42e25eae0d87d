#include "replication/expiry/sweeper.h"

#include <algorithm>
#include <memory>

#include "membership/layout/erased.h"
#include "replication/version/deleted.h"
#include "storage/holding_decide.h"

namespace parley::replication {
namespace {

// Releases before the runs wrote it once they had held a value that expires.
constexpr const char* kOldExpiryMark = "has_expiry";
constexpr Duration kSweepIdlePause = 1s, kSweepBusyPause = 2ms, kMaxSweepBurst = 5ms;
constexpr Duration kMinExpiryPass = 1s;
constexpr std::size_t kMinSweepPage = 4, kMaxSweepPage = 128;
constexpr std::size_t kMaxSweepUpdates = 256, kLargeRecordWeight = 16;

using storage::DueTimes;

storage::DueIndex& due_index_of(storage::Store& store) {
  PARLEY_CHECK(store.due_index() != nullptr);
  return *store.due_index();
}

}  // namespace

Sweeper::Sweeper(const ReplicationWorld& world)
    : world_(world),
      index_(due_index_of(world.store)),
      started_(world.time.unchecked()),
      retried_{index_.latest_retry()},
      has_expiry_(index_.has_unknown_times() && world.store.named(kOldExpiryMark)),
      expired_(world.metrics, "expired_values_total",
               "Expired values whose bytes this node has dropped."),
      purged_(world.metrics, "purged_records_total", "Tombstones that this node has erased."),
      timer_(world.loop) {
  if (has_expiry() || index_.has_unknown_times()) start();
}

// A crash may have lost the old mark. Such values show when their range is migrated.
bool Sweeper::has_expiry() {
  has_expiry_ = has_expiry_ || index_.earliest(&DueTimes::expiry) != DueTimes::kNever;
  return has_expiry_;
}

void Sweeper::start() {
  if (std::exchange(is_started_, true)) return;
  world_.store.when_surveyed(alive_.guard([this] { step_after(kSweepBusyPause); }));
}

void Sweeper::horizon_changed() {
  start();
  if (timer_.pending()) step_after(kSweepBusyPause);
}

// Of this keyspace, or of any. Without a view there may be one.
bool Sweeper::has_feed(std::optional<storage::KeyspaceNumber> keyspace) const {
  const auto view = world_.view();
  return view == nullptr || std::ranges::any_of(view->keyspaces, [keyspace](const auto& one) {
           return one.feed_bytes > 0 && one.number == keyspace.value_or(one.number);
         });
}

bool Sweeper::drop_for_feeds(WallTime mark) {
  if (!has_expiry() || !has_feed(std::nullopt)) return true;
  if (drop_to_ < mark) {
    drop_to_ = mark;
    if (timer_.pending()) step_after(kSweepBusyPause);
  }
  return dropped_to_ >= mark;
}

WallTime Sweeper::oldest_tombstone() const {
  WallTime oldest{index_.earliest(&DueTimes::purge)};
  if (index_.has_unknown_times()) oldest = std::min(oldest, started_);
  return retried_ > purge_numbers().horizon ? std::min(oldest, retried_) : oldest;
}

void Sweeper::stored(const DueTimes& times) {
  // The earliest time there is has passed by every clock.
  if (times.expiry > 1 && times.expiry != DueTimes::kNever &&
      times.expiry <= world_.time.unchecked().millis - to_millis(world_.options.expiry_grace()))
    overdue_at_ = world_.loop.now();
  note(times);
}

void Sweeper::note(const DueTimes& times) {
  const WallTime horizon = purge_numbers().horizon, retried{times.retry};
  has_missed_ = has_missed_ || times.purge <= horizon.millis;
  if (times.retry != DueTimes::kNever && retried > horizon)
    retried_ = retried_ > horizon ? std::min(retried_, retried) : retried;
  if (times.expiry == DueTimes::kNever) return;
  has_expiry_ = true;
  start();
}

// What had expired by then may be dropped. It was due when the members confirmed the time, so
// unless it was overdue when it came, they did that afterwards.
std::optional<DropTime> Sweeper::cutoff() const {
  const auto view = world_.view();
  if (view == nullptr || !view->lacking(membership::Feature::Expiry).empty()) return std::nullopt;
  return world_.time.to_sweep();
}

void Sweeper::step_after(Duration pause) {
  timer_.after(pause, [this] { step(); });
}

void Sweeper::step() {
  if (!search_) return begin_search();
  if (updates_in_flight_ > kMaxSweepUpdates / 2) return step_after(kSweepBusyPause);
  if (search_->visited < search_->page.records.size()) return visit_page();
  if (search_->page.is_last || holds_up_purge())
    return updates_in_flight_ > 0 ? step_after(kSweepBusyPause) : end_search();
  read_page();
}

void Sweeper::read_page() {
  index_.next_page(page_records(), alive_.guard([this](storage::DuePage page) {
    search_->page = std::move(page);
    search_->visited = 0;
    search_->overdue_at = overdue_at_;
    visit_page();
  }));
}

// A pass of expiry can take hours, so it ends early for a purge, unless that waits for this pass.
bool Sweeper::holds_up_purge() const {
  if (search_->kind != &DueTimes::expiry || dropped_to_ < search_->goal) return false;
  if (world_.loop.now() - search_->began < kMinExpiryPass) return false;
  return has_missed_ || dropped_to_ < drop_to_ || erased_to_ < purge_numbers().horizon;
}

void Sweeper::begin_search() {
  const WallTime horizon = purge_numbers().horizon;
  const bool is_awaited = dropped_to_ < drop_to_;
  WallTime time = horizon;
  if (!is_awaited && (std::exchange(has_missed_, false) || erased_to_ < horizon)) {
    search_ = Search{&DueTimes::purge, horizon};
  } else {
    const auto due = has_expiry() ? cutoff() : std::nullopt;
    if (!is_awaited && !due) return rest();
    time = is_awaited ? drop_to_ : due->until();
    search_ = Search{&DueTimes::expiry, drop_to_};
  }
  // A write of Durability::Memory is told to stored() before searches show it.
  world_.store.after_commits(alive_.guard([this, time] {
    search_->page.is_last = !index_.begin_search(search_->kind, time.millis);
    search_->began = world_.loop.now();
    search_->page.is_last ? end_search() : read_page();
  }));
}

void Sweeper::end_search() {
  const Search search = *std::exchange(search_, std::nullopt);
  index_.end_search(search.left);
  if (search.kind == &DueTimes::expiry) {
    dropped_to_ = search.goal;
    return rest();
  }
  if (!has_missed_) erased_to_ = search.goal;
  step_after(has_missed_ ? kSweepIdlePause : kSweepBusyPause);
}

// A new run may have copies of tombstones that are erased. Until a round has found that out, they
// count as the oldest ones.
void Sweeper::rest() {
  const WallTime horizon = purge_numbers().horizon;
  has_missed_ = has_missed_ || index_.earliest(&DueTimes::purge) <= horizon.millis;
  step_after(dropped_to_ < drop_to_ || erased_to_ < horizon ? kSweepBusyPause : kSweepIdlePause);
}

// About as many as the rate allows in 10 ms.
std::size_t Sweeper::page_records() const {
  return std::clamp<std::size_t>(world_.options.max_sweep_rate() / 100, kMinSweepPage,
                                 kMaxSweepPage);
}

void Sweeper::visit_page() {
  Search& search = *search_;
  const std::optional<DropTime> time = cutoff();
  // A value that came overdue may be from clocks that were corrected after their last samples.
  if (time && !world_.time.confirm_since(search.overdue_at)) return step_after(kMaxSweepBurst);
  const auto view = world_.view();
  const std::size_t first = search.visited,
                    end = std::min(search.page.records.size(), first + page_records());
  while (search.visited < end && updates_in_flight_ < kMaxSweepUpdates) {
    const storage::ListedRecord& record = search.page.records[search.visited++];
    // Such a keyspace is erased as a whole (repair/cleanup/keyspace_eraser.h).
    if (view == nullptr || !is_erased(*view, record.key.keyspace))
      visit(record, time.value_or(DropTime()));
  }
  const auto seen =
      static_cast<std::int64_t>(search.visited - first + std::exchange(search.page.skipped, 0));
  const auto rate = static_cast<std::int64_t>(world_.options.max_sweep_rate());
  next_listing_ = std::max(next_listing_, world_.loop.now() - kMaxSweepBurst) +
                  Duration(1s) * std::max<std::int64_t>(seen, 1) / rate;
  timer_.at(next_listing_, [this] { step(); });
}

void Sweeper::visit(const storage::ListedRecord& record, DropTime time) {
  auto set = VersionSet::decode(record.found.value);
  if (!set) return;
  // The summary of a large record has no values.
  const bool is_large =
      !is_deleted(*set) && (set->value_bytes() == 0 || record.found.value.size() > 4_KiB);
  const std::size_t weight = is_large ? kLargeRecordWeight : 1;
  const DueTimes due = due_times(*set);
  const WallTime purge{due.purge};
  const bool is_unlogged = purge <= purge_numbers().mark && due.expiry != DueTimes::kNever &&
                           has_feed(record.key.keyspace);
  if (is_unlogged) {
    time = world_.time.to_purge();
  } else if (purge <= purge_numbers().horizon) {
    return erase(record, due, weight);
  }
  if (drop_expired_values(*set, time) == 0) return leave(due);
  drop_values(record, time, due, weight);
  note(due_times(*set));
}

// The record may still be there, so a later search has to give it again.
void Sweeper::leave(const DueTimes& due) {
  search_->left = std::min(search_->left, due.*search_->kind);
  note(due);
}

void Sweeper::erase(const storage::ListedRecord& record, const DueTimes& due, std::size_t weight) {
  updates_in_flight_ += weight;
  world_.store.update(record.key, storage::EraseIf{record.found.digest}, storage::Durability::Fsync,
                      alive_.guard([this, due, weight](const Result<storage::Updated>& erased) {
                        updates_in_flight_ -= weight;
                        if (erased && erased->changed) return purged_.add();
                        if (!erased || erased->before != storage::Condition::Missing) leave(due);
                      }));
}

void Sweeper::drop_values(const storage::ListedRecord& record, DropTime time, const DueTimes& due,
                          std::size_t weight) {
  const auto dropped = std::make_shared<std::size_t>(0);
  // A record that has changed since it was listed comes again by its new times.
  auto decide = [time, dropped, listed = record.found.digest](
                    const storage::Found& found) -> std::optional<Bytes> {
    if (found.digest != listed) return std::nullopt;
    auto set = VersionSet::decode(found.value);
    if (set) *dropped = drop_expired_values(*set, time);
    return *dropped > 0 ? std::optional(set->encode()) : std::nullopt;
  };
  updates_in_flight_ += weight;
  world_.store.update(
      record.key, storage::HoldingDecide(std::move(decide), 0).with_reserve(),
      storage::Durability::Fsync,
      alive_.guard([this, due, weight, dropped](const Result<storage::Updated>& updated) {
        updates_in_flight_ -= weight;
        if (!updated) return leave(due);
        expired_.add(*dropped);
      }));
}

}  // namespace parley::replication
