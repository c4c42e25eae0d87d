#include "replication/read/read_coordinator.h"

#include <algorithm>
#include <utility>

#include "replication/dc_levels.h"
#include "replication/dc_plan.h"
#include "replication/read/all_live.h"
#include "replication/read/read_reply.h"
#include "replication/read/reread.h"
#include "replication/version/expiry.h"
#include "replication/version/purgeable.h"
#include "replication/version/serial_record.h"

namespace parley::replication {

ReadOperation::ReadOperation(Coordination& parts, ReadRequest&& request, bool is_late,
                             std::function<void(ReadReply&&)> reply, std::function<void()> ended)
    : parts_(parts),
      request_(std::move(request)),
      is_late_(is_late),
      reply_(std::move(reply)),
      ended_(std::move(ended)),
      trace_(parts.world.loop, request_.trace),
      deadline_timer_(parts.world.loop),
      hedge_timer_(parts.world.loop),
      patience_timer_(parts.world.loop),
      ring_timer_(parts.world.loop) {}

void ReadOperation::take_over(OpenQuestion& question) {
  question_ = &question;
  trace_.include(question.stall);
}

void ReadOperation::start() {
  if (auto error = key_trouble(parts_.world.options, request_.key)) return refuse(*error);
  if (request_.local_read != LocalRead::No && needs_local_read()) return read_local();
  begin();
}

bool ReadOperation::needs_local_read() const {
  const auto view = parts_.world.view();
  const auto* keyspace = view != nullptr ? view->keyspace(request_.keyspace) : nullptr;
  return keyspace != nullptr && nearest_majority(*view, *keyspace) != Level{} &&
         needs_other_dc(*view, *keyspace, Level{});
}

void ReadOperation::read_local() {
  ReadRequest read{
      request_.keyspace, request_.key, {Level::Kind::LocalQuorum, 0}, request_.deadline};
  if (request_.local_read == LocalRead::IfAvailable)
    read.deadline -= (read.deadline - parts_.world.loop.now()) * 3 / 4;
  const auto done = [this](ReadReply&& reply) {
    parts_.world.loop.post(
        alive_.guard([this, error = std::move(reply.error)] { end_local_read(error); }));
  };
  local_ = std::make_unique<Local>();
  local_->read = std::make_unique<ReadOperation>(parts_, std::move(read), false, done, [] {});
  // Its room is kept while the homes are asked.
  Throttles& all = parts_.throttles;
  local_->read->count_in(throttle_ == &all.reads ? all.wan_reads : *throttle_);
  local_->read->start();
}

void ReadOperation::end_local_read(const std::optional<Error>& error) {
  if (!error) {
    // A proposal that this centre holds may never be chosen.
    local_->set = SerialRecord::of(local_->read->merged()).plain;
    room_ = local_->read->room();
  }
  local_->read.reset();
  local_->has_failed = error.has_value();
  if (error && request_.local_read == LocalRead::Required) return refuse(*error);
  begin();
}

void ReadOperation::begin() {
  deadline_timer_.at(request_.deadline, [this] { on_deadline(); });
  plan_and_ask();
  if (is_late_) hedge();
  question_ = nullptr;
}

void ReadOperation::plan_and_ask() {
  view_ = parts_.world.view();
  if (view_ == nullptr) return refuse(not_ready());
  auto plan = plan_read(*view_, request_.keyspace, request_.key, request_.level);
  if (!plan) return refuse(plan.error());
  if (request_.at_least) {
    if (const Status opened = open_session(); !opened) return refuse(opened.error());
  }
  plan_ = std::move(*plan);
  parts_.replica.expect(plan_.key.token);
  ++round_;
  wrong_ring_ = false;
  repairing_.clear();  // places in the old plan
  failures_.clear();
  if (plan_.refusal) return refuse(*plan_.refusal);
  if (plan_.crosses_wan() &&
      (throttle_ == &parts_.throttles.reads || throttle_ == &parts_.throttles.script_reads))
    throttle_ = &parts_.throttles.wan_reads;
  planned_at_ = asked_at_ = parts_.world.loop.now();
  merge_.emplace(request_.key, plan_.owners.size(),
                 full_owners_.reordered(parts_.slow_owners.reading_order(plan_, asked_at_)),
                 plan_.quorum(), plan_.majority);
  if (local_) merge_->begin_with(local_->set);
  // An early hedge would bring back what the full owners cannot store.
  const Duration pause = full_owners_.come_first() ? parts_.world.options.replica_timeout()
                                                   : parts_.world.options.read_hedge();
  hedge_timer_.at(asked_at_ + pause, [this] { hedge(); });
  parts_.replica.expect(plan_.key.token);  // each call prefetches more
  // Once for all rounds: rings that stay different must not keep the hints from answering.
  if (plan_.level.kind == Level::Kind::Any && round_ == 1) {
    patience_timer_.after(parts_.world.options.replica_timeout(), [this] { search_hints(); });
  }
  scope_ == ReadScope::AllLive&& plan_.up_count() > 0 ? ask_all_live() : advance();
}

// True: the read begins again, and asks all live owners.
bool ReadOperation::widens() {
  if (scope_ != ReadScope::AllLiveIfAbsent) return false;
  const WallTime now = time_to_read(parts_.world, merge_->merged(), parts_.world.loop.now());
  const auto is_value = [now](const Sibling& one) { return is_live(one, now); };
  if (std::ranges::any_of(merge_->merged().siblings(), is_value)) return false;
  scope_ = ReadScope::AllLive;
  plan_and_ask();
  return true;
}

void ReadOperation::advance() {
  if (finished_ || (session_ && catches_up())) return;
  const ReadMerge::Step step = merge_->step();
  if (merge_->merged().serial() != nullptr && needs_leader(step)) {
    // All owners have agreed that it is gone. A round would keep it from being erased.
    const bool is_purged =
        purge_time(merge_->merged()) <= parts_.world.rpc.fence().numbers().horizon;
    return is_purged ? answer({}, false) : ask_leader();
  }
  if (step == ReadMerge::Step::Answer && (widens() || rereads())) return;
  switch (step) {
    case ReadMerge::Step::Ask: return ask(merge_->to_ask());
    case ReadMerge::Step::Repair: return repair(merge_->to_repair());
    case ReadMerge::Step::Answer: return answer(merge_->merged(), false);
    case ReadMerge::Step::Unavailable: return on_unavailable();
  }
}

// The own copy first, if it can be had at once: the others then need not send the same again. If it
// cannot, its digest may be known. Only the first questions name that digest: later ones must bring
// a set, so that the read can end while the own disk hangs. A read of all live owners has no later
// questions, so it does not guess.
void ReadOperation::ask(const std::vector<std::size_t>& owners) {
  const bool asks_own = std::ranges::find(owners, plan_.self) != owners.end();
  const OwnCopy own = asks_own ? read_at_once() : OwnCopy::NotHere;
  if (own == OwnCopy::BeginsAgain) return;
  const bool has_own = own == OwnCopy::Counted;
  std::uint64_t held = merge_->digest();
  if (asks_own && !has_own && owners.size() > 1 && merge_->asked() == owners.size() &&
      scope_ != ReadScope::AllLive) {
    held = parts_.peers.likely_digest(plan_);
    merge_->guess(held);
  }
  for (const std::size_t owner : owners) {
    if (!has_own || owner != plan_.self) ask_one(owner, held);
  }
  if (has_own) advance();
}

ReadOperation::OwnCopy ReadOperation::read_at_once() {
  auto answer = parts_.peers.known_copy(plan_, room_ ? SIZE_MAX : runtime::Throttle::kSmallBytes);
  if (!answer) {
    const auto bytes = room_ ? std::nullopt : parts_.replica.known_bytes(plan_.key);
    if (!bytes) return OwnCopy::NotHere;
    wait_for_room(2 * *bytes);
    return OwnCopy::BeginsAgain;
  }
  if (!find_room(*answer)) return OwnCopy::BeginsAgain;
  if (trace_.on()) {
    trace_.answered(trace_.sent(plan_.self_node, plan_.owners[*plan_.self].peer.address, "read"),
                    *answer);
  }
  count(*plan_.self, std::move(*answer));
  return OwnCopy::Counted;
}

// False: the read begins again, and may have ended already.
bool ReadOperation::find_room(const Result<ReadAnswer>& answer) {
  const std::size_t size = answer ? answer->size() : 0;
  if (size <= Throttles::kUncountedBytes || merge_->step() != ReadMerge::Step::Ask) return true;
  // The values are in the set and in the reply, and perhaps in a peer's bytes or a proposal.
  return find_room_for(size * (answer->set && answer->set->serial() == nullptr ? 2 : 3));
}

bool ReadOperation::find_room_for(std::size_t bytes) {
  if (search_ != nullptr) bytes += 2 * search_->merged().value_bytes();
  if (room_) {
    room_->resize(std::max(room_->bytes(), bytes));
    return true;
  }
  room_ = throttle_->try_hold(bytes);
  if (room_) return true;
  wait_for_room(bytes);
  return false;
}

void ReadOperation::wait_for_room(std::size_t bytes) {
  ++round_;  // who answers now is late
  const bool has_searched = std::exchange(search_, nullptr) != nullptr;
  patience_timer_.cancel();
  if (throttle_->waiting() > parts_.world.options.max_in_flight() / 2)
    return refuse(no_room_for_value());
  // With less time left it would load its value in vain, and then blame the replicas.
  const Duration left = request_.deadline - parts_.world.loop.now();
  ring_timer_.after(left * 7 / 8, [this] { refuse(no_room_for_value()); });
  throttle_->run(room_, bytes, [this, has_searched] {
    ring_timer_.cancel();
    if (request_.is_unwanted != nullptr && *request_.is_unwanted)
      return refuse(no_room_for_value());
    if (plan_.level.kind == Level::Kind::Any) {
      patience_timer_.after(has_searched ? Duration{0} : parts_.world.options.replica_timeout(),
                            [this] { search_hints(); });
    }
    plan_and_ask();
  });
}

void ReadOperation::ask_one(std::size_t owner, std::uint64_t held) {
  const PlannedOwner& to = plan_.owners[owner];
  const std::size_t row = trace_.sent(to.node, to.peer.address, "read");
  auto then = alive_.guard([this, owner, row, round = round_](Result<ReadAnswer>&& answer) {
    trace_.answered(row, answer);
    on_read(owner, round, std::move(answer));
  });
  if (is_asked(to, held)) return await_question(owner, std::move(then));
  if (scope_ != ReadScope::AllLive)
    return parts_.peers.read_copy(to, plan_, held, request_.deadline, std::move(then));
  parts_.peers.read_copy(to, plan_, held, question_deadline(parts_.world, request_.deadline),
                         parts_.noting_silence<ReadAnswer>(to, std::move(then)));
}

bool ReadOperation::is_asked(const PlannedOwner& owner, std::uint64_t held) const {
  return question_ != nullptr && question_->owner == owner.node && question_->digest == held &&
         question_->ring_digest == plan_.ring_digest;
}

void ReadOperation::await_question(std::size_t owner,
                                   std::function<void(Result<ReadAnswer>)> then) {
  const std::uint64_t held = question_->digest;
  question_->on_answer = alive_.guard(
      [this, owner, held, round = round_, then = std::move(then)](const Result<bool>& is_same) {
        if (!is_same) return then(is_same.error());
        if (*is_same) return then(ReadAnswer::held(held));
        if (finished_ || round != round_) return;
        parts_.peers.read_copy(plan_.owners[owner], plan_, held, request_.deadline, then);
      });
}

void ReadOperation::hedge() {
  if (finished_ || is_waiting(room_) || merge_->step() != ReadMerge::Step::Ask) return;
  const Instant now = parts_.world.loop.now();
  const Duration pause = parts_.world.options.read_hedge();
  hedge_timer_.at(now + pause, [this] { hedge(); });
  const auto next = merge_->next();
  if (!next) return;
  const Instant since = is_late_ ? asked_at_ - pause : asked_at_;
  const SlowOwners::LateRead late{merge_->awaited(), *next, now - since, request_.deadline - since,
                                  parts_.peers.open_calls()};
  const auto is_overdue = [&](std::size_t owner) {
    return late.waited >= pause + parts_.slow_owners.round_trip(plan_.owners[owner]);
  };
  const bool may_be_far = plan_.crosses_wan() || (session_ && session_->has_missed);
  if (may_be_far && std::ranges::none_of(late.awaited, is_overdue)) return;
  if (!parts_.slow_owners.hedge_waits(plan_, late, now)) ask(merge_->to_ask(1));
}

void ReadOperation::on_read(std::size_t owner, std::uint64_t round, Result<ReadAnswer>&& answer) {
  if (finished_ || round != round_ || !find_room(answer)) return;
  if (scope_ == ReadScope::AllLive && asks_again(failures_, owner, answer)) return ask_later(owner);
  count(owner, std::move(answer));
  advance();
}

void ReadOperation::count(std::size_t owner, Result<ReadAnswer>&& answer) {
  const Status read = answer ? merge_->answered(owner, std::move(*answer)) : Status(answer.error());
  if (read) return;
  note_failure(owner, read.error().code);
  merge_->failed(owner);
}

void ReadOperation::repair(const std::vector<std::size_t>& owners) {
  if (owners.empty()) return;
  OutgoingCopy copy(plan_, merge_->merged_bytes(), storage::Durability::Fsync);
  copy.set_urgent(full_owners_.uses_reserve());
  for (const std::size_t owner : owners) {
    repairing_.push_back(owner);
    const PlannedOwner& to = plan_.owners[owner];
    const std::size_t row = trace_.sent(to.node, to.peer.address, "repair");
    parts_.peers.store_copy(to, copy, request_.deadline,
                            alive_.guard([this, owner, row, round = round_](const Status& stored) {
                              trace_.answered(row, stored);
                              if (finished_ || round != round_) return;
                              const bool met_promise =
                                  !stored && stored.error().code == ErrorCode::SerialKey;
                              if (met_promise && plan_.implies_quorum()) return ask_leader();
                              std::erase(repairing_, owner);
                              if (stored || met_promise) {
                                merge_->repaired(owner);
                                failures_.erase(owner);
                                parts_.metrics.read_repairs.with({"blocking"}).add();
                              } else {
                                note_failure(owner, stored.error().code);
                                merge_->repair_failed(owner);
                              }
                              advance();
                            }));
  }
  patience_timer_.after(parts_.world.options.replica_timeout(), [this] { pass_over_repairs(); });
}

// A replica that answered and then fell silent: another one is brought up to date too, and whoever
// is first counts. The other one may be worse, up and out of reach: to take the late for failed
// would have the read refused while all that it needs is stored and on its way.
void ReadOperation::pass_over_repairs() {
  for (const std::size_t owner : std::exchange(repairing_, {})) {
    merge_->repair_late(owner);
    note_failure(owner, ErrorCode::NoAnswer);
  }
  advance();
}

void ReadOperation::on_unavailable() {
  if (wrong_ring_) {
    if (!ring_timer_.pending()) ring_timer_.after(kWrongRingPause, [this] { plan_and_ask(); });
    return;
  }
  if (plan_.level.kind == Level::Kind::Any) return search_hints();
  if (full_owners_.retries(failures_, plan_.required)) {
    ++round_;  // who answers now is late
    patience_timer_.cancel();
    return ring_timer_.after(Duration{0}, [this] { plan_and_ask(); });
  }
  refuse({ErrorCode::Unavailable, shortfall("")});
}

void ReadOperation::note_failure(std::size_t owner, ErrorCode code) {
  wrong_ring_ = wrong_ring_ || code == ErrorCode::WrongRing;
  failures_[owner] = code;
}

// Which of the two is missing: answers, or replicas that hold what was read.
std::string ReadOperation::shortfall(const std::string& when) const {
  const std::size_t answers = merge_->answer_count() + merge_->claims();
  std::string text = std::to_string(answers) + " of " + std::to_string(plan_.required) +
                     " required replicas answered";
  const std::string dcs = lacking_dcs(*view_, plan_, merge_->answerers());
  if (answers < plan_.required || !dcs.empty()) {
    text += (when.empty() ? ", and too few are left" : when) + dcs;
  } else if (plan_.hand_over) {
    text += ", but a hand-over needs so many to agree among earlier and later owners" + when;
  } else {
    text += ", but they differ, and only " + std::to_string(merge_->holders()) +
            " could be made to hold all that was read" + when;
  }
  return text + failed_owners(plan_, failures_);
}

void ReadOperation::on_deadline() {
  if (finished_) return;
  if (session_) session_->stage = Session::Stage::Over;
  if (plan_.level.kind == Level::Kind::Any && search_ != nullptr && !search_->merged().empty())
    return answer_from_hints();
  if (is_waiting(room_)) return refuse(no_room_for_value());
  refuse({ErrorCode::Unavailable, shortfall(" before the deadline")});
}

void ReadOperation::answer(const VersionSet& set, bool from_hint) {
  if (first_expiry(set) != kNoExpiry) {
    const Time time = parts_.world.time.at(planned_at_);
    if (!from_hint && time.trust() < trust_to_read(plan_)) return wait_for_clocks();
    time_ = time.now();
  }
  auto told = read_reply(*view_, request_, set, time_, parts_.world.rpc.fence().numbers().horizon);
  if (!told) return refuse(told.error());
  ReadReply& reply = *told;
  if (session_) {
    if (const Status fresh = judge_for_session(set, reply); !fresh) return refuse(fresh.error());
  }
  if (reply.values.size() > 1) parts_.metrics.sibling_reads.add();
  reply.from_hint = from_hint;
  reply.fence = fence_of(set);
  std::vector<NodeId> stale;
  if (!from_hint) {
    for (const std::size_t owner : merge_->stale()) stale.push_back(plan_.owners[owner].node);
  }
  if (!stale.empty()) {
    parts_.metrics.read_repairs.with({"background"}).add(stale.size());
    if (parts_.observer != nullptr) {
      parts_.observer->replicas_stale(plan_.key, merge_->merged_bytes(), stale);
    }
  }
  finish(std::move(reply));
}

// True: the read begins again, which it does only once.
bool ReadOperation::rereads() {
  const VersionSet& set = merge_->merged();
  const auto time_at = [&](Instant when) { return time_to_read(parts_.world, set, when); };
  const bool may_miss_extension =
      request_.is_before_write &&
      has_expired_since(set, time_at(planned_at_), time_at(parts_.world.loop.now()));
  if (has_reread_ || !(may_miss_extension || has_repaired_retry(*merge_))) return false;
  has_reread_ = true;
  patience_timer_.cancel();
  plan_and_ask();
  return true;
}

// Only a chosen proposal may be shown at `quorum`, and only the leader lets a value expire. At
// the level serial it also rules out proposals that no majority has accepted.
bool ReadOperation::needs_leader(ReadMerge::Step step) const {
  if (!plan_.implies_quorum()) return false;
  if (step != ReadMerge::Step::Answer) return step == ReadMerge::Step::Repair;
  const VersionSet& set = merge_->merged();
  return request_.level.kind == Level::Kind::Serial || !set.serial()->is_settled() ||
         has_passed(first_expiry(set), time_to_read(parts_.world, set, parts_.world.loop.now()));
}

void ReadOperation::ask_leader() {
  ++round_;  // who answers now is late
  for (runtime::Timer* timer : {&deadline_timer_, &hedge_timer_, &patience_timer_, &ring_timer_})
    timer->cancel();
  SerialRequest serial{SerialRequest::Kind::Read, {}, SerialRecord::of(merge_->merged()).plain};
  serial.write = {request_.keyspace, request_.key,  {}, request_.level, {}, {}, {},
                  request_.deadline, request_.trace};
  auto then = [this, row = trace_.sent(plan_.self_node, plan_.self_address, "serial")](
                  SerialReply&& reply) {
    by_leader_->set = std::move(reply.set);
    time_ = reply.now;
    auto told = reply.error ? Result<ReadReply>(*reply.error)
                            : read_reply(*view_, request_, by_leader_->set, time_,
                                         parts_.world.rpc.fence().numbers().horizon);
    if (told) told->fence = fence_of(merge_->merged());  // the leader tells only of values
    trace_.answered(row, told);
    trace_.include(row, reply.trace, reply.stall);
    told ? finish(std::move(*told)) : refuse(told.error());
  };
  by_leader_ = std::make_unique<ByLeader>();
  by_leader_->call.emplace(parts_, std::move(serial), PassOn::Yes, then).start();
}

void ReadOperation::wait_for_clocks() {
  const auto then = [this, round = round_](const Result<Time>& time) {
    if (finished_ || round != round_) return;
    time && time->is_confirmed() ? advance()
                                 : refuse(parts_.world.time.explain(unconfirmed_clock()));
  };
  parts_.world.time.ask({request_.deadline, trust_to_read(plan_)}, alive_, then);
}

void ReadOperation::refuse(Error error) {
  ReadReply reply;
  if (error.code == ErrorCode::Unreachable) error.code = ErrorCode::Unavailable;
  reply.error = std::move(error);
  finish(std::move(reply));
}

void ReadOperation::finish(ReadReply&& reply) {
  if (finished_) return;
  finished_ = true;
  if (is_waiting(room_)) room_.reset();
  reply.level = request_.level;
  reply.required = plan_.required;
  if (merge_) {
    reply.is_serial = by_leader_ || merge_->merged().serial() != nullptr;
    reply.asked = merge_->asked();
    reply.answered = merge_->answer_count() + merge_->claims();
    reply.agreed = merge_->agreed();
    reply.repaired = merge_->repaired_count();
    parts_.metrics.discarded.add(merge_->discarded());
  }
  for (runtime::Timer* timer : {&deadline_timer_, &hedge_timer_, &patience_timer_, &ring_timer_}) {
    timer->cancel();
  }
  if (request_.at_least) count_session(reply);
  trace_.fill(reply);
  reply_and_end(reply_, std::move(reply), alive_, [this] { ended_(); });
}

}  // namespace parley::replication
