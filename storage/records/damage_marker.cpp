#include "storage/records/damage_marker.h"

#include <algorithm>
#include <utility>

namespace parley::storage {
namespace {

// That are being written or have no observer yet, and as many that wait.
constexpr std::size_t kMaxDamageReports = 4096;
constexpr Duration kDamageRetry = 100ms;

}  // namespace

DamageMarker::DamageMarker(const StoreContext& context, World world)
    : log_(context.log),
      world_(std::move(world)),
      max_loads_(std::min<std::size_t>(256, context.options.max_queued_reads() / 4)),
      retry_timer_(context.loop),
      damaged_(context.metrics, "store_damaged_total",
               "Records and hints found with a wrong checksum.") {}

void DamageMarker::stop() {
  is_stopped_ = true;
  retry_timer_.cancel();
}

void DamageMarker::met(const RecordKey& key, std::uint64_t digest) {
  if (is_stopped_) return;
  const auto place = world_.memtable.peek(key);
  if (place == nullptr || place->unread || place->committed.condition() == Condition::Damaged) {
    tell(key);
  }
  if (digest == 0) return;
  if (place != nullptr) return replace(key, digest, place);
  if (loads_ >= max_loads_) return retry_later(key, digest);
  ++loads_;
  world_.loader.load(key, [this](const auto&) { --loads_; });  // which reports what it finds
}

bool DamageMarker::may_write() const {
  return writes_ + world_.commits.unobserved_marks() < kMaxDamageReports &&
         world_.budget().may_shrink();
}

void DamageMarker::tell(const RecordKey& key) const {
  if (is_hint_keyspace(key.keyspace)) return;
  if (RecordObserver* observer = world_.commits.observer()) return observer->damage_met(key);
  world_.inventory.damaged_slots.emplace(key.keyspace, slot_of(key.token));
}

void DamageMarker::replace(const RecordKey& key, std::uint64_t digest, Memtable::Place place) {
  if (world_.memtable.is_unflushed(*place) || place->committed.stored().digest != digest) return;
  place->is_only_copy = place->committed.condition() == Condition::Sound && !place->unread;
  // What is staged replaces the value too, unless it is undone.
  if (place->staged || !may_write()) return retry_later(key, digest);
  ++writes_;
  const std::size_t lost = place->is_only_copy ? 0 : place->committed.stored().bytes;
  const auto written = [this, key = key, digest, lost](const Result<Updated>& result) {
    --writes_;
    if (!result) return retry_later(key, digest);
    retries_.erase(key);
    if (const auto hint = hint_key_of(key)) world_.hint_rotted(hint->target, lost);
    count(key);
  };
  world_.commits.add_change(
      place, place->is_only_copy ? place->committed : Version(key, Condition::Damaged, {}),
      {written});
}

void DamageMarker::retry_later(const RecordKey& key, std::uint64_t digest) {
  if (retries_.size() < kMaxDamageReports) retries_[key] = digest;
  if (retry_timer_.pending() || is_stopped_) return;
  retry_timer_.after(kDamageRetry, [this] {
    for (const auto& one : std::exchange(retries_, {})) {
      may_write() ? met(one.first, one.second) : retry_later(one.first, one.second);
    }
  });
}

void DamageMarker::count(const RecordKey& stored) {
  const auto hint = hint_key_of(stored);
  const RecordKey& key = hint ? hint->record : stored;
  damaged_.add();
  log_.error("store.damaged", {{"what", hint ? "hint" : "record"},
                               {"keyspace", key.keyspace},
                               {"token", key.token},
                               {"key_hex", to_hex(ByteView(key.key).substr(0, 64))}});
}

}  // namespace parley::storage
