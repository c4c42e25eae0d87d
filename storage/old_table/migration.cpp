#include "storage/old_table/migration.h"

#include <algorithm>
#include <utility>

#include "base/join_all.h"
#include "storage/old_table/row_removal.h"

namespace parley::storage {
namespace {

constexpr Duration kMigrationStepPause = 4ms;
constexpr Duration kMigrationRetry = 1s;
// Writing a file anew holds up all commits, and takes as much memory as the file has in use.
constexpr std::int64_t kMaxRewrittenBytes = 64_MiB;
constexpr Duration kWarnedShrinkPause = 8s, kMaxShrinkPause = 3600s;

std::size_t ranges_with(const Manifest& manifest, OldRows rows) {
  std::size_t count = 0;
  for (RangeNumber range = 0; range < kRanges; ++range) {
    if (manifest.snapshot(range)->old_rows == rows) ++count;
  }
  return count;
}

void set_gone(RangeState& state) { state.old_rows = OldRows::Gone; }

std::int64_t run_bytes_of(const Manifest& manifest, RangeNumber range) {
  return static_cast<std::int64_t>(manifest.snapshot(range)->file_bytes());
}

}  // namespace

Migration::Migration(const StoreContext& context, World world, std::shared_ptr<OldTable> table,
                     bool can_shrink)
    : context_(context),
      world_(std::move(world)),
      table_(std::move(table)),
      can_shrink_(can_shrink),
      begun_(context.now()),
      timer_(context.loop),
      migrating_(context.metrics, "store_migrating",
                 "1 while the file of an earlier release is migrated.",
                 [this] { return table_ != nullptr || !can_shrink_ ? 1.0 : 0.0; }),
      ranges_left_(
          context.metrics, "store_migration_ranges", "Ranges, of 64, that are yet to be migrated.",
          [this] {
            return static_cast<double>(kRanges - ranges_with(world_.manifest, OldRows::Gone));
          }),
      lacking_(context.metrics, "store_migration_needed_bytes",
               "The migration waits for this much more free disk space. 0: it does not wait.",
               [this] { return static_cast<double>(lacking_bytes_); }),
      scanned_(context.metrics, "store_surveyed_ratio",
               "Share of an earlier release's table that the start has read. Anti-entropy waits "
               "for 1.",
               [this] { return scanned_share_; }),
      jobs_(context, 1, JobQueue::Priority::Low) {
  if (table_ == nullptr && can_shrink_) return;
  context_.log.info("store.migrating");
  world_.manifest.on_changed([this](RangeNumber range) {
    if (range == draining_) advance_after(Duration{0});
  });
  table_ == nullptr ? advance_after(kMigrationStepPause) : begin_scan();
}

void Migration::stop() {
  is_stopped_ = true;
  timer_.cancel();
  jobs_.stop();
}

// --- the startup scan ---

void Migration::begin_scan() {
  for (RangeNumber range = 0; range < kRanges; ++range) {
    const RangeSnapshot& state = world_.manifest.snapshot(range);
    readers_[range] = state->old_table;
    first_marks_[range] = state->flush_mark;
    if (state->old_table != nullptr) scan_.add(state, world_.memtable.range(range));
  }
  holds_data_ = !scan_.findings().keyspaces.empty();
  world_.inventory.with_records.merge(scan_.findings().keyspaces);
  // Earlier lives have left gaps, and the earlier release may have too.
  const std::size_t drained = std::min(kRanges - scan_.ranges_left(), kRanges / 3);
  gap_bytes_ = static_cast<std::int64_t>(1 + table_->file_bytes() / kRanges * drained);

  const Instant deadline = begun_ + context_.options.survey_wait();
  do {
    scan_.step(context_.settings.survey_rows);
  } while (scan_.ranges_left() > 0 && context_.now() < deadline);
  if (!take_scanned()) context_.log.info("store.survey_goes_on");
}

// True: the scan is over.
bool Migration::take_scanned() {
  scanned_share_ = 1 - static_cast<double>(scan_.ranges_left()) / kRanges;
  if (!is_surveyed()) {
    timer_.after(context_.settings.survey_time, [this] { scan_later(); });
    return false;
  }
  world_.inventory.damaged_slots.merge(scan_.findings().damaged_slots);
  timer_.after(kMigrationStepPause, [this] { skip_empty_ranges(); });
  return true;
}

void Migration::scan_later() {
  const auto step = [this] {
    scan_.step(context_.settings.survey_rows);
    return true;
  };
  const auto done = [this](const Status&) {
    if (!take_scanned()) return;
    context_.log.info("store.surveyed", {{"rows", scan_.findings().entries},
                                         {"took_ms", to_millis(context_.now() - begun_)}});
    const auto alive = context_.alive;
    for (const auto& waiting : std::exchange(waiting_, {})) {
      if (*alive) waiting();
    }
  };
  jobs_.add({"read", step, done});
}

void Migration::when_surveyed(const std::function<void()>& done) {
  is_surveyed() ? done() : waiting_.push_back(done);
}

std::vector<SlotDigest> Migration::take_sums(KeyspaceNumber keyspace) {
  PARLEY_CHECK(is_surveyed());
  auto sums = scan_.findings().sums.extract(keyspace);
  return sums ? std::move(sums.mapped()) : std::vector<SlotDigest>();
}

// --- the writer ---

void Migration::write(WriterTask task, const std::function<void()>& then) {
  const auto wait_for = [this, task, then](std::int64_t bytes) {
    set_lacking(bytes);
    timer_.after(kMigrationRetry, [this, task, then] { write(task, then); });
  };
  // A step that finds the disk full undoes the other writes of its commit.
  const DiskBudget disk = world_.budget();
  const std::int64_t lacking = disk.reserve / 8 - disk.free_for_runs();
  if (task.in_transaction && lacking > 0) return wait_for(lacking);
  task.done = [this, wait_for, then, truncates = !task.in_transaction](const Status& status) {
    if (is_stopped_) return;
    if (!status) return wait_for(kMaxRewrittenBytes);  // such as a quota, whose size is unknown
    is_truncated_ = truncates;
    if (!truncates) set_lacking(0);
    then();
  };
  context_.write(std::move(task));
}

template <typename Steps>
void Migration::write_steps(Steps steps, const std::function<void(const Steps&)>& then) {
  const auto after = std::make_shared<Steps>(steps);
  auto work = [before = std::move(steps), after](const Connection& file, const IsLate& is_late) {
    *after = before;
    after->step(file, is_late);
  };
  write({std::move(work), nullptr}, [this, after, then] {
    if (after->is_done()) return then(*after);
    timer_.after(kMigrationStepPause, [this, after, then] { write_steps(*after, then); });
  });
}

// --- the steps ---

// They share one commit. If that finds no room, they take the usual way.
void Migration::skip_empty_ranges() {
  JoinAll<Done> join({}, [this](Done) { advance_after(Duration{0}); });
  for (RangeNumber range = 0; range < kRanges; ++range) {
    const RangeState& state = *world_.manifest.snapshot(range);
    if (state.old_rows != OldRows::Needed || scan_.findings().old_rows[range].records > 0) continue;
    if (!state.runs.empty() || !world_.memtable.range(range).is_empty()) continue;
    world_.manifest.commit(range, set_gone, join.add());
  }
  join.close();
}

void Migration::advance_after(Duration pause) {
  if (!is_stopped_) timer_.after(pause, [this] { advance(); });
}

void Migration::advance() {
  if (world_.is_draining()) return advance_after(kMigrationRetry);
  // A drain that has not begun by now is decided anew, since the room may be gone.
  const auto last = std::exchange(draining_, std::nullopt);
  if (last && world_.manifest.snapshot(*last)->old_rows == OldRows::Drained) {
    estimated_ += max_run_bytes(*last);
    written_ += run_bytes_of(world_.manifest, *last);
  }
  if (table_ == nullptr) return can_shrink_ ? context_.log.info("store.migrated") : shrink_file();
  if (const auto range = smallest_with(OldRows::Drained)) return delete_rows(*range);
  if (const auto range = smallest_with(OldRows::Needed)) return drain_or_make_room(*range);
  drop_tables();
}

void Migration::drop_tables() {
  const auto is_read = [](const auto& range) { return !range.expired(); };
  if (std::ranges::any_of(readers_, is_read)) return advance_after(kMigrationStepPause);
  write({[](const Connection& file, const IsLate&) { drop_old_tables(file); }, nullptr}, [this] {
    truncate_files([this] {
      table_.reset();
      set_lacking(0);
      advance();
    });
  });
}

void Migration::truncate_files(const std::function<void()>& then) {
  write({[](const Connection&, const IsLate&) {}, nullptr, false}, then);
}

// A packing writes all blobs, so it waits until the gaps take more room than is left for writes.
void Migration::drain_or_make_room(RangeNumber range) {
  const DiskBudget disk = world_.budget();
  const std::int64_t surplus = room_for(range).surplus(disk);
  const bool packs = can_shrink_ && gap_bytes_ > 0 && gap_bytes_ > surplus - disk.reserve / 2;
  if ((packs || surplus < 0) && !is_truncated_) {
    return truncate_files([this] { advance_after(kMigrationStepPause); });
  }
  if (packs) {
    gap_bytes_ = 0;
    return write_steps<BlobPacking>({}, [this](const BlobPacking&) { advance(); });
  }
  set_lacking(-surplus);
  advance_after(kMigrationRetry);
  if (surplus < 0) return;
  draining_ = range;
  is_flushed(range) ? world_.wake_compactor() : world_.flusher.flush(range);
}

// Of what the start found in the journal.
bool Migration::is_flushed(RangeNumber range) const {
  return world_.manifest.snapshot(range)->flush_mark > first_marks_[range] ||
         world_.memtable.range(range).is_empty();
}

std::optional<std::uint64_t> Migration::drain_bytes(RangeNumber range) const {
  if (range != draining_ || !is_flushed(range)) return std::nullopt;
  const std::int64_t added = max_run_bytes(range) - run_bytes_of(world_.manifest, range);
  return static_cast<std::uint64_t>(std::max<std::int64_t>(added, 0));
}

void Migration::delete_rows(RangeNumber range) {
  if (!readers_[range].expired()) return advance_after(kMigrationStepPause);
  write_steps<RowDeletion>({range, table_->sections()}, [this, range](const RowDeletion& deletion) {
    gap_bytes_ += deletion.gap_bytes();
    world_.manifest.commit(range, set_gone, [this](const Status& status) {
      advance_after(status ? Duration{0} : kMigrationRetry);
    });
  });
}

// What is left in the file is the journal, which a flush shortens, and the change logs.
void Migration::shrink_file() {
  const DiskBudget disk = world_.budget();
  const std::int64_t room = disk.free_for_runs() - disk.reserve / 8;
  const std::int64_t max_bytes = std::clamp<std::int64_t>(room, 0, kMaxRewrittenBytes);
  const auto used = std::make_shared<std::int64_t>();
  const auto work = [used, max_bytes](const Connection& file, const IsLate&) {
    *used = static_cast<std::int64_t>(used_bytes_of(file));
    if (*used <= max_bytes) make_shrinkable(file);
  };
  write({work, nullptr, false}, [this, used, room, max_bytes] {
    can_shrink_ = *used <= max_bytes;
    set_lacking(*used <= kMaxRewrittenBytes ? *used - room : 0);
    if (can_shrink_) return advance();
    world_.flusher.flush_all();
    if (lacking_bytes_ > 0) return advance_after(kMigrationRetry);
    if (shrink_pause_ == kWarnedShrinkPause) {
      context_.log.warn("store.file_not_shrunk", {{"used_bytes", *used}});
    }
    advance_after(std::exchange(shrink_pause_, std::min(2 * shrink_pause_, kMaxShrinkPause)));
  });
}

// --- room ---

std::optional<RangeNumber> Migration::smallest_with(OldRows rows) const {
  std::optional<RangeNumber> best;
  for (RangeNumber range = 0; range < kRanges; ++range) {
    if (world_.manifest.snapshot(range)->old_rows != rows) continue;
    if (!best || max_run_bytes(range) < max_run_bytes(*best)) best = range;
  }
  return best;
}

// Deletes lower it as soon as they are flushed.
std::int64_t Migration::max_run_bytes(RangeNumber range) const {
  const RangeState& state = *world_.manifest.snapshot(range);
  RecordTotals live = state.old_table ? scan_.findings().old_rows[range] : RecordTotals{};
  for (const RunPtr& run : state.runs) {
    live.bytes += run->head().live_bytes;
    for (const auto& keyspace : run->head().keyspaces) live.records += keyspace.second.records;
  }
  return live.max_run_bytes();
}

MigrationRoom Migration::room_for(RangeNumber range) const {
  const std::int64_t next = std::max(max_run_bytes(range), run_bytes_of(world_.manifest, range));
  MigrationRoom out{can_shrink_, next, 0, 0, estimated_, written_};
  double all_rows = 1, other_rows = 0;
  for (RangeNumber other = 0; other < kRanges; ++other) {
    const auto rows = static_cast<double>(scan_.findings().old_rows[other].max_run_bytes());
    all_rows += rows;
    if (other == range || world_.manifest.snapshot(other)->old_rows != OldRows::Needed) continue;
    other_rows += rows;
    out.others += max_run_bytes(other);
    out.freed += run_bytes_of(world_.manifest, other);
  }
  const double in_file = static_cast<double>(table_->file_bytes()) * other_rows / all_rows;
  if (can_shrink_) out.freed += static_cast<std::int64_t>(in_file);
  return out;
}

void Migration::set_lacking(std::int64_t bytes) {
  if (bytes > 0 && lacking_bytes_ == 0) {
    context_.log.warn("store.migration_waits_for_room", {{"needed_bytes", bytes}});
  }
  lacking_bytes_ = std::max<std::int64_t>(bytes, 0);
}

}  // namespace parley::storage
