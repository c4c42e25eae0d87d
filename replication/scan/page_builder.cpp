#include "replication/scan/page_builder.h"

#include <algorithm>
#include <utility>

#include "replication/time/timekeeper.h"
#include "replication/version/expiry.h"
#include "replication/version/plain_record.h"
#include "replication/version/serial_record.h"
#include "replication/version/write_context.h"

namespace parley::replication {
namespace {

constexpr std::size_t kPageBytes = 1_MiB;
constexpr std::size_t kMinScanReads = 4, kMaxScanReads = 32;  // at once
// To merge so many rows of each owner keeps the loop busy for about a millisecond.
constexpr std::size_t kMaxRoundRows = 1000;

std::size_t row_bytes(const ScannedKey& row) {
  std::size_t bytes = row.key.size() + row.context.size();
  for (const ReadValue& value : row.values) bytes += value.value.size();
  return bytes;
}

}  // namespace

PageBuilder::PageBuilder(const ScanRequest& request, ScanBounds bounds, ByteView cluster_key,
                         std::function<Time()> clock)
    : request_(request), clock_(std::move(clock)), rest_(std::move(bounds)) {
  page_.has_fences = request.with_fences;
  page_.has_terms = request.with_terms;
  if (request.range && (request.wants == ScanWants::Values || request.with_contexts))
    sealer_.emplace(cluster_key, request.keyspace);
}

bool PageBuilder::is_complete() const {
  return rest_.is_empty || is_cut_ || page_.count >= request_.rows_most || bytes_ >= kPageBytes;
}

PartQuestion PageBuilder::question(const ReplicaPlan& plan, bool holds) const {
  PartQuestion out;
  out.keyspace = request_.keyspace;
  out.first = rest_.first;
  out.last = rest_.last;
  out.filter = request_.filter;
  if (holds) out.detail = needs_values() ? CopyDetail::Whole : CopyDetail::State;
  // A range counts the tombstones that it skips.
  out.lone = plan.required == 1 && !plan.hand_over && !page_.has_terms && !request_.range;
  const auto missing = std::min<std::size_t>(request_.rows_most - page_.count, kMaxRoundRows);
  // Each skipped row adds one, so that the rounds double over a run of tombstones.
  const std::size_t extra = has_key_cursors() ? page_.skipped : 0;
  out.rows_most = std::clamp<std::size_t>(missing + extra, 1, kMaxRoundRows);
  out.partitioner = rest_.partitioner;
  out.after = rest_.after;
  out.range = rest_.range;
  return out;
}

bool PageBuilder::is_progress(const CopyPart& part) const {
  if (part.through_key.empty() || rest_.after.empty()) return part.through >= rest_.first;
  return rest_.order().precedes(rest_.first, rest_.after, part.through, part.through_key);
}

void PageBuilder::begin_round(std::vector<CopyPart> parts, const ReplicaPlan& plan) {
  merged_ = merge_parts(std::move(parts), page_.has_terms || has_key_cursors(), rest_);
  rows_.reserve(merged_.keys.size());
  round_.plan = &plan;
}

// A row that is being read counts as live. Each read that found nothing allows one more, or else a
// run of tombstones that one replica has missed would be read one by one.
bool PageBuilder::has_enough_candidates() const {
  const std::size_t doubtful = std::min(round_.empty_reads, round_.open_reads);
  return has_key_cursors() &&
         page_.count + rows_.size() - round_.skipped - doubtful >= request_.rows_most;
}

// Values may have megabytes each, so the window grows only while they turn out small.
std::size_t PageBuilder::read_window() const {
  if (request_.wants != ScanWants::Values) return kMaxScanReads;
  const std::size_t fitting = kPageBytes / (round_.largest_read + 1);
  return std::clamp(std::min(kMinScanReads + round_.reads, fitting), kMinScanReads, kMaxScanReads);
}

std::optional<std::size_t> PageBuilder::next_read(bool is_late) {
  while (rows_.size() < merged_.keys.size() && !round_.failure && !has_enough_candidates()) {
    const std::size_t index = rows_.size();
    MergedKey& key = merged_.keys[index];
    Row& row = rows_.emplace_back();
    if (const auto is_live = key.unsure ? std::nullopt : open(key, row.found)) {
      settle(row, *is_live);
      continue;
    }
    key.unsure = true;
    const bool can_end = has_key_cursors() ? index > 0 || has_advanced_ : key.token > rest_.first;
    if (round_.open_reads >= read_window() ||
        (can_end && (is_late || round_.read_bytes >= kPageBytes))) {
      rows_.pop_back();
      break;
    }
    ++round_.open_reads;
    return index;
  }
  return std::nullopt;
}

std::optional<WallTime> PageBuilder::usable_time() {
  if (!round_.time) round_.time = clock_();
  if (round_.time->trust() < trust_to_read(*round_.plan)) return std::nullopt;
  return round_.time->now();
}

// The value keeps the buffer of its record.
bool PageBuilder::open_plain(MergedKey& key, ScannedKey& row) {
  const auto plain = PlainRecord::view(key.set);
  if (!plain) return false;
  if (sealer_) row.context = sealer_->seal(key.key, plain->context_head(), plain->entries);
  key.set.erase(0, key.set.size() - plain->value.size());
  row.values.push_back({std::move(key.set), to_text(plain->dot)});
  return true;
}

// Whether a key on which the owners agree is live. nullopt: it is left to a read, which can wait
// for the clocks or ask the leader.
std::optional<bool> PageBuilder::open(MergedKey& key, ScannedKey& row) {
  if (key.set.empty()) {
    if (key.is_deleted || key.expires == kNoExpiry) return !key.is_deleted;
    const auto now = usable_time();
    return now ? std::optional(!has_passed(key.expires, *now)) : std::nullopt;
  }
  if (open_plain(key, row)) return true;
  const auto set = VersionSet::decode(std::exchange(key.set, {}));
  if (!set) return std::nullopt;
  if (request_.with_fences) row.fence = fence_of(*set);
  if (key.is_deleted) return false;
  const WallTime expires = first_expiry(*set);
  const auto now = expires == kNoExpiry ? WallTime{} : usable_time();
  if (!now) return std::nullopt;
  // Only its leader lets a serial value expire.
  if (rest_.range && set->serial() != nullptr && has_passed(expires, *now)) return std::nullopt;
  if (has_passed(key.expires, *now)) return false;
  if (!needs_values()) return true;
  row.values = read_values(*set, *now);
  if (sealer_) {
    row.context = sealer_->seal(key.key, token_of_read(*set));
    row.is_serial = set->serial() != nullptr;
  }
  return !row.values.empty();
}

void PageBuilder::settle(Row& row, bool is_live) {
  if (request_.wants != ScanWants::Values) row.found.values.clear();
  row.state = is_live || row.found.fence != 0 || page_.has_terms ? State::Listed : State::Skipped;
  if (row.state == State::Skipped) ++round_.skipped;
}

void PageBuilder::on_read(std::size_t index, ReadReply reply) {
  --round_.open_reads;
  if (reply.outcome != Outcome::Ok) {
    if (index > round_.failed_at) return;
    Error error = reply.error.value_or(Error{ErrorCode::Unavailable, "nobody says why"});
    error.message = "the key " + short_key_text(key(index)) + " cannot be read: " + error.message;
    round_.failed_at = index;
    round_.failure = std::move(error);
    return;
  }
  Row& row = rows_[index];
  if (request_.with_fences) row.found.fence = reply.fence;
  row.found.values = std::move(reply.values);
  if (sealer_) {
    row.found.context = std::move(reply.context);
    row.found.is_serial = reply.is_serial;
  }
  settle(row, reply.found);
  ++round_.reads;
  if (row.state == State::Skipped) ++round_.empty_reads;
  round_.read_bytes += row_bytes(row.found);
  round_.largest_read = std::max(round_.largest_read, row_bytes(row.found));
}

std::size_t PageBuilder::rows_to_take() const {
  std::size_t room = has_key_cursors() ? request_.rows_most - page_.count : SIZE_MAX;
  std::size_t end = 0;
  for (; end < rows_.size() && rows_[end].state != State::Unknown && room > 0; ++end) {
    if (rows_[end].state == State::Listed) --room;
  }
  const auto& keys = merged_.keys;
  if (has_key_cursors() || end == keys.size()) return end;
  while (end > 0 && keys[end - 1].token == keys[end].token) --end;
  return end;
}

void PageBuilder::advance(std::size_t taken) {
  const auto& keys = merged_.keys;
  is_cut_ = taken < keys.size();
  if (!is_cut_) {
    const bool ends_token = merged_.through_key.empty();
    rest_.is_empty = ends_token && merged_.through >= rest_.last;
    rest_.first = merged_.through + (ends_token ? 1 : 0);
    rest_.after = std::move(merged_.through_key);
  } else if (has_key_cursors() && taken > 0) {
    rest_.first = keys[taken - 1].token;
    rest_.after = keys[taken - 1].key;
  } else if (keys[taken].token > rest_.first) {
    rest_.first = keys[taken].token;
    rest_.after.clear();
  } else {
    return;
  }
  has_advanced_ = true;
}

void PageBuilder::take(MergedKey& key, Row& row) {
  ++(row.state == State::Listed ? page_.count : page_.skipped);
  if (row.state != State::Listed || request_.wants == ScanWants::Count) return;
  if (page_.has_terms && !key.unsure)
    row.found.term = storage::slot_term(key.token, key.key, key.digest);
  row.found.key = std::move(key.key);
  bytes_ += row_bytes(row.found);
  page_.rows.push_back(std::move(row.found));
}

std::optional<Error> PageBuilder::end_round() {
  if (round_.plan == nullptr) return std::nullopt;
  const std::size_t taken = rows_to_take();
  advance(taken);
  if (page_.rows.empty() && request_.wants != ScanWants::Count) page_.rows.reserve(taken);
  for (std::size_t i = 0; i < taken; ++i) take(merged_.keys[i], rows_[i]);
  auto failure = std::move(round_.failure);
  drop_round();
  return failure;
}

void PageBuilder::drop_round() {
  merged_ = {};
  rows_.clear();
  round_ = {};
}

ScanReply PageBuilder::finish() {
  page_.outcome = Outcome::Ok;
  page_.partitioner = rest_.partitioner;
  if (!rest_.is_empty) {
    page_.next = rest_.first;
    page_.after = std::move(rest_.after);
  } else if (!request_.range) {
    page_.next = request_.last + 1;  // 0 after the last token
  }
  return std::move(page_);
}

}  // namespace parley::replication
