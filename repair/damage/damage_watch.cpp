#include "repair/damage/damage_watch.h"

#include <algorithm>
#include <utility>

#include "membership/layout/erased.h"
#include "repair/ownership.h"
#include "replication/version/mint.h"
#include "ring/ring.h"

namespace parley::repair {
namespace {

constexpr std::size_t kMaxWatched = 256, kWatchPage = 32, kWatchPageBytes = 256_KiB;
constexpr Duration kWatchPause = 200ms;

using NotedSlot = std::pair<storage::KeyspaceNumber, Slot>;

storage::RecordKey start_of(const NotedSlot& slot) {
  return {slot.first, Token{slot.second} << 48U, {}};
}

bool is_own_record(const membership::View& view, const storage::RecordKey& key) {
  return owns(view, key.keyspace, view.self, key.token);
}

std::optional<NotedSlot> first_owned(const membership::View& view,
                                     const std::set<NotedSlot>& slots) {
  for (const NotedSlot& slot : slots) {
    if (is_own_record(view, start_of(slot))) return slot;
  }
  return std::nullopt;
}

bool is_unreadable(const storage::Found& found) {
  return replication::local_state(found).condition == storage::Condition::Damaged;
}

}  // namespace

DamageWatch::DamageWatch(const RepairWorld& world,
                         std::function<void(const storage::RecordKey&)> mend)
    : world_(world),
      mend_(std::move(mend)),
      slots_(std::exchange(world.store.inventory().damaged_slots, {})),
      timer_(world.loop) {}

// A row whose key has rotted belongs to no key, so nobody can mend it. That shows only once its
// keyspace is known.
bool DamageWatch::is_beyond_repair(const storage::RecordKey& key) const {
  const auto view = world_.view();
  const auto* keyspace = view == nullptr ? nullptr : keyspace_record(*view, key.keyspace);
  return (keyspace != nullptr && keyspace->partitioner.token_of(key.key) != key.token) ||
         world_.replica.is_written_off(key);
}

void DamageWatch::add(const storage::RecordKey& key) {
  if (is_beyond_repair(key)) return;
  if (keys_.size() < kMaxWatched || keys_.contains(key)) {
    keys_[key] = ++met_;
  } else {
    slots_.emplace(key.keyspace, slot_of(key.token));
  }
  look_soon();
}

void DamageWatch::replaced(storage::KeyspaceNumber keyspace, Token token, ByteView key) {
  if (!keys_.empty()) keys_.erase({keyspace, token, Bytes(key)});
}

bool DamageWatch::has_damage() const {
  const auto view = world_.view();
  if (view == nullptr) return true;
  const auto counts = [&](const auto& one) {
    return is_own_record(*view, one.first) && !is_beyond_repair(one.first);
  };
  return std::ranges::any_of(keys_, counts) || (after_ && is_own_record(*view, *after_)) ||
         first_owned(*view, slots_).has_value();
}

void DamageWatch::look_soon() {
  if (reads_ > 0 || timer_.pending() || (keys_.empty() && slots_.empty() && !after_)) return;
  if (world_.view() != nullptr) timer_.after(kWatchPause, [this] { look(); });
}

// If it finds nothing to read, the next view or the next damaged record has it look again.
void DamageWatch::look() {
  const auto view = world_.view();
  if (view == nullptr) return;
  for (auto next = keys_.begin(); next != keys_.end();) {
    const auto at = next++;
    const storage::RecordKey& key = at->first;
    if (is_beyond_repair(key)) {
      keys_.erase(at);
    } else if (is_own_record(*view, key)) {
      check(key);
    } else {
      slots_.emplace(key.keyspace, slot_of(key.token));  // the node may come to own it
      keys_.erase(at);
    }
  }
  std::erase_if(slots_, [&view](const NotedSlot& slot) { return is_erased(*view, slot.first); });
  list_next();
}

void DamageWatch::check(const storage::RecordKey& key) {
  ++reads_;
  world_.store.get(key,
                   alive_.guard([this, key = key, met = met_](const Result<storage::Found>& found) {
                     const auto at = keys_.find(key);
                     if (found && at != keys_.end() && !is_beyond_repair(key)) {
                       if (is_unreadable(*found)) {
                         mend_(key);
                       } else if (at->second <= met) {
                         keys_.erase(at);
                       }
                     }
                     end_read();
                   }));
}

void DamageWatch::list_next() {
  const auto view = world_.view();
  if (view == nullptr || keys_.size() + kWatchPage > kMaxWatched) return;
  if (!after_) {
    const auto slot = first_owned(*view, slots_);
    if (!slot) return;
    slots_.erase(*slot);
    after_ = start_of(*slot);
  }
  ++reads_;
  auto done = [this](const auto& records) {
    if (records) on_listed(*records);
    end_read();
  };
  const auto slot = storage::KeyInterval::of_slot(after_->keyspace, slot_of(after_->token));
  world_.store.scan({{*after_, slot.last}, kWatchPage, kWatchPageBytes}, alive_.guard(done));
}

void DamageWatch::on_listed(const std::vector<storage::ListedRecord>& records) {
  for (const storage::ListedRecord& record : records) {
    if (is_unreadable(record.found)) add(record.key);
  }
  // Rows whose keys have rotted may be out of order.
  const bool goes_on = !records.empty() && records.back().key > after_;
  after_ = goes_on ? std::optional(records.back().key) : std::nullopt;
  list_next();
}

void DamageWatch::end_read() {
  --reads_;
  look_soon();
}

}  // namespace parley::repair
