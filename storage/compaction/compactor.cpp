#include "storage/compaction/compactor.h"

#include <algorithm>
#include <atomic>
#include <utility>

#include "storage/flush/flush_plan.h"

namespace parley::storage {
namespace {

constexpr Duration kRoomCheckInterval = 1s;
constexpr std::uint64_t kLoanStep = 2_MiB;

RunShape shape_of(const Run& run, bool has_rot) {
  constexpr int kEntryOverhead = 24;  // token, digest, lengths and filter
  const RunHead& head = run.head();
  std::int64_t records = 0;
  for (const auto& keyspace : head.keyspaces) records += keyspace.second.records;
  return {run.info().file_bytes,
          head.entry_bytes + kEntryOverhead * head.entries,
          head.live_bytes + kEntryOverhead * records,
          head.erasures > 0,
          has_rot,
          run.info().name.id};
}

// The number of runs if there is no such run.
std::size_t position_of(const RangeState& state, std::uint64_t id) {
  const auto has_id = [id](const RunPtr& run) { return run->info().name.id == id; };
  return static_cast<std::size_t>(std::ranges::find_if(state.runs, has_id) - state.runs.begin());
}

MergePlan merge_plan_of(const RangeState& state, const Compaction& compaction, RunName name) {
  const auto older = std::span(state.runs).subspan(compaction.runs);
  const auto is_sound = [](const RunPtr& run) { return run->head().damaged_slots.empty(); };
  RunLabel label;
  label.first_commit = state.runs[compaction.runs - 1]->head().label.first_commit;
  // The label of a flush that comes meanwhile begins right behind it.
  label.last_commit = state.runs.front()->head().label.last_commit;
  label.is_oldest = older.empty();
  return {name, label, std::ranges::all_of(older, is_sound)};
}

}  // namespace

struct Compactor::Running {
  Compaction compaction;
  std::uint64_t newest_id = 0;  // of its inputs
  Instant begun{};
  std::uint64_t loan_step = kLoanStep;
  std::optional<Ballast::Loan> loan;
  // The job's thread sets these.
  std::atomic<std::uint64_t> written_bytes{0};
  RunPtr result;
};

// The part of a compaction that runs on its thread. Unless it has finished, it deletes its file.
class Compactor::Merge {
 public:
  Merge(Compactor& owner, Running& running, RangeSnapshot state)
      : owner_(owner),
        running_(running),
        state_(std::move(state)),
        plan_(merge_plan_of(*state_, running.compaction,
                            owner.manifest_.new_run_name(state_->range))) {}

  bool step() {
    const std::uint64_t ahead =
        (running_.written_bytes / running_.loan_step + 2) * running_.loan_step;
    running_.loan->cover(std::min(ahead, running_.compaction.needed_bytes));
    // Somebody else may fill the disk meanwhile, and the journal must not lose the rest of it.
    if (owner_.room_.look().room_to_compact() <= 0) plan_.name.fail(SQLITE_FULL, "no free space");
    if (!merge_) {
      const auto inputs = std::span(state_->runs).first(running_.compaction.runs);
      merge_.emplace(owner_.manifest_.files(), plan_, merge_runs(inputs));
      state_ = nullptr;  // it would keep the files of other runs too
    }
    const bool is_finished = merge_->step();
    if (is_finished) running_.result = merge_->run();
    const std::uint64_t written = merge_->bytes_written();
    const bool has_grown = running_.written_bytes.exchange(written) != written && !is_finished;
    if (auto rotten = merge_->take_rotten(); has_grown || !rotten.empty()) {
      owner_.context_.post([&owner = owner_, rotten = std::move(rotten)] {
        if (owner.is_stopped_) return;
        for (const RottenValue& one : rotten) owner.report_rot_(one.key, one.digest);
        owner.check_soon();
      });
    }
    return is_finished;
  }

