#include "replication/expiry/sweeper.h"

#include <algorithm>
#include <memory>

#include "membership/layout/erased.h"
#include "replication/version/deleted.h"
#include "storage/holding_decide.h"

namespace parley::replication {
namespace {

constexpr Duration kSweepIdlePause = 1s, kSweepBusyPause = 2ms, kSweepClockPause = 5ms;
constexpr Duration kMinExpiryPass = 1s;
constexpr Duration kLatePass = 3s;  // after the start of the last complete one
constexpr std::size_t kMinSweepPage = 4, kMaxSweepPage = 256;
constexpr std::size_t kMaxSweepUpdates = 1024, kLargeRecordWeight = 64;
constexpr std::uint64_t kMinSweepRate = 20'000;
// A value is swept twice, as itself and as a tombstone. The rest lets the sweeper catch up.
constexpr double kDebtOfValue = 4, kWeightOfSkipped = 0.25;

using storage::DueTimes;

storage::DueIndex& due_index_of(storage::Store& store) {
  PARLEY_CHECK(store.due_index() != nullptr);
  return *store.due_index();
}

}  // namespace

Sweeper::Sweeper(const ReplicationWorld& world, runtime::Pacer& pacer)
    : world_(world),
      index_(due_index_of(world.store)),
      swept_to_(world.loop.now()),
      retried_{index_.latest_retry()},
      pace_(pacer,
            [this] {
              return runtime::Pacer::Job::Limits{kMinSweepRate, world_.options.max_sweep_rate(),
                                                 debt_ > 0};
            }),
      expired_(world.metrics, "expired_values_total",
               "Expired values whose bytes this node has dropped."),
      purged_(world.metrics, "purged_records_total", "Tombstones that this node has erased."),
      lag_(world.metrics, "expiry_lag_seconds",
           "How long expired values have been waiting to be dropped, beyond their grace.",
           [this] { return to_seconds(lag()); }),
      timer_(world.loop) {
  if (has_expiry()) start();
}

bool Sweeper::has_expiry() {
  has_expiry_ = has_expiry_ || index_.earliest(&DueTimes::expiry) != DueTimes::kNever;
  return has_expiry_;
}

void Sweeper::start() {
  if (std::exchange(is_started_, true)) return;
  swept_to_ = world_.loop.now();
  step_after(kSweepBusyPause);
}

void Sweeper::horizon_changed() {
  next_round_ = {};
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
    next_pass_ = {};
    if (timer_.pending()) step_after(kSweepBusyPause);
  }
  return dropped_to_ >= mark;
}

WallTime Sweeper::oldest_tombstone() const {
  const WallTime oldest{index_.earliest(&DueTimes::purge)};
  return retried_ > purge_numbers().horizon ? std::min(oldest, retried_) : oldest;
}

// A round is late once the next purge has ended before it.
void Sweeper::stored(const DueTimes& times) {
  // The earliest time there is has passed by every clock.
  if (times.expiry > 1 && times.expiry != DueTimes::kNever &&
      times.expiry <= world_.time.unchecked().millis - to_millis(world_.options.expiry_grace()))
    overdue_at_ = world_.loop.now();
  const bool is_late = (pass_ && world_.loop.now() - swept_to_ > kLatePass) ||
                       (round_ && round_->goal < purge_numbers().horizon);
  if (times.expiry != DueTimes::kNever && is_late)
    debt_ = std::min(debt_ + kDebtOfValue, 4 * kOutrunDebt);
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
  if (world_.view() == nullptr) return std::nullopt;
  return world_.time.to_sweep();
}

// The index may know the times of values that have been replaced, so it only bounds the lag.
Duration Sweeper::lag() const {
  const std::int64_t due =
      world_.time.unchecked().millis - to_millis(world_.options.expiry_grace());
  const std::int64_t overdue = due - std::min(due, index_.earliest(&DueTimes::expiry));
  return has_expiry_ ? std::min(to_millis(world_.loop.now() - swept_to_), overdue) * 1ms : 0ms;
}

