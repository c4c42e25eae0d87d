#include "storage/flush/flusher.h"

#include <algorithm>
#include <utility>

#include "storage/compaction/write_rate.h"
#include "storage/sqlite/sqlite_schema.h"

namespace parley::storage {
namespace {

// The thread writes the next runs while earlier ones wait for the commit of the manifest.
constexpr std::size_t kMaxFlushes = 4;
// While room is short, all is flushed after this time or these bytes. A flush after each commit
// would waste room, since the smallest run has several pages.
constexpr Duration kShortRoomPause = 100ms;
constexpr std::uint64_t kShortRoomBytes = 1_MiB;
constexpr Duration kFailedFlushPause = 500ms;
// Free pages that parley.db keeps under load, since the journal will soon need them again.
constexpr std::uint64_t kKeptJournalBytes = 24_MiB;

// Digests make flushes begin earlier, so that some memory is left for the cache of records.
std::uint64_t weighed_digest_bytes(const Memtable& memtable) {
  return memtable.digest_bytes() / 5 * 3;
}

bool flush_fits(DiskBudget disk, const UnflushedRange& range, const RangeState& under) {
  if (range.changes_runs() || !has_only_sound_runs(under)) {
    return disk.may_flush(range.bytes(), range.growth() > 0 ? 0 : range.bytes());
  }
  // It writes no run, so it takes nothing from checkpoints and compactions.
  disk.reusable = 0;
  disk.compaction = {};
  return disk.may_flush(0, 0);
}

}  // namespace

Flusher::Flusher(const StoreContext& context, Memtable& memtable, Manifest& manifest,
                 DiskRoom& room, Ballast& ballast, std::function<DiskBudget()> budget,
                 JournalLength journal)
    : context_(context),
      memtable_(memtable),
      manifest_(manifest),
      room_(room),
      ballast_(ballast),
      budget_(std::move(budget)),
      plan_(memtable.max_bytes(), std::move(journal)),
      room_timer_(context.loop),
      pause_timer_(context.loop),
      flushes_(context.metrics, "store_flushes_total", "Flushes of one range of the memtable."),
      flushed_bytes_(context.metrics, "store_flushed_bytes_total",
                     "Bytes of the runs that flushes have written."),
      journal_bytes_(context.metrics, "store_journal_bytes",
                     "Bytes of the journal, all of which a start reads.",
                     [this] { return static_cast<double>(plan_.journal().bytes()); }),
      jobs_(context, 1, JobQueue::Priority::Normal) {
  if (plan_.journal().last_commit() > 0) check();
}

void Flusher::stop() {
  is_stopped_ = true;
  room_timer_.cancel();
  pause_timer_.cancel();
  jobs_.stop();
}

void Flusher::committed(std::uint64_t commit, std::size_t journal_bytes) {
  plan_.journal().add(commit, journal_bytes);
  go_on();
}

// In a later turn, since the caller may be an observer in the middle of a commit.
void Flusher::check() {
  if (std::exchange(is_check_posted_, true)) return;
  context_.post([this] {
    is_check_posted_ = false;
    go_on();
  });
}

void Flusher::flush(RangeNumber range) {
  plan_.ask(range);
  check();
}

void Flusher::flush_all() {
  plan_.ask_all();
  check();
}

bool Flusher::flush_to(std::uint64_t commit) {
  plan_.ask_all_to(commit);
  go_on();
  const bool lacks_room = flushing_ == 0 && !is_trimming_ && !is_stopped_;
  return trimmed_to_ >= commit || lacks_room;
}

void Flusher::set_idle(bool is_idle) {
  plan_.set_idle(is_idle);
  check();
}

bool Flusher::is_flushed() const {
  return memtable_.unflushed_bytes() == 0 && trimmed_to_ >= plan_.journal().last_commit();
}

void Flusher::make_room_soon() {
  if (room_timer_.pending() || is_stopped_) return;
  room_timer_.after(kShortRoomPause, [this] {
    const DiskBudget disk = budget_();
    if (is_short(disk) && !disk.is_exhausted) plan_.ask_all();
    // Runs cannot use the free pages of parley.db.
    if (disk.reusable > static_cast<std::int64_t>(disk.max_reusable())) trim(trimmed_to_, disk);
    go_on();
  });
}

// Until its flush a record counts twice. That should end before writes are refused for it, and
// while the journals of all stores on the disk can still be flushed at once.
bool Flusher::is_short(const DiskBudget& disk) const {
  return disk.room() / room_per_journal_byte_ < static_cast<std::int64_t>(plan_.journal().bytes());
}

void Flusher::go_on() {
  if (is_stopped_) return;
  const DiskBudget disk = budget_();
  const JournalLength& journal = plan_.journal();
  if (is_short(disk)) {
    make_room_soon();
    if (journal.written() - asked_for_room_at_ >= kShortRoomBytes) {
      asked_for_room_at_ = journal.written();
      plan_.ask_all();
    }
  }
  // Without room, each flush has to see what the one before it has left.
  const std::size_t max_flushes = disk.room() > 0 ? kMaxFlushes : 1;
  while (flushing_ < max_flushes && !pause_timer_.pending() && begin_next(disk)) {
  }
  std::uint64_t needed = journal.last_commit() + 1;
  for (RangeNumber range = 0; range < kRanges; ++range) {
    const std::uint64_t first = memtable_.range(range).first_commit();
    if (first != 0) needed = std::min(needed, first);
  }
  if (needed - 1 > trimmed_to_) trim(needed - 1, disk);
  const std::uint64_t used = memtable_.unflushed_bytes() + weighed_digest_bytes(memtable_);
  // Writes to a few keys fill the journal, and not the memtable.
  const std::uint64_t too_long = plan_.max_journal_bytes() / 4 * 5 + 16_MiB;
  debt_ = std::max(flush_debt(used, memtable_.max_bytes()),
                   debt_between(journal.bytes_from(needed), too_long, too_long / 2 * 3));
}

bool Flusher::begin_next(const DiskBudget& disk) {
  candidates_.clear();
  std::uint64_t used = weighed_digest_bytes(memtable_);
  for (RangeNumber number = 0; number < kRanges; ++number) {
    const UnflushedRange& range = memtable_.range(number);
    if (range.is_empty() || range.is_flushing()) continue;
    used += range.bytes();
    const auto freed = static_cast<std::uint64_t>(std::max<std::int64_t>(0, -range.growth()));
    if (disk.room() == 0 && !flush_fits(disk, range, *manifest_.snapshot(number))) continue;
    const bool frees_much = freed >= FlushPlan::kMinFreedBytes;
    candidates_.push_back({number, range.bytes(), range.first_commit(), freed,
                           frees_much ? manifest_.snapshot(number)->file_bytes() : 0});
  }
  const std::optional<RangeNumber> next = plan_.next(candidates_, used);
  if (next) begin(*next);
  return next.has_value();
}

void Flusher::begin(RangeNumber range) {
  ++flushing_;
  plan_.begun();
  const std::uint64_t commit = plan_.journal().last_commit();
  const std::int64_t bytes = DiskBudget::as_run(stored_number(memtable_.range(range).bytes()));
  auto job = std::make_shared<FlushJob>(manifest_.files(), manifest_.new_run_name(range),
                                        manifest_.snapshot(range), commit, context_.loop.wall(),
                                        memtable_.begin_flush(range));
  auto step = [job = std::move(job), loan = std::make_shared<Ballast::Loan>(ballast_, false), bytes,
               &out = written_[range]] {
    loan->cover(loaded_number(bytes));
    return job->step(out);
  };
  jobs_.add({"flush", std::move(step),
             [this, range, commit](const Status& status) { enter(range, commit, status); }});
}

void Flusher::enter(RangeNumber range, std::uint64_t commit, const Status& written) {
  if (!written) {
    room_.found_none("flush");
    return end(range, written);
  }
  RunPtr run = std::move(written_[range].run);
  if (run != nullptr) flushed_bytes_.add(run->info().file_bytes);
  auto add_run = [run = std::move(run), hints = std::move(written_[range].hints),
                  commit](RangeState& state) {
    if (run != nullptr) state.runs.insert(state.runs.begin(), run);
    state.hints = hints;
    state.flush_mark = commit;
  };
  manifest_.commit(range, std::move(add_run),
                   [this, range](const Status& status) { end(range, status); });
}

void Flusher::end(RangeNumber range, const Status& status) {
  --flushing_;
  room_.files_changed();
  if (status) {
    memtable_.end_flush(range);
    flushes_.add();
    if (!is_releasing_) release();
  } else {
    memtable_.abort_flush(range);
    pause();
  }
  go_on();
}

void Flusher::pause() {
  if (!is_stopped_) pause_timer_.after(kFailedFlushPause, [this] { go_on(); });
}

void Flusher::release() {
  is_releasing_ = memtable_.release_flushed();
  if (is_releasing_) context_.post([this] { release(); });
}

void Flusher::trim(std::uint64_t to, const DiskBudget& disk) {
  if (is_trimming_ || is_stopped_ || disk.is_exhausted) return;
  is_trimming_ = true;
  const std::uint64_t kept = std::max(kKeptJournalBytes, plan_.max_journal_bytes() / 2 * 3);
  const auto stepped = [this, to](const Result<bool>& more) {
    is_trimming_ = false;
    if (!more) return pause();
    if (*more) {
      trim(to, budget_());
    } else {
      trimmed_to_ = to;
      plan_.journal().trim(to);
    }
    if (!is_trimming_) go_on();
  };
  context_.write(TrimJournal{to, std::min(kept, disk.max_reusable()), stepped});
}

}  // namespace parley::storage
