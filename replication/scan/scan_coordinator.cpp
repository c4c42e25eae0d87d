#include "replication/scan/scan_coordinator.h"

#include <algorithm>
#include <limits>
#include <utility>

#include "base/text.h"
#include "replication/expiry/clock_rule.h"
#include "replication/read/read_reply.h"
#include "replication/version/expiry.h"
#include "replication/version/serial_record.h"

namespace parley::replication {
namespace {

constexpr Token kLastToken = std::numeric_limits<Token>::max();
constexpr std::size_t kPageBytes = 1_MiB;
// Keys that are read at once; fewer where their values are kept, which may have megabytes each.
constexpr std::size_t kReadsMost = 32, kValuesMost = 4;
constexpr Duration kPartTimeMost = 200ms;
// Of each owner: to merge them keeps the loop busy for about a millisecond.
constexpr std::size_t kRowsAtOnce = 1000;

Token last_token_of(Slot slot) { return Token{slot} << 48 | (kLastToken >> 16); }

std::string shown(const Bytes& key) {
  constexpr std::size_t kShownMost = 64;
  return key_text(ByteView(key).substr(0, kShownMost)) + (key.size() > kShownMost ? "..." : "");
}

std::optional<Error> what_is_wrong(const ScanRequest& request, std::size_t key_bytes_most) {
  if (request.filter.prefix.size() > key_bytes_most) {
    return Error{ErrorCode::TooLarge, "the prefix is longer than any key"};
  }
  if (request.filter.pattern.size() > Glob::kBytesMost) {
    return Error{ErrorCode::TooLarge,
                 "the pattern is longer than " + std::to_string(Glob::kBytesMost) + " bytes"};
  }
  return std::nullopt;
}

}  // namespace

ScanOperation::ScanOperation(Coordination& parts, CopyLister& lister, Read read,
                             ScanRequest request, std::function<void(ScanReply)> reply,
                             std::function<void()> ended)
    : parts_(parts),
      lister_(lister),
      read_(std::move(read)),
      request_(std::move(request)),
      reply_(std::move(reply)),
      ended_(std::move(ended)),
      at_(request_.from),
      deadline_timer_(parts.world.loop),
      hedge_timer_(parts.world.loop),
      ring_timer_(parts.world.loop) {}

void ScanOperation::start() {
  if (auto wrong = what_is_wrong(request_, parts_.world.options.key_bytes_most())) {
    return stop(std::move(*wrong));
  }
  const Instant now = parts_.world.loop.now();
  // Whoever waits for longer than a quarter of its time asks another node.
  reply_by_ = now + (request_.deadline - now) / 8;
  deadline_timer_.at(request_.deadline, [this] {
    stop({ErrorCode::Unavailable, shortfall(" before the deadline")});
  });
  next_span();
}

bool ScanOperation::is_over() const {
  return result_.count >= request_.rows_most || bytes_ >= kPageBytes || at_ > request_.last ||
         parts_.world.loop.now() >= reply_by_;
}

void ScanOperation::next_span() {
  const auto view = parts_.world.view();
  if (view == nullptr) return stop(not_ready());
  auto span = plan_span(*view, request_.keyspace, slot_of(at_), request_.level);
  if (!span) return stop(span.error());
  span_ = std::move(*span);
  if (round_ == 0 && (request_.with_fences || request_.with_terms) &&
      view->lacking(membership::Feature::Release4).empty()) {
    result_.has_fences = request_.with_fences;
    result_.has_terms = request_.with_terms;
  }
  ++round_;
  wrong_ring_ = false;
  failures_.clear();
  result_.required = span_.plan.required;
  if (span_.plan.refusal) return stop(*span_.plan.refusal);
  answers_.emplace(span_.plan.asking_order(), span_.plan.quorum());
  hedge_timer_.after(parts_.world.options.replica_patience(), [this] { hedge(); });
  advance();
}

void ScanOperation::advance() {
  if (finished_) return;
  switch (answers_->step()) {
    case SpanAnswers::Step::Ask: return ask(answers_->to_ask());
    case SpanAnswers::Step::Merge: return merge();
    case SpanAnswers::Step::Unavailable: break;
  }
  hedge_timer_.cancel();
  // A node whose ring differs pulls what it lacks by itself.
  if (wrong_ring_) return ring_timer_.after(kWrongRingPause, [this] { next_span(); });
  stop({ErrorCode::Unavailable, shortfall("")});
}

PartQuestion ScanOperation::question(bool holds) const {
  PartQuestion out;
  out.keyspace = request_.keyspace;
  out.owners = span_.owner_ids();
  out.first = at_;
  out.last = std::min(last_token_of(span_.last), request_.last);
  out.filter = request_.filter;
  const bool whole = request_.wants == ScanWants::Values;
  if (holds) out.detail = whole ? CopyDetail::Whole : CopyDetail::State;
  out.lone = span_.plan.required == 1 && !span_.plan.hand_over && !result_.has_terms;
  out.rows_most = std::clamp<std::size_t>(request_.rows_most - result_.count, 1, kRowsAtOnce);
  const Instant now = parts_.world.loop.now();
  out.time_most = std::clamp<Duration>(reply_by_ - now, 1ms, kPartTimeMost);
  return out;
}

void ScanOperation::ask(const std::vector<SpanAnswers::Question>& questions) {
  for (const SpanAnswers::Question& one : questions) {
    lister_.ask(span_.plan.owners[one.owner], question(one.holds), span_.plan.ring_digest,
                request_.deadline,
                alive_.guard([this, owner = one.owner, round = round_](Result<CopyPart> part) {
                  on_part(owner, round, std::move(part));
                }));
  }
}

void ScanOperation::hedge() {
  if (finished_ || answers_->step() != SpanAnswers::Step::Ask) return;
  ask(answers_->to_ask(1));
  hedge_timer_.after(parts_.world.options.replica_patience(), [this] { hedge(); });
}

void ScanOperation::on_part(std::size_t owner, std::uint64_t round, Result<CopyPart> part) {
  if (finished_ || round != round_) return;
  if (part && part->through >= at_) {
    answers_->answered(owner, std::move(*part));
  } else {
    const ErrorCode code = part ? ErrorCode::Internal : part.error().code;
    if (code == ErrorCode::TooLarge) return stop(part.error());  // others would say the same
    wrong_ring_ = wrong_ring_ || code == ErrorCode::WrongRing;
    failures_[owner] = code;
    answers_->failed(owner);
  }
  advance();
}

void ScanOperation::merge() {
  hedge_timer_.cancel();
  ++round_;  // who answers now is late
  MergedPart merged = merge_parts(answers_->take(), result_.has_terms);
  through_ = std::min(merged.through, last_token_of(span_.last));
  found_.clear();
  found_.reserve(merged.keys.size());
  for (MergedKey& key : merged.keys) {
    found_.push_back({std::move(key)});
    if (!found_.back().merged.unsure) open(found_.back());
  }
  looked_at_ = read_bytes_ = 0;
  unread_.reset();
  why_unread_.reset();
  read_more();
}

void ScanOperation::read_more() {
  const std::size_t most = request_.wants == ScanWants::Values ? kValuesMost : kReadsMost;
  for (; looked_at_ < found_.size() && reading_ < most; ++looked_at_) {
    const MergedKey& key = found_[looked_at_].merged;
    if (!key.unsure) continue;
    const bool enough = read_bytes_ >= kPageBytes || parts_.world.loop.now() >= reply_by_;
    if (enough && key.token > at_) {  // the next page goes on there
      if (!unread_ || key.token < *unread_) unread_ = key.token;
      looked_at_ = found_.size();
      break;
    }
    ++reading_;
    read_({request_.keyspace, key.key, request_.level, request_.deadline},
          alive_.guard([this, i = looked_at_](ReadReply reply) { on_read(i, std::move(reply)); }));
  }
  if (reading_ == 0) take_found();
}

void ScanOperation::on_read(std::size_t i, ReadReply reply) {
  if (finished_) return;
  --reading_;
  Found& found = found_[i];
  found.is_there = reply.found;
  if (request_.with_fences) found.fence = reply.fence;
  if (request_.wants == ScanWants::Values) found.values = std::move(reply.values);
  for (const ReadValue& value : found.values) read_bytes_ += value.value.size();
  const Token token = found.merged.token;
  if (reply.outcome != Outcome::Ok && (!unread_ || token < *unread_)) {
    unread_ = token;
    why_unread_ = reply.error.value_or(Error{ErrorCode::Unavailable, "nobody says why"});
    why_unread_->message =
        "the key " + shown(found.merged.key) + " cannot be read: " + why_unread_->message;
  }
  read_more();
}

// Of a key on which the owners agree. Without a usable time it is left to a read, which waits.
void ScanOperation::open(Found& found) const {
  MergedKey& key = found.merged;
  if (request_.with_fences && !key.set.empty() && key.set.front() == SerialRecord::kFormat) {
    if (const auto set = VersionSet::decode(key.set)) found.fence = fence_of(*set);
  }
  found.is_there = !key.is_deleted;
  if (key.is_deleted) return;
  membership::ClusterTime time;
  if (request_.wants == ScanWants::Values) {
    const auto set = VersionSet::decode(std::exchange(key.set, {}));
    if (!set) return;  // its owner has decoded it, too
    time = time_to_read(parts_.world, *set);
    found.values = read_values(*set, time.now);
  } else if (key.expires != kNoExpiry) {
    time = parts_.world.cluster_time();
  }
  found.is_there = !has_passed(key.expires, time.now);
  if (request_.wants == ScanWants::Values && found.values.empty()) found.is_there = false;
  key.unsure = !is_usable(time, span_.plan);
}

void ScanOperation::take_found() {
  for (Found& found : found_) {
    if (unread_ && found.merged.token >= *unread_) break;
    if (!found.is_there && found.fence == 0 && !result_.has_terms) continue;
    ++result_.count;
    if (request_.wants == ScanWants::Count) continue;
    ScannedKey row{std::move(found.merged.key), {}, found.fence};
    if (result_.has_terms && !found.merged.unsure)
      row.term = storage::slot_term(found.merged.token, row.key, found.merged.digest);
    bytes_ += row.key.size();
    if (request_.wants == ScanWants::Values) row.values = std::move(found.values);
    for (const ReadValue& value : row.values) bytes_ += value.value.size();
    result_.rows.push_back(std::move(row));
  }
  if (unread_) {
    at_ = *unread_;
    return why_unread_ ? stop(*why_unread_) : finish();
  }
  at_ = through_ + 1;  // 0 after the last token
  if (at_ == 0 || is_over()) return finish();
  next_span();
}

std::string ScanOperation::shortfall(const std::string& when) const {
  const std::size_t answers = answers_ ? answers_->answer_count() : 0;
  const std::string text = std::to_string(answers) + " of " + std::to_string(span_.plan.required) +
                           " required replicas told their keys" +
                           (when.empty() ? ", and too few are left" : when);
  return text + failed_owners(span_.plan, failures_);
}

void ScanOperation::stop(Error error) {
  if (finished_) return;
  if (at_ == request_.from) {
    if (error.code == ErrorCode::Unreachable) error.code = ErrorCode::Unavailable;
    result_.error = std::move(error);
  }
  finish();
}

void ScanOperation::finish() {
  finished_ = true;
  if (!result_.error) {
    result_.outcome = Outcome::Ok;
    result_.next = at_;
  }
  result_.level = request_.level;
  for (runtime::Timer* timer : {&deadline_timer_, &hedge_timer_, &ring_timer_}) timer->cancel();
  reply_and_end(reply_, std::move(result_), alive_, [this] { ended_(); });
}

}  // namespace parley::replication
