#include "storage/maintenance.h"

#include <utility>

namespace parley::storage {
namespace {

constexpr Duration kCheckInterval = 5s;
constexpr Duration kStepPause = 4ms;
constexpr Duration kRoomRetry = 1s;
constexpr std::uint64_t kMaxIdleBytes = 64_KiB;  // written between two checks
constexpr std::uint64_t kMinShrunkFile = 4_MiB;

}  // namespace

Maintenance::Maintenance(World world, bool is_migrating, MetricRegistry& metrics)
    : world_(std::move(world)),
      check_timer_(world_.loop),
      step_timer_(world_.loop),
      is_migrating_(is_migrating),
      migrating_(metrics, "store_migrating", "1 while the file of an earlier release is migrated.",
                 [this] { return is_migrating_ ? 1.0 : 0.0; }) {
  wrote(0);
  if (!is_migrating) return;
  world_.log.info("store.migrating");
  step();
}

void Maintenance::wrote(std::uint64_t journal_bytes) {
  written_ += journal_bytes;
  if (written_ > kMaxIdleBytes && std::exchange(is_idle_, false)) world_.records.set_idle(false);
  if (check_timer_.pending() || world_.bytes_on_disk() < kMinShrunkFile) return;
  check_timer_.after(kCheckInterval, [this] { check(); });
}

void Maintenance::check() {
  is_idle_ = std::exchange(written_, 0) <= kMaxIdleBytes;
  world_.records.set_idle(is_idle_);
  if (!is_idle_ || !world_.records.is_flushed()) wrote(0);
  if (is_idle_ && !is_stepping_) step();
}

void Maintenance::step() {
  is_stepping_ = true;
  world_.write({is_idle_, [this](const Result<Maintained>& result) { stepped(result); }});
}

void Maintenance::stepped(const Result<Maintained>& result) {
  const bool lacks_room = !result || *result == Maintained::NoRoom;
  if (lacks_room && !is_paused_ && is_migrating_) world_.log.warn("store.migration_waits_for_room");
  is_paused_ = lacks_room;
  if (!lacks_room && *result == Maintained::All) {
    if (std::exchange(is_migrating_, false)) world_.log.info("store.migrated");
    is_stepping_ = false;
    return;
  }
  step_timer_.after(lacks_room ? kRoomRetry : kStepPause, [this] { step(); });
}

}  // namespace parley::storage
