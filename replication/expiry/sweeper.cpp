#include "replication/expiry/sweeper.h"

#include <algorithm>
#include <memory>

#include "replication/version/expiry.h"
#include "storage/holding_decide.h"

namespace parley::replication {
namespace {

constexpr const char* kSweepMark = "has_expiry";
constexpr Duration kSweepIdlePause = 1s, kSweepBusyPause = 2ms, kMaxSweepBurst = 5ms;
constexpr std::size_t kMinSweepPage = 4, kMaxSweepPage = 128, kMaxSweepPageBytes = 256_KiB;
constexpr std::size_t kMaxSweepUpdates = 256, kLargeRecordWeight = 16;

}  // namespace

Sweeper::Sweeper(const ReplicationWorld& world)
    : world_(world),
      is_marked_(world.store.named(kSweepMark).has_value()),
      expired_(world.metrics, "expired_values_total",
               "Expired values whose bytes this node has dropped."),
      timer_(world.loop) {
  if (is_marked_) start();
}

// Also the first value has everything swept, since a crash may have lost an earlier mark.
void Sweeper::start() {
  due_.emplace().lower(DueSlots::kAll, {});
  world_.store.when_surveyed(alive_.guard([this] { step_after(kSweepIdlePause); }));
  mark_store();
}

void Sweeper::mark_store() {
  if (std::exchange(is_marked_, true)) return;
  world_.store.put_named(kSweepMark, "1",
                         alive_.guard([this](const Status& kept) { is_marked_ = kept.ok(); }));
}

void Sweeper::stored(Token token, WallTime expires) {
  if (!due_) start();
  if (expires != kNoExpiry) due_->lower({slot_of(token), slot_of(token)}, expires);
}

// What had expired by then may be dropped.
std::optional<WallTime> Sweeper::cutoff() const {
  const auto view = world_.view();
  if (view == nullptr || !view->lacking(membership::Feature::Expiry).empty()) return std::nullopt;
  const membership::ClusterTime time = world_.cluster_time();
  if (time.source != membership::ClusterTime::Source::OwnClock) return std::nullopt;
  return WallTime{time.now.millis - to_millis(world_.options.expiry_grace())};
}

void Sweeper::step_after(Duration pause) {
  timer_.after(pause, [this] { step(); });
}

void Sweeper::step() {
  mark_store();
  if (updates_in_flight_ > kMaxSweepUpdates / 2) return step_after(kSweepBusyPause);
  const auto time = cutoff();
  if (!time) return step_after(kSweepIdlePause);
  if (last_slot_) return list();
  const auto slots = due_->take(*time);
  if (!slots) return step_after(kSweepIdlePause);
  last_slot_ = slots->last;
  after_ = {storage::kDefaultKeyspace, Token{slots->first} << 48, {}};
  page_records_ = kMinSweepPage;
  // A write of Durability::Memory is told to stored() before listings show it.
  world_.store.after_commits(alive_.guard([this] { list(); }));
}

void Sweeper::list() {
  world_.store.scan_records(
      after_, page_records_, kMaxSweepPageBytes,
      [](const storage::RecordKey&) { return storage::Detail::Summary; },
      alive_.guard([this](const Result<std::vector<storage::ListedRecord>>& records) {
        on_listed(records);
      }));
}

void Sweeper::on_listed(const Result<std::vector<storage::ListedRecord>>& records) {
  const auto time = cutoff();
  if (!records || !time) return step_after(kSweepIdlePause);
  if (records->empty()) last_slot_.reset();
  std::size_t visited = 0;
  while (visited < records->size() && visit((*records)[visited], *time)) ++visited;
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
  const bool is_large = set->value_bytes() == 0 || record.found.value.size() > 4_KiB;
  if (drop_expired_values(*set, time) > 0)
    drop_values(record.key, time, is_large ? kLargeRecordWeight : 1);
  stored(record.key.token, first_expiry(*set));
  return true;
}

void Sweeper::drop_values(const storage::RecordKey& key, WallTime time, std::size_t weight) {
  const auto dropped = std::make_shared<std::size_t>(0);
  // The record may have changed since it was listed.
  auto decide = [time, dropped](const storage::Found& found) -> std::optional<Bytes> {
    auto set = VersionSet::decode(found.value);
    if (set) *dropped = drop_expired_values(*set, time);
    return *dropped > 0 ? std::optional(set->encode()) : std::nullopt;
  };
  updates_in_flight_ += weight;
  world_.store.update(key, storage::HoldingDecide(std::move(decide), 0).with_reserve(),
                      storage::Durability::Fsync,
                      alive_.guard([this, token = key.token, time, weight,
                                    dropped](const Result<storage::Updated>& updated) {
                        updates_in_flight_ -= weight;
                        if (!updated) return stored(token, time);  // for the next round
                        expired_.add(*dropped);
                      }));
}

}  // namespace parley::replication
