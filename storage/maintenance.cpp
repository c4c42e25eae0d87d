#include "storage/maintenance.h"

#include <algorithm>
#include <utility>

#include "storage/sqlite/sqlite_vacuum.h"

namespace parley::storage {
namespace {

constexpr Duration kIdleCheckInterval = 5s;
constexpr Duration kShrinkPause = 4ms;
constexpr Duration kShrinkRetry = 1s;
constexpr std::uint64_t kMaxIdleBytes = 64_KiB;  // written between two checks
constexpr std::uint64_t kMinMaintainedBytes = 4_MiB;
constexpr std::uint64_t kMinIdleFlushBytes = 512_KiB;  // that it frees

}  // namespace

Maintenance::Maintenance(const StoreContext& context, const Memtable& memtable, Flusher& flusher,
                         Compactor& compactor, FullCompaction& full,
                         std::function<std::uint64_t()> bytes_on_disk)
    : context_(context),
      memtable_(memtable),
      flusher_(flusher),
      compactor_(compactor),
      full_(full),
      bytes_on_disk_(std::move(bytes_on_disk)),
      check_timer_(context.loop),
      shrink_timer_(context.loop) {
  wrote(0);
}

void Maintenance::stop() {
  is_stopped_ = true;
  is_idle_ = false;
  check_timer_.cancel();
}

void Maintenance::wrote(std::uint64_t journal_bytes, std::uint64_t erased_bytes) {
  written_ += journal_bytes;
  erased_lately_ += erased_bytes;
  if (written_ > kMaxIdleBytes && std::exchange(is_idle_, false)) {
    flusher_.set_idle(false);
    compactor_.set_idle(false);
  }
  if (is_stopped_ || check_timer_.pending() || bytes_on_disk_() < kMinMaintainedBytes) return;
  check_timer_.after(kIdleCheckInterval, [this] { check(); });
}

// Erasures are large from a tenth of the data on. It waits for their end, or a long series would
// have the same ranges rewritten again and again.
void Maintenance::check_erasures() {
  const std::uint64_t lately = std::exchange(erased_lately_, 0);
  std::uint64_t garbage = freed_by_flush(), live = 0;
  for (const RangeShape& shape : compactor_.shapes()) {
    garbage += shape.garbage_bytes();
    live += shape.live_bytes();
  }
  erased_ = std::min(erased_ + lately, garbage);
  if (erased_ < std::max(kMinMaintainedBytes, live / 10)) return;
  if (lately > kMaxIdleBytes) return check_timer_.after(kIdleCheckInterval, [this] { check(); });
  erased_ = 0;
  full_.after_erasures();
}

void Maintenance::check() {
  check_erasures();
  is_idle_ = std::exchange(written_, 0) <= kMaxIdleBytes;
  const bool flushes = is_idle_ && is_worth_flushing();
  if (flushes) flusher_.set_idle(true);
  compactor_.set_idle(is_idle_);
  if (!is_idle_ || flushes) check_timer_.after(kIdleCheckInterval, [this] { check(); });
  // Shrinking waits while the flushes advance, or it would move the pages that they are about to
  // free. Flushes that stand still may need the room that it gives back.
  const std::uint64_t left = flushes ? memtable_.unflushed_bytes() : UINT64_MAX;
  const bool advances = left < std::exchange(left_to_flush_, left);
  if (!is_idle_ || advances || std::exchange(is_shrinking_, true)) return;
  context_.write(WriterTask{.work = vacuum_if_mostly_free,
                            .done = [this](const Status&) { shrink(); },
                            .in_transaction = false});
}

std::uint64_t Maintenance::freed_by_flush() const {
  std::uint64_t freed = 0;
  for (RangeNumber range = 0; range < kRanges; ++range) {
    freed +=
        static_cast<std::uint64_t>(std::max<std::int64_t>(-memtable_.range(range).growth(), 0));
  }
  return freed;
}

bool Maintenance::is_worth_flushing() const {
  return flusher_.journal_bytes() + freed_by_flush() >= kMinIdleFlushBytes &&
         !flusher_.is_flushed();
}

void Maintenance::shrink() {
  is_shrinking_ = is_idle_;
  if (!is_shrinking_) return;
  context_.write(ShrinkFile{[this](const Result<bool>& more) {
    is_shrinking_ = !more || *more;
    if (!is_shrinking_) return;
    shrink_timer_.after(more ? kShrinkPause : kShrinkRetry, [this] { shrink(); });
  }});
}

}  // namespace parley::storage
