#include "storage/sqlite/sqlite_admin.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "base/amount_text.h"
#include "storage/hints/hint_record.h"
#include "storage/snapshot/snapshot_job.h"

namespace parley::storage {
namespace {

constexpr std::size_t kMaxFolderJobs = 64;
// The pause between two listings of a watched directory grows with their work.
constexpr Duration kListingPause = 2s, kListingPauseOfFile = 2ms;

// Where the run has added so many of `all` its records. Those of a segment are taken to be alike.
double position_in_run(const RunHead& head, std::int64_t records, std::int64_t all) {
  double at = 0;
  std::int64_t seen = 0;
  for (std::size_t i = 0; i < head.segments.size(); ++i) {
    const std::int64_t next = i + 1 < head.segments.size()
                                  ? static_cast<std::int64_t>(head.segments[i + 1].before.records)
                                  : all;
    const auto end = static_cast<double>(head.segments[i].index_at);
    if (records <= next && next > seen)
      return at +
             (end - at) * static_cast<double>(records - seen) / static_cast<double>(next - seen);
    at = end;
    seen = next;
  }
  return at;
}

// A head counts the records of each keyspace, and not their bytes.
void add_keyspace_bytes(const RunHead& head, std::map<KeyspaceNumber, double>& bytes) {
  std::int64_t all = 0, seen = 0;
  for (const auto& [keyspace, counts] : head.keyspaces) all += counts.records;
  for (const auto& [keyspace, counts] : head.keyspaces) {
    const double from = position_in_run(head, seen, all);
    seen += counts.records;
    if (counts.records > 0)
      bytes[keyspace] += std::max(position_in_run(head, seen, all) - from, 0.);
  }
}

}  // namespace

SqliteAdmin::SqliteAdmin(const World& world, const std::string& directory)
    : world_(world),
      folders_(world.context.settings, directory),
      timer_(world.context.loop),
      jobs_(world.context, 1, JobQueue::Priority::Normal) {
  if (world.context.settings.node_number > 1) folders_.mark_aborted_join({});
  if (world.context.settings.watch_interval > 0s) list_folders([](const auto&) {});
}

void SqliteAdmin::stop() {
  is_stopped_ = true;
  timer_.cancel();
  jobs_.stop();
  world_.writer.set_long_reader(false);
}

// The memtable is taken to be like the runs.
std::map<KeyspaceNumber, std::uint64_t> SqliteAdmin::keyspace_bytes() const {
  std::map<KeyspaceNumber, double> weights;
  auto total = static_cast<double>(world_.memtable.unflushed_bytes());
  for (RangeNumber range = 0; range < kRanges; ++range) {
    const RangeShape& shape = world_.compactor.shapes()[range];
    if (shape.runs.empty()) continue;
    total += static_cast<double>(shape.sum(&RunShape::file_bytes)) *
             static_cast<double>(shape.live_bytes()) /
             static_cast<double>(shape.sum(&RunShape::bytes));
    for (const RunPtr& run : world_.manifest.snapshot(range)->runs)
      add_keyspace_bytes(run->head(), weights);
  }
  std::erase_if(weights, [](const auto& one) { return one.second <= 0; });
  if (weights.empty()) {
    for (const KeyspaceNumber keyspace : world_.store.inventory().with_records)
      weights[keyspace] = 1;
  }
  double sum = 0;
  for (const auto& [keyspace, weight] : weights) sum += weight;
  std::map<KeyspaceNumber, std::uint64_t> bytes;
  for (const auto& [keyspace, weight] : weights) {
    if (!is_hint_keyspace(keyspace))
      bytes[keyspace] = static_cast<std::uint64_t>(total * weight / sum);
  }
  return bytes;
}

template <typename T>
void SqliteAdmin::run(const char* doing, std::function<std::optional<Result<T>>()> step,
                      Completion<T> done) {
  if (waiting_ >= kMaxFolderJobs)
    return world_.context.post([done = std::move(done)] { done(queue_full()); });
  ++waiting_;
  const auto result = std::make_shared<std::optional<Result<T>>>();
  auto guarded = [result, step = std::move(step)] {
    try {
      *result = step();
    } catch (const SqliteError& error) {
      *result = Error{error.disk_full() ? ErrorCode::DiskFull : ErrorCode::Unavailable, error.text};
    }
    return result->has_value();
  };
  jobs_.add({doing, std::move(guarded), [this, result, done = std::move(done)](const Status&) {
               --waiting_;
               done(std::move(**result));
             }});
}

template <typename T>
void SqliteAdmin::change(std::function<std::optional<Result<T>>()> step, Completion<T> done) {
  run<T>("snapshot", std::move(step), [this, done = std::move(done)](const Result<T>& result) {
    world_.room.files_changed();
    list_folders([done, result](const auto&) { done(result); });
  });
}

// The links keep compactions from freeing room, up to all of the present runs.
Status SqliteAdmin::may_take_snapshot() const {
  if (is_snapshot_running_) return Error{ErrorCode::Overloaded, "it is taking another snapshot"};
  const Room room = world_.store.room();
  const std::uint64_t needed = world_.writer.bytes_on_disk() +
                               std::min(world_.manifest.entered_bytes(), room.disk_bytes / 10);
  if (room.free_bytes >= needed) return Done{};
  return Error{ErrorCode::DiskFull, "it is short of space: a snapshot needs " + bytes_text(needed) +
                                        ", and " + bytes_text(room.free_bytes) + " are free"};
}

void SqliteAdmin::set_snapshot_running(bool is_running) {
  is_snapshot_running_ = is_running;
  world_.manifest.hold_deletions(is_running);
  world_.writer.set_long_reader(is_running);
}

void SqliteAdmin::take_snapshot(const SnapshotId& id, NamedEdit edit, std::function<void()> begun,
                                Completion<Done> done) {
  if (const Status may = may_take_snapshot(); !may)
    return world_.context.post([done = std::move(done), may] { done(may); });
  set_snapshot_running(true);
  const auto job = std::make_shared<std::optional<SnapshotJob>>();
  const auto end = [this, job, done = std::move(done)](const Status& taken) {
    job->reset();
    set_snapshot_running(false);
    done(taken);
  };
  auto begin = [this, id, job, edit = std::move(edit)]() -> Status {
    auto part = folders_.begin_snapshot(id);
    if (!part) return part.error();
    job->emplace(folders_, std::move(*part), edit);
    return Done{};
  };
  run<Done>("snapshot", std::move(begin),
            [this, job, begun = std::move(begun), end](const Status& is_fixed) {
              if (!is_fixed) return end(is_fixed);
              change<Done>(
                  [job] { return (*job)->step() ? std::optional<Status>(Done{}) : std::nullopt; },
                  end);
              begun();
            });
}

void SqliteAdmin::finish_snapshot(const SnapshotId& id, Completion<Done> done) {
  const auto finish = [this, id] {
    Status finished = folders_.finish_snapshot(id);
    if (finished) finished_ = id;
    return finished;
  };
  change<Done>(finish, std::move(done));
}

void SqliteAdmin::remove_snapshot(const SnapshotId& id, Completion<bool> done) {
  const auto remove = [this, id] {
    const bool is_finished = id.name == finished_.name && id.token == finished_.token;
    return Result<bool>(folders_.remove_snapshot(is_finished ? SnapshotId{id.name} : id));
  };
  change<bool>(remove, std::move(done));
}

void SqliteAdmin::list_folders(Completion<std::vector<SideFolder>> done) {
  using FolderListing = Result<std::vector<SideFolder>>;
  const auto files = std::make_shared<std::size_t>(0);
  const auto then = [this, files, done = std::move(done)](const FolderListing& listing) {
    if (listing) listed_ = *listing;
    if (world_.context.settings.watch_interval > 0s && !is_stopped_) {
      timer_.after(kListingPause + kListingPauseOfFile * static_cast<Duration::rep>(*files),
                   [this] { list_folders([](const auto&) {}); });
    }
    if (listener_) listener_();
    done(listing);
  };
  run<std::vector<SideFolder>>(
      "folders", [this, files] { return FolderListing(folders_.list(*files)); }, then);
}

// Without the marker the folder merely stays.
void SqliteAdmin::mark_aborted_join(ByteView marker) {
  try {
    folders_.mark_aborted_join(marker);
  } catch (const SqliteError& error) {
    world_.context.log.warn("store.join_not_marked", {{"error", error.text}});
  }
}

void SqliteAdmin::settle_aborted_join(const SideFolder& folder, bool keeps, Completion<Done> done) {
  const auto settle = [this, folder, keeps] {
    folders_.settle_aborted_join(folder, keeps);
    return Status(Done{});
  };
  change<Done>(settle, std::move(done));
}

}  // namespace parley::storage
