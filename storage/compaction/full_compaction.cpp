#include "storage/compaction/full_compaction.h"

#include <algorithm>
#include <memory>
#include <numeric>
#include <string>
#include <utility>

#include "base/amount_text.h"
#include "storage/disk/file_system.h"
#include "storage/sqlite/sqlite_vacuum.h"

namespace parley::storage {
namespace {

constexpr Duration kFullCompactionLook = 50ms, kDatabaseRetry = 1s;
constexpr std::size_t kMaxCompactionRequests = 16;

}  // namespace

FullCompaction::FullCompaction(World world)
    : world_(std::move(world)),
      max_database_bytes_(
          std::clamp<std::uint64_t>(world_.context.options.memory_bytes(), 16_MiB, 128_MiB)),
      timer_(world_.context.loop) {}

void FullCompaction::stop() {
  is_stopped_ = true;
  timer_.cancel();
}

// A request that comes during another one makes it begin anew. Merged ranges need no second merge.
Result<CompactionProgress> FullCompaction::compact(std::uint64_t id) {
  auto request = std::ranges::find(requests_, id, &Request::id);
  if (request == requests_.end()) {
    if (const Status may = may_begin(); !may) return may.error();
    if (requests_.size() == kMaxCompactionRequests) requests_.pop_front();
    request = requests_.insert(requests_.end(), {id});
    begin();
  }
  CompactionProgress progress = progress_;
  progress.is_done = request->is_done;
  return progress;
}

void FullCompaction::after_erasures() {
  if (!is_thorough() && may_begin()) begin();
}

// A run that a snapshot shares keeps its room when it is replaced. The other nodes of the machine
// may need as much.
Status FullCompaction::may_begin() const {
  FileSystem& system = *world_.context.settings.file_system;
  std::uint64_t shared = 0;
  for (RangeNumber range = 0; range < kRanges; ++range) {
    for (const RunPtr& run : world_.manifest.snapshot(range)->runs) {
      const FileStatus file = system.stat(world_.directory + "/" + run->info().name.path());
      if (file.st_nlink > 1) shared += static_cast<std::uint64_t>(file.st_size);
    }
  }
  if (static_cast<std::int64_t>(shared) <= world_.budget().room() / 8) return Done{};
  return Error{ErrorCode::DiskFull,
               "snapshots share " + bytes_text(shared) +
                   " of its files, which it would then hold twice: remove them first"};
}

void FullCompaction::begin() {
  attempt_.reset();
  phase_ = Phase::Flush;
  commit_ = world_.flusher.last_commit();
  if (is_thorough()) progress_ = {.total_bytes = world_.manifest.entered_bytes()};
  look_after(Duration{0});
}

void FullCompaction::look_after(Duration pause) {
  if (!is_stopped_) timer_.after(pause, [this] { look(); });
}

void FullCompaction::look() {
  progress_.waits_for.clear();
  if (phase_ == Phase::Flush) {
    const bool has_ended = world_.flusher.flush_to(commit_);
    if (world_.flusher.trimmed_to() >= commit_) {
      phase_ = Phase::Database;
    } else if (has_ended) {
      progress_.waits_for = "space on its disk, for a flush";
    }
  }
  if (phase_ == Phase::Database) return is_thorough() ? rewrite_database() : begin_merges();
  if (phase_ == Phase::Merge) {
    const std::uint64_t left = unmerged_bytes();
    if (is_thorough()) progress_.done_bytes = progress_.total_bytes - left;
    if (left == 0 && world_.manifest.discarded_bytes() == 0) return end();
    if (world_.compactor.waits_for_room()) progress_.waits_for = "space on its disk, for a merge";
  }
  look_after(kFullCompactionLook);
}

// The new pages go through the log, so they need room beside the old ones, and cannot borrow the
// ballast. The log cannot be emptied while a snapshot reads it.
void FullCompaction::rewrite_database() {
  if (world_.manifest.holds_deletions()) {
    progress_.waits_for = "a snapshot";
    return look_after(kFullCompactionLook);
  }
  const DiskBudget budget = world_.budget();
  const auto room = static_cast<std::uint64_t>(
      std::max<std::int64_t>(budget.room_to_compact() - budget.ballast, 0));
  const auto result = std::make_shared<Rewritten>();
  const auto work = [result, max_bytes = std::min(max_database_bytes_, room),
                     flushed = world_.flusher.trimmed_to()](const Connection& connection) {
    // A trim leaves the last row, and its entries unless they are large.
    connection.exec("UPDATE journal SET entries=x'' WHERE number<=" + std::to_string(flushed));
    *result = storage::rewrite_database(connection, max_bytes);
  };
  const auto done = [this, result](const Status& status) {
    if (status && *result == Rewritten::NotYet) return look_after(kDatabaseRetry);
    progress_.has_kept_database = !status || *result == Rewritten::TooLarge;
    begin_merges();
  };
  world_.context.write(WriterTask{work, attempt_.guard(done), false});
}

void FullCompaction::begin_merges() {
  if (is_stopped_) return;
  phase_ = Phase::Merge;
  for (RangeNumber range = 0; range < kRanges; ++range) {
    const RangeShape& shape = world_.compactor.shapes()[range];
    const bool is_wanted = is_thorough() || shape.garbage_bytes() > shape.live_bytes() / 16;
    bytes_[range] = is_wanted ? shape.sum(&RunShape::file_bytes) : 0;
    if (is_wanted) world_.compactor.request(range);
  }
  if (is_thorough())
    progress_.total_bytes = std::accumulate(bytes_.begin(), bytes_.end(), std::uint64_t{0});
  look_after(Duration{0});
}

// A lone run may be about to lose its erasures, and with them their keys.
std::uint64_t FullCompaction::unmerged_bytes() const {
  std::uint64_t sum = 0;
  for (RangeNumber range = 0; range < kRanges; ++range) {
    const RangeShape& shape = world_.compactor.shapes()[range];
    if (shape.is_requested || (!shape.runs.empty() && shape.runs.back().has_rot))
      sum += bytes_[range];
  }
  return sum;
}

void FullCompaction::end() {
  phase_ = Phase::Idle;
  world_.context.log.info("store.compacted", {{"because", is_thorough() ? "asked" : "erasures"},
                                              {"run_bytes", world_.manifest.entered_bytes()}});
  for (Request& request : requests_) request.is_done = true;
}

}  // namespace parley::storage
