#include "replication/expiry/sweeper.h"

#include <algorithm>
#include <memory>

#include "membership/layout/erased.h"
#include "replication/version/deleted.h"
#include "storage/holding_decide.h"

namespace parley::replication {
namespace {

constexpr const char* kSweepMark = "has_expiry";
constexpr Duration kSweepIdlePause = 1s, kSweepBusyPause = 2ms, kMaxSweepBurst = 5ms;
constexpr std::size_t kMinSweepPage = 4, kMaxSweepPage = 128, kMaxSweepPageBytes = 256_KiB;
constexpr std::size_t kMaxSweepUpdates = 256, kLargeRecordWeight = 16;

// Listing about 8 KiB of records that are not due costs less than beginning another range.
std::size_t max_slot_gap(const storage::Store& store) {
  return std::min<std::uint64_t>(256, kSlotCount * 8_KiB / (store.bytes_on_disk() + 1));
}

}  // namespace

Sweeper::Sweeper(const ReplicationWorld& world)
    : world_(world),
      unseen_since_(world.store.holds_data() ? world.loop.wall() : kNeverPurged),
      is_marked_(world.store.named(kSweepMark).has_value()),
      expired_(world.metrics, "expired_values_total",
               "Expired values whose bytes this node has dropped."),
      purged_(world.metrics, "purged_records_total", "Tombstones that this node has erased."),
      timer_(world.loop) {
  if (is_marked_) begin_expiring();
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
  if (!has_expiry_ || !has_feed(std::nullopt)) return true;
  if (drop_to_ < mark) {
    drop_to_ = mark;
    if (timer_.pending()) step_after(kSweepBusyPause);
  }
  return dropped_to_ >= mark;
}

WallTime Sweeper::oldest_tombstone() const {
  const WallTime oldest = tombstones_.earliest(unseen_since_);
  return retried_ > purge_numbers().horizon ? std::min(oldest, retried_) : oldest;
}

void Sweeper::mark_store() {
  if (!has_expiry_ || std::exchange(is_marked_, true)) return;
  world_.store.put_named(kSweepMark, "1",
                         alive_.guard([this](const Status& kept) { is_marked_ = kept.ok(); }));
}

void Sweeper::stored(storage::KeyspaceNumber keyspace, Token token, const SweepTimes& times) {
  // The earliest time there is has passed by every clock.
  if (times.expires > WallTime{1} &&
      times.expires.millis <= world_.loop.wall().millis - to_millis(world_.options.expiry_grace()))
    overdue_at_ = world_.loop.now();
  schedule(keyspace, token, times);
}

void Sweeper::schedule(storage::KeyspaceNumber keyspace, Token token, const SweepTimes& times) {
  const DueKeyspaces::Range slot{keyspace, {slot_of(token), slot_of(token)}};
  if (times.purge != kNeverPurged) {
    lower(tombstones_, slot, {times.purge.millis / 1000 * 1000});
    has_missed_ = has_missed_ || times.purge <= purge_numbers().horizon;
  }
  if (const WallTime horizon = purge_numbers().horizon; times.retried > horizon)
    retried_ = retried_ > horizon ? std::min(retried_, times.retried) : times.retried;
  if (times.expires == kNoExpiry) return;
  lower(expiring_, slot, times.expires);
  if (!has_expiry_) begin_expiring();
}

// Also the first value has everything swept, since a crash may have lost an earlier mark.
void Sweeper::begin_expiring() {
  has_expiry_ = has_unseen_expiry_ = true;
  mark_store();
  start();
}

void Sweeper::lower(DueKeyspaces& due, const DueKeyspaces::Range& range, WallTime time) {
  if (!due.contains(range.keyspace)) forget_erased();  // no step runs before the first purge
  due.lower(range, time);
}

void Sweeper::lower_all(DueKeyspaces& due) {
  for (const auto keyspace : world_.store.inventory().with_records) due.lower_all(keyspace);
}

// Their records are erased as a whole (repair/cleanup/keyspace_eraser.h).
void Sweeper::forget_erased() {
  const auto view = world_.view();
  if (view == nullptr) return;
  const auto is_gone = [&view](storage::KeyspaceNumber one) { return is_erased(*view, one); };
  expiring_.forget_if(is_gone);
  tombstones_.forget_if(is_gone);
}

// What had expired by then may be dropped. It was due when the members confirmed the time, so
// unless it was overdue when it came, they did that afterwards.
std::optional<WallTime> Sweeper::cutoff() const {
  const auto view = world_.view();
  if (view == nullptr || !view->lacking(membership::Feature::Expiry).empty()) return std::nullopt;
  const membership::ClusterTime time = world_.cluster_time();
  if (time.source != membership::ClusterTime::Source::OwnClock) return std::nullopt;
  return WallTime{time.now.millis - to_millis(time.age + world_.options.expiry_grace())};
}

void Sweeper::step_after(Duration pause) {
  timer_.after(pause, [this] { step(); });
}

void Sweeper::step() {
  mark_store();
  if (updates_in_flight_ > kMaxSweepUpdates / 2) return step_after(kSweepBusyPause);
  const auto view = world_.view();
  if (view != nullptr && is_erased(*view, after_.keyspace)) last_slot_.reset();
  if (last_slot_) return list();
  if (std::exchange(has_unseen_expiry_, false)) lower_all(expiring_);
  const WallTime horizon = purge_numbers().horizon;
  if (!round_ && dropped_to_ == drop_to_ &&
      (std::exchange(has_missed_, false) || erased_to_ < horizon))
    round_ = horizon;
  round_ ? step_of_purge(*round_) : step_of_expiry();
}

void Sweeper::step_of_expiry() {
  if (dropped_to_ < listed_to_ && updates_in_flight_ > 0) return step_after(kSweepBusyPause);
  dropped_to_ = listed_to_;
  const bool is_awaited = dropped_to_ < drop_to_;
  auto time = has_expiry_ ? cutoff() : std::nullopt;
  // Slots are due at whole seconds.
  if (is_awaited) time = std::max(time.value_or(WallTime{}), WallTime{drop_to_.millis + 999});
  if (time) {
    const WallTime pass = pass_.emplace(pass_.value_or(drop_to_));
    if (const auto slots = expiring_.take(*time, max_slot_gap(world_.store)))
      return begin_range(*slots);
    listed_to_ = pass;
    pass_.reset();
  }
  forget_erased();
  step_after(is_awaited ? kSweepBusyPause : kSweepIdlePause);
}

void Sweeper::step_of_purge(WallTime horizon) {
  if (std::exchange(unseen_since_, kNeverPurged) != kNeverPurged) lower_all(tombstones_);
  if (!is_round_listed_) {
    if (const auto slots = tombstones_.take(horizon, max_slot_gap(world_.store)))
      return begin_range(*slots);
  }
  is_round_listed_ = updates_in_flight_ > 0;
  if (is_round_listed_) return step_after(kSweepBusyPause);
  round_.reset();
  if (!has_missed_) erased_to_ = horizon;
  step_after(has_missed_ ? kSweepIdlePause : kSweepBusyPause);
}

void Sweeper::begin_range(const DueKeyspaces::Range& range) {
  last_slot_ = range.slots.last;
  after_ = {range.keyspace, Token{range.slots.first} << 48, {}};
  page_records_ = kMinSweepPage;
  // A write of Durability::Memory is told to stored() before listings show it.
  world_.store.after_commits(alive_.guard([this] { list(); }));
}

void Sweeper::list() {
  world_.store.scan_records(
      after_, page_records_, kMaxSweepPageBytes,
      [](const storage::RecordKey&) { return storage::Detail::Summary; },
      alive_.guard([this](const Result<std::vector<storage::ListedRecord>>& records) {
        on_listed(records, overdue_at_);
      }));
}

void Sweeper::on_listed(const Result<std::vector<storage::ListedRecord>>& records,
                        Instant overdue_at) {
  const WallTime time = cutoff().value_or(WallTime{});
  if (!records) return step_after(kSweepIdlePause);
  // A value that came overdue may be from clocks that were corrected after their last samples.
  const Instant now = world_.loop.now();
  if (time != WallTime{} && now - world_.cluster_time().age < overdue_at) {
    world_.refresh_clocks(overdue_at);
    return timer_.after(kMaxSweepBurst,
                        [this, records, overdue_at] { on_listed(records, overdue_at); });
  }
  if (records->empty()) last_slot_.reset();
  std::size_t visited = 0;
  while (visited < records->size() && visit((*records)[visited], time)) ++visited;
  page_records_ = std::clamp(2 * visited, kMinSweepPage, kMaxSweepPage);
  const auto rate = static_cast<std::int64_t>(world_.options.max_sweep_rate());
  next_listing_ = std::max(next_listing_, world_.loop.now() - kMaxSweepBurst) +
                  Duration(1s) * (std::ssize(*records) + 1) / rate;
  timer_.at(next_listing_, [this] { step(); });
}

// False: the record is beyond the range, or has to wait for the next page.
bool Sweeper::visit(const storage::ListedRecord& record, WallTime time) {
  if (slot_of(record.key.token) > *last_slot_) last_slot_.reset();
  if (!last_slot_ || updates_in_flight_ >= kMaxSweepUpdates) return false;
  after_ = record.key;
  auto set = VersionSet::decode(record.found.value);
  if (!set) return true;  // it is damaged, and whatever mends it is told to stored()
  // The summary of a large record has no values.
  const bool is_large =
      !is_deleted(*set) && (set->value_bytes() == 0 || record.found.value.size() > 4_KiB);
  const std::size_t weight = is_large ? kLargeRecordWeight : 1;
  const WallTime purge = purge_time(*set);
  const bool is_unlogged = purge <= purge_numbers().mark && first_expiry(*set) != kNoExpiry &&
                           has_feed(record.key.keyspace);
  if (is_unlogged) {
    time = std::max(time, purge);
  } else if (purge <= purge_numbers().horizon) {
    erase(record, purge, weight);
    return true;
  }
  if (drop_expired_values(*set, time) > 0) drop_values(record, time, weight);
  schedule(record.key.keyspace, record.key.token, sweep_times(*set));
  return true;
}

void Sweeper::erase(const storage::ListedRecord& record, WallTime purge, std::size_t weight) {
  updates_in_flight_ += weight;
  world_.store.update(record.key, storage::EraseIf{record.found.digest}, storage::Durability::Fsync,
                      alive_.guard([this, keyspace = record.key.keyspace, token = record.key.token,
                                    purge, weight](const Result<storage::Updated>& erased) {
                        updates_in_flight_ -= weight;
                        if (erased && erased->changed) return purged_.add();
                        schedule(keyspace, token, {.purge = purge});
                      }));
}

void Sweeper::drop_values(const storage::ListedRecord& record, WallTime time, std::size_t weight) {
  const storage::RecordKey& key = record.key;
  const auto dropped = std::make_shared<std::size_t>(0);
  // A record that has changed since it was listed is told to stored(), and so comes again.
  auto decide = [time, dropped, listed = record.found.digest](
                    const storage::Found& found) -> std::optional<Bytes> {
    if (found.digest != listed) return std::nullopt;
    auto set = VersionSet::decode(found.value);
    if (set) *dropped = drop_expired_values(*set, time);
    return *dropped > 0 ? std::optional(set->encode()) : std::nullopt;
  };
  updates_in_flight_ += weight;
  world_.store.update(key, storage::HoldingDecide(std::move(decide), 0).with_reserve(),
                      storage::Durability::Fsync,
                      alive_.guard([this, keyspace = key.keyspace, token = key.token, time, weight,
                                    dropped](const Result<storage::Updated>& updated) {
                        updates_in_flight_ -= weight;
                        if (!updated)
                          return schedule(keyspace, token, {.expires = time});  // next round
                        expired_.add(*dropped);
                      }));
}

}  // namespace parley::replication
