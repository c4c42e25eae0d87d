#include "replication/write/owner_write.h"

#include <algorithm>

#include "base/prefetch.h"
#include "membership/placement.h"
#include "replication/dc_plan.h"
#include "replication/version/confirmed_digest.h"
#include "replication/version/context_token.h"
#include "replication/version/retry_log.h"
#include "replication/version/write_context.h"
#include "replication/write/relay.h"
#include "replication/write/stamp_age.h"

namespace parley::replication {
namespace {

bool is_relayed(const PlannedOwner& owner) { return owner.is_remote && !owner.counts; }

}  // namespace

OwnerWrite::OwnerWrite(Coordination& parts, AdmittedWrite& write, ReplicaPlan& plan,
                       const Lifetime& alive, Events events)
    : parts_(parts),
      write_(write),
      plan_(plan),
      alive_(alive),
      events_(std::move(events)),
      here_(parts_),
      quorum_(plan_.owners.size(), plan_.quorum(), plan_.level.kind == Level::Kind::Any),
      deadline_timer_(parts.world.loop),
      patience_timer_(parts.world.loop),
      ring_timer_(parts.world.loop) {}

void OwnerWrite::start() {
  PARLEY_CHECK(plan_.self.has_value());
  deadline_timer_.at(write_.request.deadline, [this] { on_deadline(); });
  quorum_.asked(*plan_.self);
  parts_.replica.expect(plan_.key.token);
  if (auto trouble = stamp_trouble(parts_.world, plan_, write_.request))
    return on_stored(std::move(*trouble));
  const std::size_t row = write_.trace.sent(plan_.self_node, plan_.self_address, "mint");
  auto then = alive_.guard([this, row](const Status& stored) {
    write_.trace.answered(row, stored);
    if (!is_confirming_) on_stored(stored);
  });
  const bool on_disk = write_.request.durability == storage::Durability::Fsync;
  parts_.replica.mint(
      mint_request(parts_.world, plan_, write_, write_.request.durability),
      alive_.guard([this](Minted&& minted) { on_minted(std::move(minted)); }),
      // The disk is timed also if it is so slow that this write has ended without it.
      [&parts = parts_, asked = parts_.world.loop.now(), on_disk,
       then = std::move(then)](const Status& stored) mutable {
        const Instant now = parts.world.loop.now();
        const auto elapsed = on_disk ? std::optional<Duration>(now - asked) : std::nullopt;
        if (stored) parts.latencies.served(LatencyBook::Own::Mint, elapsed, now);
        if (stored && on_disk) parts.slow_owners.wrote(SlowOwners::kHere, now - asked, now);
        then(stored);
      });
}

void OwnerWrite::start_with(Bytes set) {
  deadline_timer_.at(write_.request.deadline, [this] { on_deadline(); });
  minted_.emplace().set = std::move(set);
  store_everywhere();
}

void OwnerWrite::confirm() {
  is_confirming_ = true;
  VersionSet set = std::move(*VersionSet::decode(minted_->set));
  // Another attempt may have come meanwhile, and have been read.
  if (const auto own = parts_.replica.known(plan_.key, SIZE_MAX);
      own && *own && !(*own)->set.serial())
    set.merge((*own)->set);
  if (needs_confirmation(plan_, write_.request)) {
    confirm_attempt(set, write_id(write_.request.op, write_.request.value),
                    earliest_date(parts_.world, write_), parts_.world.cluster_time().now);
    context_ = context_after_write(write_.seen, minted_->dot, set);
  }
  minted_->set = set.encode();
  minted_->onto = 0;
  stored_.reset();
  wrong_ring_.clear();
  ++round_;
  quorum_ = WriteQuorum(plan_.owners.size(), plan_.quorum(), false);
  store_everywhere();
}

void OwnerWrite::store_everywhere() {
  here_.holds(minted_->set.size());
  if (!plan_.self) {
    stored_ = Error{ErrorCode::Unavailable, "no owner has stored it"};
    return fan_out();
  }
  const std::size_t row = write_.trace.sent(plan_.self_node, plan_.self_address, "write");
  parts_.replica.merge(
      plan_.key, minted_->set, write_.request.durability,
      alive_.guard([this, row, is_second = is_confirming_](const Result<storage::Updated>& merged) {
        write_.trace.answered(row, merged);
        met_promise_ = met_promise_ || (merged && merged->met_promise);
        if (is_second == is_confirming_)
          on_stored(merged ? Status(Done{}) : Status(merged.error()));
      }),
      [this_ring = plan_.ring_digest, &world = parts_.world] {
        const auto view = world.view();
        return view != nullptr && placement_tag(*view) == this_ring;
      });
  fan_out();
}

void OwnerWrite::on_minted(Minted&& minted) {
  minted_ = std::move(minted);
  here_.holds(minted_->set.size());
  context_ = context_after_write(write_.seen, minted_->dot, minted_->versions);
  minted_->versions = {};  // the values are in `set` too
  fan_out();
}

void OwnerWrite::on_stored(const Status& stored) {
  stored_ = stored;
  if (!minted_) return decline();
  count_own();
  evaluate();
}

void OwnerWrite::decline() {
  over_ = true;
  for (runtime::Timer* timer : {&deadline_timer_, &patience_timer_, &ring_timer_}) timer->cancel();
  if (replied_) return events_.ended();
  replied_ = true;
  events_.declined(stored_->error());
}

void OwnerWrite::fan_out() {
  OutgoingCopy copy(plan_, minted_->set, write_.request.durability, minted_->onto);
  copy.set_urgent(write_.request.is_delete());
  for (std::size_t i = 0; i < plan_.owners.size(); ++i) {
    const PlannedOwner& owner = plan_.owners[i];
    if (is_relayed(owner)) continue;
    if (owner.self) {
      quorum_.asked(i);
      count_own();
    } else if (owner.up) {
      quorum_.asked(i);
      send(i, copy);
    } else {
      keep_hint(i);
    }
  }
  if (replied_) relay();
  past_patience_ = false;
  patience_timer_.after(parts_.world.options.replica_patience(), [this] { on_patience(); });
  if (past_deadline_) keep_missing_hints();
  evaluate();
}

void OwnerWrite::relay() {
  const Quorum::Mask owners = Quorum::where(plan_.owners, is_relayed);
  if (owners != 0 && minted_)
    parts_.relay->send(plan_, owners, {minted_->set, minted_->onto, write_.request.is_delete()});
}

void OwnerWrite::send(std::size_t owner, OutgoingCopy& copy) {
  // After the deadline nobody waits, but the copies still have to get where they belong.
  const Instant least = parts_.world.loop.now() + parts_.world.options.replica_patience();
  const PlannedOwner& to = plan_.owners[owner];
  parts_.peers.send_copy(to, copy, std::max(write_.request.deadline, least),
                         alive_.guard([this, owner, round = round_,
                                       row = write_.trace.sent(to.node, to.peer.address, "write")](
                                          const Result<StoreCopyReply>& reply) {
                           prefetch(this, sizeof *this);
                           const Status ack = ack_of(reply);
                           write_.trace.answered(row, ack);
                           if (ack && round == round_ && lacks_retries(*reply))
                             return fetch_retries(owner);
                           on_ack(owner, round, ack);
                         }));
}

bool OwnerWrite::lacks_retries(const StoreCopyReply& reply) const {
  return reply.confirmed != 0 && plan_.required > 1 && !replied_ && !is_confirming_ &&
         reply.confirmed != confirmed_digest(*VersionSet::decode(minted_->set));
}

// The owner's ack counts once its log is in the set.
void OwnerWrite::fetch_retries(std::size_t owner) {
  auto then = [this, owner, round = round_](const Result<ReadAnswer>& copy) {
    if (round != round_ || replied_) return on_ack(owner, round, Done{});
    const Result<VersionSet> theirs = !copy       ? Result<VersionSet>(copy.error())
                                      : copy->set ? Result<VersionSet>(*copy->set)
                                                  : VersionSet::decode(copy->bytes);
    if (!theirs) return on_ack(owner, round, Error{ErrorCode::Unknown, theirs.error().message});
    if (theirs->serial() != nullptr) return on_ack(owner, round, Error{ErrorCode::SerialKey, {}});
    VersionSet set = std::move(*VersionSet::decode(minted_->set));
    set.merge(*theirs);
    minted_->set = set.encode();
    minted_->onto = 0;
    has_fetched_ = true;
    on_ack(owner, round, Done{});
  };
  parts_.peers.read_copy(plan_.owners[owner], plan_, 0, write_.request.deadline,
                         alive_.guard(then));
}

bool OwnerWrite::needs_second_round() const {
  return !is_confirming_ && (has_fetched_ || needs_confirmation(plan_, write_.request));
}

void OwnerWrite::on_ack(std::size_t owner, std::uint64_t round, const Status& ack) {
  if (round != round_ || over_) return;
  if (ack || ack.error().code == ErrorCode::SerialKey) {
    met_promise_ = met_promise_ || !ack;
    quorum_.acked(owner, write_.request.durability);
    return evaluate();
  }
  const ErrorCode code = ack.error().code;
  if (code == ErrorCode::WrongRing && !past_patience_ && !past_deadline_) {
    wrong_ring_.push_back(owner);
    if (!ring_timer_.pending()) ring_timer_.after(kWrongRingPause, [this] { ask_again(); });
    return;
  }
  on_failed(owner, code);
  evaluate();
}

void OwnerWrite::on_failed(std::size_t owner, ErrorCode code) {
  const bool in_doubt =
      code == ErrorCode::NoAnswer || code == ErrorCode::Unknown || code == ErrorCode::Internal;
  if (in_doubt) {
    quorum_.no_answer(owner);
  } else {
    quorum_.failed(owner);
  }
  if (quorum_.needs_hint(owner)) keep_hint(owner);
}

void OwnerWrite::count_own() {
  if (!plan_.self || !stored_) return;
  if (*stored_) return quorum_.acked(*plan_.self, write_.request.durability);
  quorum_.failed(*plan_.self);
}

// Some owner's ring differed: the same set goes out again, under the plan of now. Without one their
// refusal stands.
void OwnerWrite::ask_again() {
  const auto refused = std::exchange(wrong_ring_, {});
  const auto view = parts_.world.view();
  auto plan = view == nullptr ? Result<ReplicaPlan>(not_ready())
                              : plan_replicas(*view, write_.request.keyspace, write_.request.key,
                                              write_.request.level);
  // The present owners may be enough for a level that a missed change rules out.
  if (!plan || (plan->refusal && view->has_missed_changes)) {
    for (const std::size_t owner : refused) on_failed(owner, ErrorCode::WrongRing);
    return evaluate();
  }
  const bool same = plan->owner_ids() == plan_.owner_ids() && plan->hand_over == plan_.hand_over &&
                    (!plan->dcs || plan->quorum() == plan_.quorum());
  plan_ = std::move(*plan);
  if (same) {
    OutgoingCopy copy(plan_, minted_->set, write_.request.durability);
    copy.set_urgent(write_.request.is_delete());
    for (const std::size_t owner : refused) send(owner, copy);
    return;
  }
  ++round_;
  quorum_ = WriteQuorum(plan_.owners.size(), plan_.quorum(), plan_.level.kind == Level::Kind::Any);
  fan_out();
}

void OwnerWrite::keep_hint(std::size_t owner) {
  const NodeId target = plan_.owners[owner].node;
  // After a change of the ring the minter may be no owner any more, and an acked `any` write may
  // have nothing but its hints.
  const bool sole = plan_.level.kind == Level::Kind::Any && !plan_.self && quorum_.ack_count() == 0;
  quorum_.hint_begun(owner);
  const std::size_t row = write_.trace.sent(plan_.self_node, plan_.self_address, "hint",
                                            plan_.owners[owner].peer.address);
  parts_.hints.add(target, plan_.key, minted_->set, sole,
                   alive_.guard([this, owner, target, row, round = round_](const Status& kept) {
                     write_.trace.answered(row, kept);
                     if (!kept) parts_.hint_dropped(target, plan_.key);
                     if (round != round_ || over_) return;
                     if (kept) {
                       quorum_.hint_kept(owner, plan_.self_address);
                     } else {
                       quorum_.hint_lost(owner);
                     }
                     evaluate();
                   }));
}

void OwnerWrite::keep_missing_hints() {
  for (std::size_t i = 0; i < quorum_.size(); ++i) {
    if (needs_hint(i)) keep_hint(i);
  }
}

bool OwnerWrite::needs_hint(std::size_t owner) const {
  return !plan_.owners[owner].self && quorum_.needs_hint(owner) && !is_relayed(plan_.owners[owner]);
}

// A hint for each write of an owner that acks a little later anyway would make the quick nodes
// slow.
void OwnerWrite::on_patience() {
  past_patience_ = true;
  const auto give_up = [this] {
    keep_missing_hints();
    evaluate();
  };
  const Duration patience = parts_.world.options.replica_patience();
  if (replied_ && awaits_only_laggards(2 * patience))
    return patience_timer_.after(patience, give_up);
  give_up();
}

bool OwnerWrite::awaits_only_laggards(Duration within) const {
  const Instant now = parts_.world.loop.now();
  bool awaits = false;
  for (std::size_t i = 0; i < quorum_.size(); ++i) {
    if (!needs_hint(i)) continue;
    if (!parts_.slow_owners.acks_late_within(plan_.owners[i].node, within, now)) return false;
    awaits = true;
  }
  return awaits;
}

void OwnerWrite::on_deadline() {
  past_deadline_ = true;
  auto go_on = alive_.guard([this] {  // whoever gets the answer may end this node
    if (minted_) keep_missing_hints();
    evaluate();
  });
  if (!replied_) answer(reached() && !needs_second_round() ? Outcome::Ok : Outcome::Unknown);
  go_on();
}

bool OwnerWrite::complete() const {
  for (std::size_t i = 0; i < quorum_.size(); ++i) {
    if (needs_hint(i)) return false;
  }
  return quorum_.hints_settled();
}

bool OwnerWrite::is_undone() const { return stored_ && !*stored_; }

// At `any`, a hint beside a record that was undone does not count: this node knows no more that it
// gave this dot, and may write over it before the hint is delivered.
bool OwnerWrite::reached() const {
  return quorum_.verdict() == Verdict::Reached && (!is_undone() || quorum_.ack_count() > 0);
}

void OwnerWrite::evaluate() {
  if (over_ || !minted_) return;
  // Whoever reads here next shall find the write: so the own disk is waited for, within reason.
  const bool own_ended = stored_ || past_patience_;
  if (!replied_ && own_ended && quorum_.hints_settled()) {
    if (reached()) {
      return needs_second_round() ? confirm() : answer(Outcome::Ok);
    } else if (is_undone() && quorum_.is_nowhere() && round_ == 0) {
      return decline();
    } else if (quorum_.settled()) {
      return answer(Outcome::Unknown);
    }
  }
  end_if_complete();
}

void OwnerWrite::end_if_complete() {
  if (!minted_ || !replied_ || !complete()) return;
  over_ = true;
  events_.ended();
}

Error OwnerWrite::shortfall() const {
  if (reached())
    return {ErrorCode::Unknown,
            "no time was left to confirm the retry; the write may appear later"};
  std::string acked;
  Quorum::Mask acks = 0;
  for (std::size_t i = 0; i < quorum_.size(); ++i) {
    const ReplicaState state = quorum_.state(i);
    if (state != ReplicaState::Durable && state != ReplicaState::Memory) continue;
    if (!plan_.owners[i].counts) continue;
    acks |= Quorum::bit(i);
    acked += (acked.empty() ? "" : ", ") + plan_.owners[i].peer.address;
  }
  return {ErrorCode::Unknown,
          std::to_string(Quorum::count(acks)) + " of " + std::to_string(plan_.required) +
              " required replicas acked in time" + (acked.empty() ? "" : " (" + acked + ")") +
              (plan_.hand_over ? ", and a hand-over needs so many among earlier and later owners"
                               : "") +
              lacking_dcs(*write_.view, plan_, acks) + "; the write may appear later"};
}

void OwnerWrite::answer(Outcome outcome) {
  WriteReply reply;
  reply.outcome = outcome;
  if (outcome != Outcome::Ok) reply.error = shortfall();
  reply.level = write_.request.level;
  reply.required = plan_.required;
  // No disk may have it, and none ever will.
  if (context_ && quorum_.is_somewhere()) {
    reply.version = to_text(minted_->dot);
    reply.context = seal_context(write_.view->cluster_key, write_.request.keyspace,
                                 write_.request.key, *context_);
  }
  if (outcome == Outcome::Ok && minted_ && write_.request.retry_age) {
    reply.age_ms = stamp_age_ms(*VersionSet::decode(minted_->set), minted_->dot,
                                *write_.request.retry_age, parts_.world.loop.wall());
  }
  reply.replicas.reserve(quorum_.size());
  for (std::size_t i = 0; i < quorum_.size(); ++i) {
    const PlannedOwner& owner = plan_.owners[i];
    const ReplicaState state = is_relayed(owner) ? ReplicaState::Pending : quorum_.state(i);
    const bool hinted = state == ReplicaState::Hinted;
    reply.replicas.push_back(
        {owner.node, owner.peer.address, state, hinted ? quorum_.hint_holder(i) : std::string()});
    if (hinted) reply.hint_holders = {plan_.self_address};
  }
  replied_ = true;
  if (plan_.dcs) relay();
  reply_and_end(events_.reply, std::move(reply), alive_, [this] { end_if_complete(); });
}

}  // namespace parley::replication
