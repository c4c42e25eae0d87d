#include "api/admin/partition_sizes.h"

#include <utility>

namespace parley::api {
namespace {

constexpr std::size_t kLargestPartitions = 8;  // of each keyspace, by rows and by bytes
// An open console asks every second. The pause is this many times as long as the measurement.
constexpr int kMeasuringPauseFactor = 20;
constexpr Duration kMinMeasuringPause = 1s, kMaxAgeOfSizes = 10min;

}  // namespace

void PartitionSizes::get(const membership::View& view, std::function<void(PartitionReport)> done) {
  if (std::ranges::none_of(view.keyspaces, has_live_partitions)) return done({true});
  if (loop_.now() < next_at_ || waiting_.size() >= kMaxWaiting) return done(report());
  waiting_.push_back(std::move(done));
  if (!timeout_.pending()) timeout_.after(kMaxWait, [this] { answer_waiting(); });
  if (running_) return;
  running_ = Measurement{loop_.now()};
  std::ranges::copy_if(view.keyspaces, std::back_inserter(running_->keyspaces),
                       has_live_partitions);
  next_keyspace();
}

void PartitionSizes::next_keyspace() {
  if (running_->keyspaces.empty()) return finish(true);
  const auto then = [this](Result<std::vector<storage::TokenSize>> largest) {
    if (!largest) return finish(false);
    running_->candidates = std::move(*largest);
    next_candidate();
  };
  store_.largest_tokens(running_->keyspaces.front().number, kLargestPartitions, alive_.guard(then));
}

void PartitionSizes::next_candidate() {
  if (running_->candidates.empty()) {
    running_->keyspaces.pop_front();
    return next_keyspace();
  }
  const storage::TokenSize size = running_->candidates.back();
  running_->candidates.pop_back();
  const auto rows =
      storage::KeyInterval::of_tokens(running_->keyspaces.front().number, size.token, size.token);
  const auto then = [this, rows, size](const Result<std::vector<storage::IntervalSum>>& sums) {
    if (!sums) return finish(false);
    if (sums->front().records == 0) return next_candidate();
    read_name(rows, {rows.after.keyspace, size.token, {}, sums->front().records, size.bytes});
  };
  store_.sum_intervals({rows}, alive_.guard(then));
}

void PartitionSizes::read_name(const storage::KeyInterval& rows, PartitionFigures figures) {
  auto then = [this, it = std::move(figures)](
                  const Result<std::vector<storage::ListedRecord>>& first) mutable {
    if (!first) return finish(false);
    if (first->empty()) return next_candidate();
    const Partitioner& partitioner = running_->keyspaces.front().partitioner;
    it.name = partitioner.partition_of(first->front().key.key).substr(0, kMaxPartitionNameBytes);
    running_->found.push_back(std::move(it));
    next_candidate();
  };
  const auto keys_only = [](const storage::RecordKey&) { return storage::Detail::Digest; };
  store_.scan({rows, 1, 1_KiB, keys_only}, alive_.guard(std::move(then)));
}

void PartitionSizes::finish(bool is_complete) {
  const Instant now = loop_.now();
  next_at_ = now + std::clamp<Duration>((now - running_->begun) * kMeasuringPauseFactor,
                                        kMinMeasuringPause, kMaxAgeOfSizes / 2);
  if (is_complete) {
    latest_ = std::move(running_->found);
    recent_until_ = now + kMaxAgeOfSizes;
  }
  running_.reset();
  answer_waiting();
}

PartitionReport PartitionSizes::report() const { return {loop_.now() < recent_until_, latest_}; }

void PartitionSizes::answer_waiting() {
  timeout_.cancel();
  const PartitionReport answer = report();
  for (const auto& done : std::exchange(waiting_, {})) done(answer);
}

}  // namespace parley::api