void Sweeper::step_after(Duration pause) {
  timer_.after(pause, [this] { step(); });
}

std::size_t Sweeper::updates() const {
  return (pass_ ? pass_->updates : 0) + (round_ ? round_->updates : 0);
}

// A pass can take hours, so it ends early if a purge waits for a later one.
bool Sweeper::has_more(const std::optional<Search>& search) const {
  if (!search) return false;
  if (search->visited < search->page.records.size()) return true;
  const bool gives_way = search->kind == &DueTimes::expiry && dropped_to_ >= search->goal &&
                         search->goal < drop_to_ && search->has_page &&
                         world_.loop.now() - search->began >= kMinExpiryPass;
  return !search->page.is_last && !gives_way;
}

// The timer is not pending while the index is being asked.
void Sweeper::step() {
  if (pass_ && !has_more(pass_) && pass_->updates == 0) end_pass();
  if (round_ && !has_more(round_) && round_->updates == 0) end_round();
  if (begin_round() || begin_pass()) return;
  if (!pass_ && !round_) return timer_.at(std::min(next_pass_, next_round_), [this] { step(); });
  const bool is_round = has_more(round_) && (is_turn_of_round_ || !has_more(pass_));
  std::optional<Search>& next = is_round ? round_ : pass_;
  if (!has_more(next) || updates() > kMaxSweepUpdates / 2) return step_after(kSweepBusyPause);
  if (const Duration wait = pace_.wait(); wait > Duration{0}) return step_after(wait);
  is_turn_of_round_ = !is_round;
  next->visited < next->page.records.size() ? visit_page(*next) : read_page(*next);
}

bool Sweeper::begin_pass() {
  const Instant now = world_.loop.now();
  if (pass_ || now < next_pass_) return false;
  next_pass_ = now + kSweepIdlePause;
  const bool is_awaited = dropped_to_ < drop_to_;
  const auto due = has_expiry() ? cutoff() : std::nullopt;
  if (!has_expiry_) swept_to_ = now;
  if (!is_awaited && !due) return false;
  begin_search(pass_.emplace(Search{&DueTimes::expiry, drop_to_, now}),
               is_awaited ? drop_to_ : due->until());
  return true;
}

// A new run may have copies of tombstones that are erased. Until a round has found that out, they
// count as the oldest ones.
bool Sweeper::begin_round() {
  const Instant now = world_.loop.now();
  if (round_ || now < next_round_) return false;
  next_round_ = now + kSweepIdlePause;
  const WallTime horizon = purge_numbers().horizon;
  if (dropped_to_ < drop_to_) return false;
  const bool has_missed = std::exchange(has_missed_, false);
  if (!has_missed && erased_to_ >= horizon && index_.earliest(&DueTimes::purge) > horizon.millis)
    return false;
  begin_search(round_.emplace(Search{&DueTimes::purge, horizon, now}), horizon);
  return true;
}

// A write of Durability::Memory is told to stored() before searches show it.
void Sweeper::begin_search(Search& search, WallTime time) {
  world_.store.after_commits(alive_.guard([this, &search, time] {
    search.page.is_last = !index_.begin_search(search.kind, time.millis);
    step_after(Duration{0});
  }));
}

void Sweeper::end_pass() {
  const Search pass = *std::exchange(pass_, std::nullopt);
  index_.end_search(pass.kind, pass.left);
  if (std::exchange(dropped_to_, pass.goal) < pass.goal) next_round_ = {};
  if (pass.page.is_last && !pass.has_failed) swept_to_ = pass.began;
  next_pass_ = dropped_to_ < drop_to_ ? Instant{} : pass.began + kSweepIdlePause;
  if (!round_) debt_ = 0;
}

void Sweeper::end_round() {
  const Search round = *std::exchange(round_, std::nullopt);
  index_.end_search(round.kind, round.left);
  if (!has_missed_) erased_to_ = round.goal;
  const bool has_new_horizon = !has_missed_ && erased_to_ < purge_numbers().horizon;
  next_round_ = has_new_horizon ? Instant{} : world_.loop.now() + kSweepIdlePause;
  if (!pass_) debt_ = 0;
}

