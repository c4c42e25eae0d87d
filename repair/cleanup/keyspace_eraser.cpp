#include "repair/cleanup/keyspace_eraser.h"

#include <algorithm>

#include "membership/layout/erased.h"
#include "repair/portions.h"

namespace parley::repair {
namespace {

constexpr Duration kEraseRetry = 200ms, kEraseIdlePause = 1s;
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
      pace_(erase_job(world, [this] { return is_urgent(); })),
      timer_(world.loop),
      erased_(world.metrics, "keyspace_erased_records_total",
              "Records and hints erased here because their keyspace is gone."),
      left_(world.metrics, "keyspaces_erasing",
            "Keyspaces that are gone, and whose records or hints this node is erasing.",
            [this] { return static_cast<double>(keyspaces_left()); }) {}

std::size_t KeyspaceEraser::keyspaces_left() const {
  std::set<storage::KeyspaceNumber> all = waiting_;
  if (pages_.has_hints()) all.insert(hinted_.begin(), hinted_.end());
  if (const auto& at = pages_.position()) all.insert(at->keyspace);
  return all.size();
}

void KeyspaceEraser::view_changed() {
  if (is_started_) return;
  is_started_ = world_.view() != nullptr;
  if (is_started_) timer_.after(Duration{0}, [this] { step(); });
}

void KeyspaceEraser::step() {
  const auto view = world_.view();
  if (view != nullptr) take_work(*view);
  const auto& at = pages_.position();
  if (!at && !pages_.has_hints()) return timer_.after(kEraseIdlePause, [this] { step(); });
  if (const Duration wait = pace_.wait(); wait > Duration{0})
    return timer_.after(wait, [this] { step(); });
  const auto then = [this, from = at](const Status& erased) {
    pace_.charge(pages_.take_weight());
    if (from) index_.forget(from->keyspace);  // each erasure was counted there
    timer_.after(erased ? Duration{0} : kEraseRetry, [this] { step(); });
  };
  is_turn_of_hints_ = pages_.has_hints() && !is_turn_of_hints_;
  if (at && !is_turn_of_hints_)
    return pages_.erase_records([](const auto&, ByteView) { return true; }, then);
  pages_.erase_hints([this](const auto& key, ByteView) { return hinted_.contains(key.keyspace); },
                     then);
}

void KeyspaceEraser::take_work(const membership::View& view) {
  storage::Inventory& inventory = world_.store.inventory();
  for (const auto keyspace : take_erased(view, inventory.with_records)) {
    index_.forget(keyspace);
    waiting_.insert(keyspace);
  }
  if (!pages_.position() && !waiting_.empty())
    pages_.seek(storage::RecordKey{waiting_.extract(waiting_.begin()).value(), 0, {}});
  if (pages_.has_hints()) return;
  hinted_ = take_erased(view, inventory.with_hints);
  if (!hinted_.empty()) pages_.begin_hints();
}

bool KeyspaceEraser::is_urgent() const {
  return waiting_.size() > kMaxCalmBacklog || is_short_of_room(world_.store);
}

}  // namespace parley::repair
