#include "replication/scan/scan_coordinator.h"

#include <algorithm>
#include <utility>

#include "replication/read/all_live.h"

namespace parley::replication {
namespace {

constexpr Duration kMaxPartTime = 200ms;
// A range that holds no more than this is bounded by replication.max_in_flight alone.
constexpr std::size_t kUncountedPageBytes = 16_KiB;

Token last_token_of(Slot slot) { return Token{slot} << 48 | (~Token{0} >> 16); }

}  // namespace

ScanResources::ScanResources(const ReplicationWorld& world)
    : lister(world),
      pages(world.loop, world.options.max_loaded_bytes() / 4),
      rows(world.metrics, "range_rows_total", "Live rows that ranges have returned or counted."),
      skipped_rows(world.metrics, "range_skipped_rows_total",
                   "Deleted and expired rows that ranges have passed over."),
      read_rows(world.metrics, "range_row_reads_total",
                "Rows that ranges had to read singly, mostly because their replicas differed."),
      confirmations(world.metrics, "range_confirmations_total",
                    "Replicas that have confirmed the rows of a range by their sum, instead of "
                    "listing them.") {}

ScanOperation::ScanOperation(Coordination& parts, ScanResources& shared, Read read,
                             ScanRequest request, std::function<void(ScanReply)> reply,
                             std::function<void()> ended)
    : parts_(parts),
      shared_(shared),
      read_(std::move(read)),
      request_(std::move(request)),
      reply_(std::move(reply)),
      ended_(std::move(ended)),
      deadline_timer_(parts.world.loop),
      hedge_timer_(parts.world.loop),
      ring_timer_(parts.world.loop) {}

void ScanOperation::start() {
  const auto view = parts_.world.view();
  if (view == nullptr) return stop(not_ready());
  const auto* keyspace = view->keyspace(request_.keyspace);
  if (keyspace == nullptr)
    return stop({ErrorCode::NotFound, "no such keyspace: " + to_text(request_.keyspace)});
  auto bounds = scan_bounds(request_, keyspace->partitioner, parts_.world.options.max_key_bytes());
  if (!bounds) return stop(bounds.error());
  page_ = std::make_unique<PageBuilder>(request_, std::move(*bounds), view->cluster_key,
                                        [this] { return parts_.world.time.at(asked_at_); });
  const Instant now = parts_.world.loop.now();
  // Whoever waits for longer than a quarter of its time asks another node.
  reply_by_ = now + (request_.deadline - now) / 8;
  deadline_timer_.at(request_.deadline, [this] {
    if (is_waiting(room_)) return stop(no_room_for_value());
    const bool is_reading = page_->open_reads() > 0;
    stop({ErrorCode::Unavailable,
          is_reading ? "replicas differ, and could not be read and repaired before the deadline"
                     : shortfall(" before the deadline")});
  });
  next_span();
}

void ScanOperation::next_span() {
  const auto view = parts_.world.view();
  if (view == nullptr) return stop(not_ready());
  const ScanBounds& rest = page_->rest();
  auto span =
      plan_span(*view, request_.keyspace, slot_of(rest.first), request_.level, slot_of(rest.last));
  if (!span) return stop(span.error());
  span_ = std::move(*span);
  trace_.abandon_calls();
  ++round_;
  wrong_ring_ = false;
  failures_.clear();
  deferred_.clear();
  own_sum_.reset();
  // A sum covers all keys of a range, and so does not fit a pattern.
  may_confirm_ =
      rest.range && request_.filter.pattern.empty() && request_.scope != ReadScope::AllLive;
  held_bytes_ = page_->bytes();
  const ReplicaPlan& plan = span_.plan;
  if (plan.refusal) return stop(*plan.refusal);
  if (rest.is_empty) return finish(page_->finish());
  asked_at_ = parts_.world.loop.now();
  answers_.emplace(
      rest.range ? parts_.slow_owners.reading_order(plan, asked_at_) : plan.asking_order(),
      plan.quorum());
  hedge_later();
  if (request_.scope != ReadScope::AllLive) return advance();
  ask(answers_->to_ask(plan.owners.size()));
  limit_wait(asked_at_);
}

void ScanOperation::limit_wait(Instant asked) {
  const auto wait =
      parts_.silent_owners.wait(span_.plan, asked, request_.deadline, parts_.world.loop.now());
  answers_->wait_for(wait.owners);
  if (wait.owners != 0) {
    wait_timer_.at(wait.until, [this, asked, round = round_] {
      if (!finished_ && round == round_) limit_wait(asked);
    });
  }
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

bool ScanOperation::can_be_confirmed(SpanAnswers::Question question) const {
  return may_confirm_ && question.holds && span_.plan.owners[question.owner].self;
}

void ScanOperation::ask(const std::vector<SpanAnswers::Question>& questions) {
  if (questions.size() > 1 && can_be_confirmed(questions.front())) {
    deferred_.insert(deferred_.end(), questions.begin() + 1, questions.end());
    return ask_one(questions.front());
  }
  for (const SpanAnswers::Question& one : questions) ask_one(one);
}

void ScanOperation::ask_deferred() {
  for (const SpanAnswers::Question& one : std::exchange(deferred_, {})) ask_one(one);
}

void ScanOperation::ask_one(SpanAnswers::Question one) {
  PartQuestion question = page_->question(span_.plan, one.holds);
  question.owners = span_.owner_ids();
  question.last = std::min(last_token_of(span_.last), question.last);
  question.time_most = std::clamp<Duration>(reply_by_ - parts_.world.loop.now(), 1ms, kMaxPartTime);
  if (!one.holds) question.expected = own_sum_;
  const PlannedOwner& to = span_.plan.owners[one.owner];
  const std::size_t row = trace_.sent(to.node, to.peer.address, "list");
  std::function<void(Result<CopyPart>)> then =
      alive_.guard([this, row, one, round = round_](Result<CopyPart> part) {
        if (round == round_) trace_.answered(row, part);
        on_part(one, round, std::move(part));
      });
  Instant deadline = request_.deadline;
  if (request_.scope == ReadScope::AllLive) {
    then = parts_.noting_silence<CopyPart>(to, std::move(then));
    deadline = question_deadline(parts_.world, deadline);
  }
  shared_.lister.ask(to, std::move(question), span_.plan.ring_digest, deadline, std::move(then));
}

void ScanOperation::ask_later(SpanAnswers::Question question) {
  auto again = alive_.guard([this, question, round = round_] {
    if (finished_ || round != round_) return;
    is_current(span_.plan, parts_.world.view()) ? ask({question}) : next_span();
  });
  parts_.world.loop.start_timer(parts_.world.loop.now() + kWrongRingPause, std::move(again));
}

// Under too much load all owners answer late, and early hedges would make them later still.
void ScanOperation::hedge_later() {
  const ReplicationOptions& options = parts_.world.options;
  const bool is_early = page_->rest().range && shared_.lister.open_calls() < SlowOwners::kBusyCalls;
  Duration round_trip{0};
  for (const PlannedOwner& owner : span_.plan.owners) {
    if (owner.counts && owner.is_remote)
      round_trip = std::max(round_trip, parts_.slow_owners.round_trip(owner));
  }
  const Duration pause = is_early ? options.read_hedge() : options.replica_timeout();
  hedge_timer_.after(pause + round_trip, [this] {
    if (finished_ || answers_->step() != SpanAnswers::Step::Ask) return;
    ask_deferred();  // so that a slow disk here does not hold up the others
    ask(answers_->to_ask(1));
    hedge_later();
  });
}

// A range was admitted for small rows, and any other scan for a full page.
bool ScanOperation::find_room(std::size_t bytes) {
  held_bytes_ += bytes;
  if (!request_.range || held_bytes_ <= kUncountedPageBytes) return true;
  if (!room_) room_ = shared_.pages.try_hold(held_bytes_);
  if (room_) room_->resize(std::max(room_->bytes(), held_bytes_));
  return room_ != nullptr;
}

// The round is dropped, and begins again once there is room for it.
void ScanOperation::wait_for_room() {
  if (page_->has_advanced() || shared_.pages.waiting() > parts_.world.options.max_in_flight() / 2)
    return stop(no_room_for_value());
  trace_.abandon_calls();
  ++round_;
  hedge_timer_.cancel();
  ring_timer_.cancel();
  answers_.reset();
  page_->drop_round();
  shared_.pages.run(room_, held_bytes_, [this] { next_span(); });
}

bool ScanOperation::is_usable(SpanAnswers::Question question, const CopyPart& part) const {
  if (part.is_confirmed) return own_sum_ && !question.holds;
  return page_->is_progress(part) && part.through <= last_token_of(span_.last);
}

void ScanOperation::on_part(SpanAnswers::Question question, std::uint64_t round,
                            Result<CopyPart> part) {
  if (finished_ || round != round_) return;
  const std::size_t owner = question.owner;
  if (request_.scope == ReadScope::AllLive && asks_again(failures_, owner, part))
    return ask_later(question);
  if (part && is_usable(question, *part)) {
    if (!find_room(part->bytes())) return wait_for_room();
    if (part->is_confirmed) shared_.confirmations.add();
    if (!deferred_.empty() && can_be_confirmed(question)) own_sum_ = part->sum();
    answers_->answered(owner, std::move(*part));
  } else {
    const ErrorCode code = part ? ErrorCode::Internal : part.error().code;
    if (code == ErrorCode::TooLarge) return stop(part.error());  // others would say the same
    wrong_ring_ = wrong_ring_ || code == ErrorCode::WrongRing;
    failures_[owner] = code;
    answers_->failed(owner);
  }
  if (!deferred_.empty()) hedge_later();  // The others get their full time too.
  ask_deferred();
  advance();
}

void ScanOperation::merge() {
  hedge_timer_.cancel();
  ++round_;  // who answers now is late
  trace_.abandon_calls();
  page_->begin_round(answers_->take(), span_.plan);
  read_more();
}

void ScanOperation::read_more() {
  const bool is_late = parts_.world.loop.now() >= reply_by_;
  while (const auto index = page_->next_read(is_late)) {
    if (request_.range) shared_.read_rows.add();
    ReadRequest read{request_.keyspace, page_->key(*index), request_.level, request_.deadline};
    read.scope = request_.scope;
    read_(std::move(read), alive_.guard([this, i = *index, round = round_](ReadReply reply) {
      if (!finished_ && round == round_) on_read(i, std::move(reply));
    }));
  }
  if (page_->open_reads() > 0) return;
  if (auto failure = page_->end_round()) return stop(std::move(*failure));
  page_->is_complete() || is_late ? finish(page_->finish()) : next_span();
}

void ScanOperation::on_read(std::size_t i, ReadReply reply) {
  trace_.include(reply.stall);
  if (request_.wants == ScanWants::Values) {
    for (const ReadValue& value : reply.values) {
      if (!find_room(value.value.size())) return wait_for_room();
    }
  }
  page_->on_read(i, std::move(reply));
  read_more();
}

std::string ScanOperation::shortfall(const std::string& when) const {
  const std::size_t answers = answers_ ? answers_->answer_count() : 0;
  const std::string text = std::to_string(answers) + " of " + std::to_string(span_.plan.required) +
                           " required replicas listed their keys" +
                           (when.empty() ? ", and too few are left" : when);
  return text + failed_owners(span_.plan, failures_);
}

void ScanOperation::stop(Error error) {
  if (finished_) return;
  if (page_) {
    if (auto failure = page_->end_round()) error = std::move(*failure);
    if (page_->has_advanced()) return finish(page_->finish());
  }
  if (error.code == ErrorCode::Unreachable) error.code = ErrorCode::Unavailable;
  ScanReply refusal;
  refusal.error = std::move(error);
  finish(std::move(refusal));
}

void ScanOperation::finish(ScanReply page) {
  finished_ = true;
  if (is_waiting(room_)) room_.reset();
  trace_.fill(page);
  page.level = request_.level;
  page.required = span_.plan.required;
  if (request_.range) {
    shared_.rows.add(page.count);
    shared_.skipped_rows.add(page.skipped);
  }
  for (runtime::Timer* timer : {&deadline_timer_, &hedge_timer_, &ring_timer_}) timer->cancel();
  reply_and_end(reply_, std::move(page), alive_, [this] { ended_(); });
}

}  // namespace parley::replication
