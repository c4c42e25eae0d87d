#include "storage/read/reader.h"

#include <algorithm>
#include <utility>

#include "storage/read/interval_sums.h"
#include "storage/read/partition_read.h"
#include "storage/read/partition_sum.h"
#include "storage/read/token_sizes.h"

namespace parley::storage {
namespace {

bool is_partition(const KeyInterval& interval) {
  return ReadSources::last_token(interval) == interval.after.token;
}

class PooledGet final : public PooledRead {
 public:
  PooledGet(const Manifest& manifest, RecordKey key, Completion<RunLookup> done)
      : manifest_(manifest), key_(std::move(key)), done_(std::move(done)) {}

  bool prepare() override {
    snapshot_ = manifest_.snapshot(range_of(key_.token));
    return !snapshot_->is_empty();
  }
  bool prefetch() override { return prefetch_newest(snapshot_->runs, key_); }
  // A small value comes with its entry. Large ones must not be read by all threads at once.
  bool step(const Reserve& reserve) override {
    const RangeSnapshot snapshot = std::exchange(snapshot_, nullptr);
    lookup_ = get_newest(snapshot->runs, key_, Wait::Yes, Detail::Digest);
    if (lookup_.found.condition == Condition::Sound && result_bytes() != lookup_.value_bytes) {
      reserve(lookup_.value_bytes);
      lookup_ = get_newest(snapshot->runs, key_);
    }
    return true;
  }
  std::size_t result_bytes() const override { return lookup_.found.value.size(); }
  void answer(const Status& status) override {
    snapshot_.reset();
    status ? done_(std::move(lookup_)) : done_(status.error());
  }

 private:
  const Manifest& manifest_;
  const RecordKey key_;
  const Completion<RunLookup> done_;
  RangeSnapshot snapshot_;
  RunLookup lookup_;
};

class PooledLogPage final : public PooledRead {
 public:
  PooledLogPage(const Connection& connection, LogRange range, Completion<LogPage> done)
      : connection_(connection), range_(std::move(range)), done_(std::move(done)) {}

  bool prepare() override { return true; }
  bool step(const Reserve& /*reserve*/) override {
    page_ = read_log_page(connection_, range_);
    return true;
  }
  void answer(const Status& status) override {
    status ? done_(std::move(page_)) : done_(status.error());
  }