 private:
  Compactor& owner_;
  Running& running_;
  RangeSnapshot state_;
  const MergePlan plan_;
  std::optional<RunMerge> merge_;
};

Compactor::Compactor(const StoreContext& context, Manifest& manifest, DiskRoom& room,
                     Ballast& ballast, std::function<DiskBudget()> budget, ReportRot report_rot)
    : context_(context),
      manifest_(manifest),
      room_(room),
      ballast_(ballast),
      budget_(std::move(budget)),
      report_rot_(std::move(report_rot)),
      threads_(context.options.compaction_threads()),
      journal_bytes_(FlushPlan::max_journal_bytes(context.options.memory_bytes())),
      timer_(context.loop),
      compactions_(context.metrics, "store_compactions_total", "Compactions that were completed."),
      compacted_bytes_(context.metrics, "store_compacted_bytes_total",
                       "Bytes of the runs that compactions have written."),
      running_gauge_(context.metrics, "store_compactions_running", "Compactions under way.",
                     [this] { return static_cast<double>(running_.size()); }),
      garbage_gauge_(context.metrics, "store_garbage_bytes",
                     "Estimated bytes of replaced and erased records in runs, before compression.",
                     [this] { return static_cast<double>(garbage_bytes()); }),
      jobs_(context, threads_, JobQueue::Priority::Normal) {
  for (RangeNumber range = 0; range < kRanges; ++range) measure(range);
  room_.set_compaction(CompactionPolicy{shapes_, {}, {}}.room_to_keep(0));
  manifest_.on_changed([this](RangeNumber range) {
    measure(range);
    check();
  });
  manifest_.on_file_deleted([this] {
    room_.files_changed();
    check_soon();
  });
  check_soon();
}

Compactor::~Compactor() { stop(); }

void Compactor::stop() {
  is_stopped_ = true;
  debt_ = 0;
  timer_.cancel();
  jobs_.stop();
}

void Compactor::set_idle(bool is_idle) {
  if (std::exchange(is_idle_, is_idle) != is_idle) check_soon();
}

void Compactor::rewrite(const RunName& name) {
  rotten_.insert(name);
  measure(name.range);
  check_soon();
}

void Compactor::request(RangeNumber range) {
  const std::vector<RunPtr>& runs = manifest_.snapshot(range)->runs;
  if (runs.empty()) return;
  requested_to_[range] = runs.front()->head().label.last_commit;
  measure(range);
  check_soon();
}

void Compactor::count_seeks(std::span<const RunName> runs) {
  for (const RunName& name : runs.subspan(1)) {
    std::vector<RunShape>& shapes = shapes_[name.range].runs;
    const auto run = std::ranges::find(shapes, name.id, &RunShape::id);
    if (run != shapes.end()) ++run->seeks;
    if (++seeks_ % CompactionPolicy::kMinSeeks == 0) check_soon();
  }
}

void Compactor::measure(RangeNumber range) {
  const RangeState& state = *manifest_.snapshot(range);
  std::erase_if(rotten_, [&state](const RunName& name) {
    return name.range == state.range && position_of(state, name.id) == state.runs.size();
  });
  RangeShape& shape = shapes_[range];
  const std::vector<RunShape> before = std::exchange(shape.runs, {});
  for (const RunPtr& run : state.runs) {
    shape.runs.push_back(shape_of(*run, rotten_.contains(run->info().name)));
    const auto same = std::ranges::find(before, shape.runs.back().id, &RunShape::id);
    if (same != before.end()) shape.runs.back().seeks = same->seeks;
  }
  // If all under a run has vanished, its label is wrong, and a salvage would look for a lost run.
  if (!state.runs.empty() && !state.runs.back()->head().label.is_oldest) {
    shape.runs.back().has_rot = true;
  }
  // Other compactions may merge some of the requested runs, but the oldest has to take them all.
  const std::size_t count = state.runs.size();
  const std::optional<std::uint64_t>& to = requested_to_[range];
  shape.is_requested = to && count > 1 && state.runs[count - 2]->head().label.first_commit <= *to;
}

std::uint64_t Compactor::garbage_bytes() const {
  std::uint64_t sum = 0;
  for (const RangeShape& shape : shapes_) sum += shape.garbage_bytes();
  return sum;
}

std::vector<Compaction> Compactor::progress() const {
  std::vector<Compaction> out;
  for (const auto& running : running_) {
    Compaction& one = out.emplace_back(running->compaction);
    one.newer_runs = position_of(*manifest_.snapshot(one.range), running->newest_id);
    one.written_bytes = running->written_bytes;
  }
  return out;
}

void Compactor::check_soon() {
  if (std::exchange(is_check_posted_, true)) return;
  context_.post([this] {
    is_check_posted_ = false;
    check();
  });
}

void Compactor::check() {
  if (is_stopped_) return;
  for (;;) {
    const std::vector<Compaction> running = progress();
    CompactionPolicy policy{shapes_, running, {}, threads_, context_.settings.run_sizes.merged_runs,
                            is_idle_};
    if (context_.loop.now() < limited_until_) policy.max_file_bytes = max_file_bytes_;
    policy.journal_bytes = journal_bytes_;
    policy.discarded_bytes = manifest_.discarded_bytes();
    room_.set_compaction(policy.room_to_keep(waiting_bytes_));
    policy.disk = budget_();
    const CompactionChoice choice = policy.choose();
    if (choice.next) {
      begin(*choice.next);
      continue;
    }
    if (std::exchange(waiting_bytes_, choice.waiting_bytes) != choice.waiting_bytes) {
      room_.set_compaction(policy.room_to_keep(waiting_bytes_));
    }
    debt_ = choice.debt;
    return watch_room(choice.lacks_room);
  }
}

// Nobody says when other programs take room or give it back.
void Compactor::watch_room(const std::optional<Compaction>& lacks_room) {
  const bool is_stuck = lacks_room && running_.empty() && manifest_.discarded_bytes() == 0;
  waits_for_room_ = is_stuck;
  if (is_stuck && !has_warned_) {
    context_.log.warn("store.compaction_waits_for_room",
                      {{"range", lacks_room->range}, {"needed_bytes", lacks_room->needed_bytes}});
  }
  has_warned_ = is_stuck || (has_warned_ && (lacks_room || !running_.empty()));
  if (!timer_.pending() && (lacks_room || garbage_bytes() >= CompactionPolicy::kMinGarbage)) {
    timer_.after(kRoomCheckInterval, [this] { check(); });
  }
}

void Compactor::begin(const Compaction& compaction) {
  const RangeSnapshot& state = manifest_.snapshot(compaction.range);
  Running& running = *running_.emplace_back(std::make_unique<Running>());
  running.compaction = compaction;
  running.begun = context_.loop.now();
  running.loan.emplace(ballast_,
                       is_large_share(compaction.needed_bytes, manifest_.entered_bytes()));
  // One value may be larger than a step.
  if (has_failed_[compaction.range]) running.loan_step += compaction.needed_bytes;
  running.newest_id = state->runs.front()->info().name.id;
  jobs_.add({"compact",
             [merge = std::make_shared<Merge>(*this, running, state)] { return merge->step(); },
             [this, &running](const Status& status) {
               status ? install(running) : end(running, status);
             }});
}

// Flushes and smaller compactions may have put other runs in front of the inputs.
void Compactor::install(Running& running) {
  const auto edit = [&running](RangeState& state) {
    const std::size_t first = position_of(state, running.newest_id);
    const std::size_t behind = first + running.compaction.runs;
    PARLEY_CHECK(behind <= state.runs.size());
    const auto at = state.runs.erase(state.runs.begin() + static_cast<std::ptrdiff_t>(first),
                                     state.runs.begin() + static_cast<std::ptrdiff_t>(behind));
    if (running.result != nullptr) state.runs.insert(at, std::move(running.result));
  };
  running.written_bytes = running.result == nullptr ? 0 : running.result->info().file_bytes;
  manifest_.commit(running.compaction.range, edit,
                   [this, &running](const Status& status) { end(running, status); });
}

void Compactor::end(Running& running, const Status& status) {
  has_failed_[running.compaction.range] = !status;
  running.loan.reset();
  if (status) {
    compactions_.add();
    compacted_bytes_.add(running.written_bytes);
  } else {
    // Smaller ones go on, and attempts that fail take at most a fifth of the time.
    const Instant now = context_.loop.now();
    limited_until_ = now + std::max(kRoomCheckInterval, 4 * (now - running.begun));
    max_file_bytes_ = std::min(running.compaction.needed_bytes, running.written_bytes.load()) / 2;
    ballast_.probe();
    check_soon();
  }
  room_.files_changed();
  std::erase_if(running_, [&running](const auto& one) { return one.get() == &running; });
}

}  // namespace parley::storage
