#include "replication/serial/round.h"

#include <algorithm>

#include "replication/dc_plan.h"
#include "replication/serial/leader.h"
#include "replication/version/purgeable.h"
#include "replication/write/relay.h"

namespace parley::replication {

void Pending::tell(const std::vector<PendingPtr>& all) {
  for (const PendingPtr& one : all) {
    one->trace.fill(one->reply);
    if (one->done) std::exchange(one->done, nullptr)(std::move(one->reply));
  }
}

Round::Round(Coordination& parts, membership::ViewPtr view, ReplicaPlan plan, LeaderMemory memory,
             std::vector<PendingPtr> requests)
    : parts_(parts),
      view_(std::move(view)),
      plan_(std::move(plan)),
      self_(plan_.self.value_or(0)),
      memory_(std::move(memory)),
      requests_(std::move(requests)),
      deadline_(parts.world.loop.now() + parts.world.options.replica_timeout()),
      votes_(plan_.quorum()),
      here_(parts),
      work_(parts.world.rpc.fence().token()),
      timeout_(parts.world.loop) {
  for (const PendingPtr& one : requests_) {
    if (one->request->kind < SerialRequest::Kind::Write)
      purpose_ = std::min(purpose_, storage::Purpose::Urgent);
    if (one->request->needs_room()) purpose_ = storage::Purpose::Write;
    deadline_ = std::max(deadline_, one->request->write.deadline);
  }
}

void Round::start(std::function<void(End&&)> ended, std::function<void()> is_over) {
  ended_ = std::move(ended);
  is_over_ = std::move(is_over);
  reserved_bytes_ = room_->bytes();
  votes_.asked(self_);
  rewrite();
}

// The room that scripts have reserved for their results would keep all other scripts waiting. So it
// is given back, and what the round really holds counts among the other rounds meanwhile.
void Round::check_clock() {
  if (has_scripts()) {
    check_room_ =
        parts_.leader->room_of(false, plan_.crosses_wan()).try_hold(memory_.learned.value_bytes());
    if (check_room_) room_->resize(0);
  }
  parts_.world.time.ask(need_of_leader(plan_, deadline_), alive_, [this](const Result<Time>& time) {
    time ? after_clock_check() : end(End::Kind::Failed, time.error());
  });
}

// A check lets all its rounds go at once, so each waits again for its room and its turn.
void Round::after_clock_check() {
  timeout_.after((deadline_ - parts_.world.loop.now()) * 7 / 8, [this] {
    turn_.reset();
    end(End::Kind::Failed, check_room_ ? no_room_for_value() : no_time_for_commands());
  });
  if (!check_room_) return rewrite_in_turn();
  parts_.leader->room_of(true, plan_.crosses_wan()).run(turn_, reserved_bytes_, [this] {
    room_->resize(reserved_bytes_);
    check_room_.reset();
    rewrite_in_turn();
  });
}

void Round::rewrite_in_turn() {
  (has_scripts() ? parts_.throttles.scripts : parts_.throttles.commands).run(turn_, 0, [this] {
    timeout_.cancel();
    rewrite();
  });
}

bool Round::has_scripts() const {
  return std::ranges::any_of(
      requests_, [](const PendingPtr& one) { return values::has_script(one->request->commands); });
}

void Round::rewrite() {
  auto if_alive =
      alive_.guard([this](const VersionSet& own, Result<VersionSet>& out) { out = decide(own); });
  parts_.replica.rewrite(
      plan_.key,
      [if_alive](const VersionSet& own) mutable {
        Result<VersionSet> out = Error{ErrorCode::NotReady, {}};
        if_alive(own, out);
        return out;
      },
      purpose_, alive_.guard([this](Bytes&& record) { send(std::move(record)); }),
      alive_.guard([this](const Status& stored) {
        if (stored || !ended_) return count(self_, stored);
        if (stored.error().code == ErrorCode::ClockSkew) return check_clock();
        end(stored.error().code == ErrorCode::SerialKey ? End::Kind::Preempted : End::Kind::Failed,
            stored.error());
      }));
}

RoundSettings Round::settings() const {
  const ReplicationWorld& world = parts_.world;
  const Time time = world.time.now();
  const Duration since_jump =
      parts_.leader->clock_jumps().time_since_jump(time.date(), world.loop.now());
  return {{time, world.rpc.fence().numbers().horizon, since_jump},
          parts_.random.next(),
          plan_.conflict_rule == membership::ConflictRule::LastWriterWins,
          {world.options.max_siblings(), world.options.max_set_bytes()},
          world.options.max_value_bytes(),
          view_->cluster_key,
          parts_.replica.recent_writes()};
}

Result<VersionSet> Round::decide(const VersionSet& own) {
  if (memory_.prepared != Ballot{} && own.serial() != nullptr &&
      own.serial()->promise > memory_.prepared)
    return Error{ErrorCode::SerialKey, "a rival has prepared since"};
  // The record may have come from a slow disk. Who has given up was told that nothing is written.
  std::erase_if(requests_, [now = parts_.world.loop.now()](const PendingPtr& one) {
    return !one->done || now >= one->request->write.deadline;
  });
  std::vector<const SerialRequest*> asked;
  asked.reserve(requests_.size());
  for (const PendingPtr& one : requests_) asked.push_back(one->request.get());
  // The time matters to values with an expiry, which every lock has.
  const auto needs_check = [this](const VersionSet& set) {
    return has_expiry(set) && !std::exchange(needs_clock_check_, true);
  };
  if (needs_check(own)) return unconfirmed_clock();
  const RoundSettings now = settings();
  if (auto refusal = refusal_for_crdt(own, asked, now.time.now())) return std::move(*refusal);
  RoundDecision round = decide_round(own, memory_, asked, now);
  count_cost(round);
  if (needs_check(round.record.proposal.set)) return unconfirmed_clock();
  phase_ = round.phase;
  promise_ = round.record.promise;
  proposal_ = round.record.proposal.id;
  proposed_ = round.replies.size();
  for (std::size_t i = 0; i < proposed_; ++i) {
    Pending& one = *requests_[i];
    one.reply = std::move(round.replies[i]);
    if (one.reply.is_decided) one.was_proposed = one.request->is_retry = true;
    has_changed_ = has_changed_ || one.reply.has_changed;
  }
  memory_ = {.confirmed = round.record.plain};
  VersionSet record(std::move(round.record));
  if (phase_ != Phase::Propose) memory_.learned = record;
  return record;
}

void Round::count_cost(const RoundDecision& round) {
  std::size_t bytes =
      kCopies * (round.record.proposal.set.value_bytes() + round.record.plain.value_bytes());
  bool has_script = false;
  for (std::size_t i = 0; i < round.replies.size(); ++i) {
    bytes += values::memory_of(round.replies[i].replies) + round.replies[i].set.value_bytes();
    has_script = has_script || values::has_script(requests_[i]->request->commands);
  }
  room_->resize(bytes);
  (has_script ? parts_.throttles.scripts : parts_.throttles.commands).spend(round.work);
}

void Round::send(Bytes record) {
  record_ = std::move(record);
  digest_ = storage::record_digest(plan_.key.key, record_);
  OutgoingCopy copy(plan_, record_, storage::Durability::Fsync);
  copy.set_urgent(purpose_ != storage::Purpose::Write);
  traced_.reserve(requests_.size() * plan_.owners.size());
  for (std::size_t i = 0; i < plan_.owners.size(); ++i) {
    const PlannedOwner& owner = plan_.owners[i];
    if (plan_.dcs && !(phase_ == Phase::Propose ? owner.counts : plan_.quorum().needs(i, 0)))
      continue;
    if (!owner.up) {
      keep_hint(i);
      continue;
    }
    for (const PendingPtr& one : requests_) {
      traced_.push_back({one, i, one->trace.sent(owner.node, owner.peer.address, to_text(phase_))});
    }
    if (owner.self) continue;
    votes_.asked(i);
    parts_.peers.store_serial(
        owner, copy, deadline_,
        alive_.guard([this, i](const Result<std::uint64_t>& digest) { on_stored(i, digest); }));
  }
  if (!has_changed_ && uncounted() == 0) Bytes().swap(record_);  // nothing will need it
  here_.holds(record_.size());
}

// An owner that holds just what it was sent has voted. Any other is asked what it holds.
void Round::on_stored(std::size_t owner, const Result<std::uint64_t>& digest) {
  if (!digest) return count(owner, digest.error());
  if (*digest == digest_) return count(owner, Done{});
  parts_.peers.read_copy(
      plan_.owners[owner], plan_, 0, deadline_,
      alive_.guard([this, owner](const Result<ReadAnswer>& answer) { on_differs(owner, answer); }));
}

void Round::on_differs(std::size_t owner, const Result<ReadAnswer>& answer) {
  const auto held = answer ? VersionSet::decode(answer->bytes) : Result<VersionSet>(answer.error());
  if (!held) return count(owner, held.error());
  memory_.learned.merge(*held);
  const Vote vote = vote_of(*held, promise_, proposal_);
  if (vote == Vote::Preempted && ended_) return end(End::Kind::Preempted);
  count(owner, vote == Vote::Forgotten ? Status(Error{ErrorCode::Damaged, {}}) : Status(Done{}));
}

void Round::count(std::size_t owner, const Status& vote) {
  for (const TracedCall& call : traced_) {
    if (call.owner != owner) continue;
    if (const PendingPtr request = call.request.lock()) request->trace.answered(call.row, vote);
  }
  if (vote) {
    votes_.acked(owner);
    voters_ |= Quorum::bit(owner);
  } else {
    votes_.no_answer(owner);
    failures_[owner] = vote.error().code;
    keep_hint(owner);
  }
  evaluate();
}

void Round::keep_hint(std::size_t owner) {
  if (!has_changed_ || owner == self_ || !plan_.owners[owner].counts || !votes_.needs_hint(owner))
    return;
  votes_.hint_begun(owner);
  parts_.hints.add(plan_.owners[owner].node, plan_.key, record_, false,
                   alive_.guard([this, owner](const Status& kept) {
                     if (kept) {
                       votes_.hint_kept(owner);
                     } else {
                       votes_.hint_lost(owner);
                       parts_.hint_dropped(plan_.owners[owner].node, plan_.key);
                     }
                     evaluate();
                   }));
}

Quorum::Mask Round::uncounted() const {
  return Quorum::where(plan_.owners, [](const PlannedOwner& owner) { return !owner.counts; });
}

// So that the next round carries it, and the owners agree again.
void Round::store_learned() {
  if (memory_.learned.empty()) return;
  const Bytes learned = std::exchange(memory_.learned, {}).encode();
  OutgoingCopy copy(plan_, learned, storage::Durability::Fsync);
  parts_.peers.store_copy(plan_.owners[self_], copy, deadline_, [](const Status&) {});
}

Error Round::shortfall() const {
  Error error{ErrorCode::Unavailable, "too few replicas of the serial key answered" +
                                          lacking_dcs(*view_, plan_, voters_) +
                                          failed_owners(plan_, failures_)};
  for (const ErrorCode telling : {ErrorCode::DiskFull, ErrorCode::WrongRing}) {
    if (std::ranges::any_of(failures_,
                            [telling](const auto& one) { return one.second == telling; }))
      error.code = telling;
  }
  return error;
}

void Round::end(End::Kind kind, Error error) {
  check_room_.reset();
  const bool is_chosen = kind == End::Kind::Won && phase_ == Phase::Propose;
  const auto unanswered =
      requests_.begin() + static_cast<std::ptrdiff_t>(is_chosen ? proposed_ : 0);
  End out{kind, phase_, {}, {unanswered, requests_.end()}, std::move(error)};
  requests_.erase(unanswered, requests_.end());
  for (const PendingPtr& one : out.requests) one->trace.abandon_calls();
  if (is_chosen) {
    out.memory.chosen = fingerprint(proposal_);
    if (wan_room_) {
      wan_room_->resize(room_->bytes());
      room_ = std::move(wan_room_);
    }
    if (const Quorum::Mask owners = uncounted(); owners != 0)
      parts_.relay->send(plan_, owners,
                         {record_, 0, purpose_ != storage::Purpose::Write, has_changed_});
    timeout_.after(parts_.world.options.replica_timeout(), [this] {
      is_past_timeout_ = true;
      for (std::size_t i = 0; i < plan_.owners.size(); ++i) keep_hint(i);
      evaluate();
    });
  } else {
    out.memory = {0, kind == End::Kind::Won ? promise_ : Ballot{}, std::move(memory_.confirmed),
                  std::move(memory_.learned)};
    alive_.reset();
    std::exchange(is_over_, nullptr)();
  }
  std::exchange(ended_, nullptr)(std::move(out));
}

void Round::evaluate() {
  if (ended_) {
    const Verdict verdict = votes_.verdict();
    if (verdict == Verdict::Unreachable) return end(End::Kind::Failed, shortfall());
    const bool has_own_vote = (voters_ & Quorum::bit(self_)) != 0;
    if (verdict == Verdict::Pending || !has_own_vote) return;
    end(End::Kind::Won);
  }
  if (!is_over_) return;
  store_learned();
  if (votes_.hints_settled()) answer_ready();
}

void Round::answer_ready() {
  std::vector<PendingPtr> ready;
  ready.reserve(requests_.size());
  for (PendingPtr& one : std::exchange(requests_, {})) {
    const Quorum level = one->level.value_or(plan_.quorum());
    SerialReply& reply = one->reply;
    if (reply.outcome == Outcome::Ok && !level.is_met(voters_)) {
      if (!votes_.settled()) {
        requests_.push_back(std::move(one));
        continue;
      }
      reply.outcome = Outcome::Unknown;
      reply.error =
          Error{ErrorCode::Unknown, "a majority has applied it, but the level needs more" +
                                        failed_owners(plan_, failures_)};
    }
    reply.required = std::max(plan_.required, level.max_required());
    reply.replicas = blank_receipt(plan_, ReplicaState::Pending);
    for (std::size_t i = 0; i < plan_.owners.size(); ++i) {
      if (plan_.owners[i].counts) reply.replicas[i].state = votes_.state(i);
      if (reply.replicas[i].state != ReplicaState::Hinted) continue;
      reply.replicas[i].hint_holder = plan_.self_address;
      reply.hint_holders = {plan_.self_address};
    }
    ready.push_back(std::move(one));
  }
  if (requests_.empty() && (votes_.settled() || is_past_timeout_))
    std::exchange(is_over_, nullptr)();
  if (requests_.empty()) room_.reset();
  Pending::tell(ready);
}

}  // namespace parley::replication