void Sweeper::read_page(Search& search) {
  index_.next_page(search.kind, pace_.portion(kMinSweepPage, kMaxSweepPage),
                   alive_.guard([this, &search](storage::DuePage page) {
                     search.page = std::move(page);
                     search.has_page = true;
                     search.visited = 0;
                     search.overdue_at = overdue_at_;
                     visit_page(search);
                   }));
}

void Sweeper::visit_page(Search& search) {
  const std::optional<DropTime> time = cutoff();
  // A value that came overdue may be from clocks that were corrected after their last samples.
  if (time && !world_.time.confirm_since(search.overdue_at)) {
    debt_ = 0;  // slower writers would not help
    return step_after(kSweepClockPause);
  }
  const auto view = world_.view();
  const std::size_t first = search.visited,
                    end = std::min(search.page.records.size(),
                                   first + pace_.portion(kMinSweepPage, kMaxSweepPage));
  while (search.visited < end && updates() < kMaxSweepUpdates) {
    const storage::ListedRecord& record = search.page.records[search.visited++];
    // Such a keyspace is erased as a whole (repair/cleanup/keyspace_eraser.h).
    if (view == nullptr || !is_erased(*view, record.key.keyspace))
      visit(search, record, time.value_or(DropTime()));
  }
  const auto visited = static_cast<double>(search.visited - first),
             skipped = static_cast<double>(std::exchange(search.page.skipped, 0));
  debt_ = std::max(debt_ - visited - kWeightOfSkipped * skipped, 0.);
  pace_.charge(visited + skipped);
  step_after(Duration{0});
}

void Sweeper::visit(Search& search, const storage::ListedRecord& record, DropTime time) {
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
    return erase(search, record, due, weight);
  }
  if (drop_expired_values(*set, time) == 0) return leave(search, due);
  drop_values(search, record, time, due, weight);
  note(due_times(*set));
}

// The record may still be there, so a later search has to give it again.
void Sweeper::leave(Search& search, const DueTimes& due) {
  search.left = std::min(search.left, due.*search.kind);
  note(due);
}

void Sweeper::erase(Search& search, const storage::ListedRecord& record, const DueTimes& due,
                    std::size_t weight) {
  search.updates += weight;
  world_.store.update(
      record.key, storage::EraseIf{record.found.digest}, storage::Durability::Fsync,
      alive_.guard([this, &search, due, weight](const Result<storage::Updated>& erased) {
        search.updates -= weight;
        if (erased && erased->changed) return purged_.add();
        if (!erased || erased->before != storage::Condition::Missing) leave(search, due);
      }));
}

void Sweeper::drop_values(Search& search, const storage::ListedRecord& record, DropTime time,
                          const DueTimes& due, std::size_t weight) {
  const auto dropped = std::make_shared<std::size_t>(0);
  // A record that has changed since it was listed comes again by its new times.
  auto decide = [time, dropped, listed = record.found.digest](
                    const storage::Found& found) -> std::optional<Bytes> {
    if (found.digest != listed) return std::nullopt;
    auto set = VersionSet::decode(found.value);
    if (set) *dropped = drop_expired_values(*set, time);
    return *dropped > 0 ? std::optional(set->encode()) : std::nullopt;
  };
  search.updates += weight;
  world_.store.update(
      record.key, storage::HoldingDecide(std::move(decide), 0).with_reserve(),
      storage::Durability::Fsync,
      alive_.guard([this, &search, due, weight, dropped](const Result<storage::Updated>& updated) {
        search.updates -= weight;
        search.has_failed = search.has_failed || !updated;
        if (!updated) return leave(search, due);
        expired_.add(*dropped);
        if (*dropped > 0) note(due);  // a round may have passed the record meanwhile
      }));
}

}  // namespace parley::replication
