#include "repair/cleanup/keyspace_eraser.h"

#include <algorithm>
#include <utility>

#include "membership/layout/erased.h"
#include "storage/holding_decide.h"

namespace parley::repair {
namespace {

// The store reads each record that it erases, so the bytes of a page are bounded too.
constexpr std::size_t kErasePage = 256, kErasePageBytes = 1_MiB;
constexpr Duration kMinErasePause = 2ms, kEraseRetry = 200ms, kEraseIdlePause = 1s;
// With more keyspaces waiting, truncations come faster than their data goes.
constexpr std::size_t kMaxCalmBacklog = 16;

std::set<storage::KeyspaceNumber> take_erased(const membership::View& view,
                                              std::set<storage::KeyspaceNumber>& from) {
  std::set<storage::KeyspaceNumber> out;
  for (auto next = from.begin(); next != from.end();) {
    const auto at = next++;
    if (is_erased(view, *at)) out.insert(from.extract(at));
  }
  return out;
}

}  // namespace

KeyspaceEraser::KeyspaceEraser(const RepairWorld& world, SlotIndex& index)
    : world_(world),
      index_(index),
      timer_(world.loop),
      erased_(world.metrics, "keyspace_erased_records_total",
              "Records and hints erased here because their keyspace is gone."),
      left_(world.metrics, "keyspaces_erasing",
            "Keyspaces that are gone, and whose records or hints this node is erasing.",
            [this] { return static_cast<double>(keyspaces_left()); }) {}

std::size_t KeyspaceEraser::keyspaces_left() const {
  std::set<storage::KeyspaceNumber> all = waiting_;
  if (!targets_.empty()) all.insert(hinted_.begin(), hinted_.end());
  if (at_.record) all.insert(at_.record->keyspace);
  return all.size();
}

void KeyspaceEraser::view_changed() {
  if (calls_ > 0 || timer_.pending()) return;
  const auto view = world_.view();
  if (view != nullptr && view->layout != nullptr) timer_.after(kMinErasePause, [this] { step(); });
}

void KeyspaceEraser::step() {
  const auto view = world_.view();
  if (view != nullptr && index_.is_complete()) take_work(*view);
  if (!at_.record && targets_.empty()) return timer_.after(kEraseIdlePause, [this] { step(); });
  begun_ = world_.loop.now();
  next_ = at_;
  calls_ = 1;
  is_turn_of_hints_ = !targets_.empty() && !is_turn_of_hints_;
  at_.record && !is_turn_of_hints_ ? list_records(*at_.record) : list_hints();
}

void KeyspaceEraser::take_work(const membership::View& view) {
  storage::Inventory& inventory = world_.store.inventory();
  for (const auto keyspace : take_erased(view, inventory.with_records)) {
    index_.forget(keyspace);
    waiting_.insert(keyspace);
  }
  if (!at_.record && !waiting_.empty())
    at_.record = storage::RecordKey{waiting_.extract(waiting_.begin()).value(), 0, {}};
  if (!targets_.empty()) return;
  hinted_ = take_erased(view, inventory.with_hints);
  if (hinted_.empty()) return;
  targets_.reserve(world_.hints.totals().size());
  for (const auto& [target, totals] : world_.hints.totals()) targets_.push_back(target);
}

void KeyspaceEraser::list_records(const storage::RecordKey& after) {
  world_.store.scan({{after}, kErasePage, kErasePageBytes},
                    alive_.guard([this](const auto& records) {
                      if (records) erase_records(*records);
                      end_call(records.ok());
                    }));
}

void KeyspaceEraser::erase_records(const std::vector<storage::ListedRecord>& records) {
  // Rows whose keys have rotted may be out of order.
  const bool goes_on = !records.empty() && records.back().key > at_.record;
  next_.record = goes_on ? std::optional(records.back().key) : std::nullopt;
  calls_ += records.size();
  const auto erase = [](const storage::Found&) { return std::optional(Bytes()); };
  for (const storage::ListedRecord& record : records) {
    world_.store.update(record.key, storage::HoldingDecide(erase, 0).with_reserve(),
                        storage::Durability::Fsync,
                        alive_.guard([this](const Result<storage::Updated>& gone) {
                          if (gone && gone->changed) erased_.add();
                          end_call(gone.ok());
                        }));
  }
}

void KeyspaceEraser::list_hints() {
  world_.hints.list(targets_.back(), at_.hint, kErasePage, kErasePageBytes,
                    alive_.guard([this](const auto& hints) {
                      if (hints) erase_hints(*hints);
                      end_call(hints.ok());
                    }));
}

void KeyspaceEraser::erase_hints(const std::vector<storage::HintRow>& hints) {
  if (hints.empty()) targets_.pop_back();
  next_.hint = hints.empty() ? std::nullopt : std::optional(hints.back().key);
  for (const storage::HintRow& hint : hints) {
    if (!hinted_.contains(hint.key.record.keyspace)) continue;
    ++calls_;
    world_.hints.erase(hint.key, hint.digest, alive_.guard([this](const Result<bool>& gone) {
      if (gone && *gone) erased_.add();
      end_call(gone.ok());
    }));
  }
}

// Foreground work comes first: it rests for as long as the page took, unless room is at stake.
void KeyspaceEraser::end_call(bool is_ok) {
  has_failed_ = has_failed_ || !is_ok;
  if (--calls_ > 0) return;
  if (at_.record) index_.forget(at_.record->keyspace);  // each erasure was counted there
  if (std::exchange(has_failed_, false)) return timer_.after(kEraseRetry, [this] { step(); });
  at_ = next_;
  const storage::Room room = world_.store.room();
  const bool hurries = room.free_bytes <= room.disk_bytes / 10 || waiting_.size() > kMaxCalmBacklog;
  const Duration rest =
      std::clamp<Duration>(world_.loop.now() - begun_, kMinErasePause, kEraseIdlePause);
  timer_.after(hurries ? Duration{0} : rest, [this] { step(); });
}

}  // namespace parley::repair