 private:
  const Connection& connection_;
  const LogRange range_;
  const Completion<LogPage> done_;
  LogPage page_;
};

}  // namespace

Reader::Reader(const StoreContext& context, const Manifest& manifest, const Memtable& memtable,
               Connection change_logs, ReadSources::DamageMet damage_met,
               ReadSources::CountSeeks count_seeks)
    : context_(context),
      sources_{manifest, memtable, std::move(damage_met), std::move(count_seeks)},
      change_logs_(std::move(change_logs)),
      max_unanswered_(context.options.max_queued_reads()),
      may_read_inline_(context.settings.glances),
      gets_(context, context.options.read_threads()),
      partitions_(context, context.options.read_threads()),
      listings_(context, kListingThreads),
      log_pages_(context, 1),
      inline_reads_(context.metrics, "store_glances_total",
                    "Records that were read from runs at once, since the kernel had their pages."),
      queue_(context.metrics, "store_read_queue", "Reads that wait for the disk.",
             [this] { return static_cast<double>(unanswered()); }),
      read_bytes_(
          context.metrics, "store_run_read_bytes_total",
          "Bytes read from runs, also by compactions and from the kernel's cache.",
          [&files = manifest.files()] { return static_cast<double>(files.bytes_read); }, {}, true) {
}

void Reader::stop() {
  may_read_inline_ = false;
  for (ReadPool* pool : {&gets_, &partitions_, &listings_, &log_pages_}) pool->stop();
}

std::size_t Reader::unanswered() const {
  return gets_.unanswered() + partitions_.unanswered() + listings_.unanswered() +
         log_pages_.unanswered();
}

void Reader::add(ReadPool& pool, std::unique_ptr<PooledRead> read) {
  if (unanswered() < max_unanswered_) return pool.add(std::move(read));
  context_.post([refused = std::shared_ptr(std::move(read))] { refused->answer(queue_full()); });
}

bool Reader::claim_inline_reads(int count) {
  if (!may_read_inline_ || inline_in_turn_ >= kInlineReadsPerTurn) return false;
  if (!sources_.manifest.files().can_read_without_waiting()) return false;
  if (inline_in_turn_ == 0) context_.post([this] { inline_in_turn_ = 0; });
  inline_in_turn_ += count;
  return true;
}

// --- one record ---

bool Reader::is_surely_absent(const KeyView& key) const {
  const RangeState& range = *sources_.manifest.snapshot(range_of(key.token));
  if (range.is_empty()) return true;
  const SoughtKey sought(key);
  // The oldest run is the largest, and so the likeliest to end the search.
  return std::none_of(range.runs.rbegin(), range.runs.rend(),
                      [&sought](const RunPtr& run) { return run->may_contain(sought); });
}

std::optional<RunLookup> Reader::try_inline(const KeyView& key) {
  if (!claim_inline_reads(1)) return std::nullopt;
  const RangeState& range = *sources_.manifest.snapshot(range_of(key.token));
  RunLookup lookup;
  try {
    lookup = get_newest(range.runs, key, Wait::No);
  } catch (const SqliteError&) {
    lookup.outcome = RunLookup::Outcome::WouldWait;
  }
  if (lookup.outcome == RunLookup::Outcome::WouldWait ||
      lookup.found.condition == Condition::Damaged) {
    inline_in_turn_ = kInlineReadsPerTurn;  // the next is likely to be for the same record
    if (lookup.outcome == RunLookup::Outcome::WouldWait && lookup.digest != 0) return lookup;
    return std::nullopt;
  }
  inline_reads_.add();
  return lookup;
}

void Reader::read(RecordKey key, Completion<RunLookup> done) {
  add(gets_, std::make_unique<PooledGet>(sources_.manifest, std::move(key), std::move(done)));
}

Result<RunLookup> Reader::read_now(const KeyView& key) const {
  try {
    return get_newest(sources_.manifest.snapshot(range_of(key.token))->runs, key);
  } catch (const SqliteError& error) {
    return read_error(error);
  }
}

// --- many records ---

Wait Reader::wait_for_page(const KeyInterval& interval) {
  const bool has_runs = !sources_.manifest.snapshot(range_of(interval.after.token))->is_empty();
  return has_runs && claim_inline_reads(kInlineReadsPerPage) ? Wait::No : Wait::Yes;
}

void Reader::scan(RecordScan request, Completion<std::vector<ListedRecord>> done) {
  KeyInterval& interval = request.interval;
  const bool is_backward = request.mode == RecordScan::Mode::Backward;
  const bool is_foreground = is_backward || request.mode == RecordScan::Mode::Forward;
  PARLEY_CHECK(!is_backward || is_partition(interval));
  RecordPage page(request, std::move(done));
  if (!is_foreground || !is_partition(interval))
    return add(listings_,
               std::make_unique<Listing>(sources_, std::move(interval), std::move(page)));
  const Wait wait = wait_for_page(interval);
  PartitionQuery query{std::move(interval), is_backward, wait};
  add(partitions_, std::make_unique<PartitionRead>(sources_, std::move(query), std::move(page)));
}

void Reader::sum_intervals(std::vector<KeyInterval> intervals,
                           Completion<std::vector<IntervalSum>> done) {
  add(listings_, make_sums(sources_, std::move(intervals), std::move(done)));
}

void Reader::sum_page(KeyInterval interval, Completion<std::optional<std::uint64_t>> done) {
  if (!is_partition(interval))
    return context_.post([then = std::move(done)] { then(PartitionSum::Sum()); });
  const Wait wait = wait_for_page(interval);
  add(partitions_,
      std::make_unique<PartitionSum>(sources_, std::move(interval), wait, std::move(done)));
}

void Reader::split_interval(KeyInterval interval, std::size_t parts,
                            Completion<std::vector<RecordKey>> done) {
  add(listings_, make_split(sources_, std::move(interval), parts, std::move(done)));
}

void Reader::largest_tokens(KeyspaceNumber keyspace, std::size_t count,
                            Completion<std::vector<TokenSize>> done) {
  add(listings_, make_token_sizes(sources_, keyspace, count, std::move(done)));
}

void Reader::list_log(LogRange range, Completion<LogPage> done) {
  add(log_pages_, std::make_unique<PooledLogPage>(change_logs_, std::move(range), std::move(done)));
}

}  // namespace parley::storage
