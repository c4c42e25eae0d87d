#include "replication/write/owner_write.h"

#include <algorithm>

#include "base/alternative.h"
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

OriginMachine::Plan origin_plan(const ReplicaPlan& plan, const WriteRequest& request) {
  const auto is_peer = [](const PlannedOwner& owner) { return !owner.self && !is_relayed(owner); };
  return {plan.quorum(),
          plan.self,
          Quorum::where(plan.owners, is_peer),
          Quorum::where(plan.owners, [](const PlannedOwner& owner) { return owner.up; }),
          plan.level.kind == Level::Kind::Any,
          needs_confirmation(plan, request)};
}

}  // namespace

OwnerWrite::OwnerWrite(Coordination& parts, AdmittedWrite& write, ReplicaPlan& plan,
                       const Lifetime& alive, Events events)
    : parts_(parts),
      write_(write),
      plan_(plan),
      alive_(alive),
      events_(std::move(events)),
      here_(parts_),
      machine_(origin_plan(plan, write.request)),
      deadline_timer_(parts.world.loop),
      replica_timer_(parts.world.loop),
      ring_timer_(parts.world.loop) {
  deadline_timer_.at(write_.request.deadline, [this] { perform(machine_.on_deadline()); });
}

void OwnerWrite::start() {
  PARLEY_CHECK(plan_.self.has_value());
  parts_.replica.expect(plan_.key.token);
  const Result<WriteTime> time = parts_.world.time.to_write(plan_, write_.request);
  if (!time) return on_stored(0, time.error());
  const std::size_t row = write_.trace.sent(plan_.self_node, plan_.self_address, "mint");
  auto then = alive_.guard([this, row](const Status& stored) {
    write_.trace.answered(row, stored);
    on_stored(0, stored);
  });
  const bool on_disk = write_.request.durability == storage::Durability::Fsync;
  parts_.replica.mint(
      mint_request(parts_.world, plan_, write_, write_.request.durability, *time),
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
  minted_.emplace().set = std::move(set);
  store_set();
}

void OwnerWrite::perform(const OriginMachine::Effects& effects) {
  if (const Quorum::Mask owners = effects.copies | effects.hints; owners != 0) {
    OutgoingCopy copy(plan_, minted_->set, write_.request.durability, minted_->onto);
    copy.set_urgent(write_.request.is_delete());
    Quorum::each(owners, [&](std::size_t owner) {
      if (Quorum::has(effects.copies, owner)) send(owner, copy);
      if (Quorum::has(effects.hints, owner)) keep_hint(owner);
    });
  }
  Quorum::each(effects.fetches, [this](std::size_t owner) { fetch_retries(owner); });
  if (const auto remote = effects.relays ? Quorum::where(plan_.owners, is_relayed) : 0; remote != 0)
    parts_.relay->send(plan_, remote, {minted_->set, minted_->onto, write_.request.is_delete()});
  if (minted_ && !minted_->lost.empty()) send_lost_write(effects);
  if (effects.starts_timeout)
    replica_timer_.after(parts_.world.options.replica_timeout(), [this] { on_timeout(); });
  using Step = OriginMachine::Step;
  switch (effects.step) {
    case Step::Wait: return;
    case Step::Replan:
      if (!ring_timer_.pending()) ring_timer_.after(kWrongRingPause, [this] { replan(); });
      return;
    case Step::Confirm: return confirm();
    case Step::Ok: return answer(Outcome::Ok);
    case Step::Unknown: return answer(Outcome::Unknown);
    case Step::Decline:
      return events_.declined(
          own_error_.value_or(Error{ErrorCode::Unavailable, "no owner has stored it"}));
    case Step::End: return events_.ended();
  }
}

// It follows the set that has won over it, so nobody waits for it.
void OwnerWrite::send_lost_write(const OriginMachine::Effects& effects) {
  OutgoingCopy copy(plan_, minted_->lost, write_.request.durability);
  const Instant deadline = parts_.world.loop.now() + parts_.world.options.replica_timeout();
  Quorum::each(effects.copies, [&](std::size_t owner) {
    parts_.peers.send_copy(plan_.owners[owner], copy, deadline, [](const auto&) {});
  });
  if (const auto remote = effects.relays ? Quorum::where(plan_.owners, is_relayed) : 0; remote != 0)
    parts_.relay->send(plan_, remote, {.set = minted_->lost, .needs_hint = false});
}

void OwnerWrite::confirm() {
  VersionSet set = std::move(*VersionSet::decode(minted_->set));
  // Another attempt may have come meanwhile, and have been read.
  if (const auto own = parts_.replica.known(plan_.key, SIZE_MAX);
      own && *own && !(*own)->set.serial())
    set.merge((*own)->set);
  if (needs_confirmation(plan_, write_.request)) {
    confirm_attempt(set, write_id(write_.request.op, write_.request.value),
                    earliest_date(parts_.world, write_), parts_.world.time.now().now());
    context_ = context_after_write(write_.seen, minted_->dot, set);
  }
  minted_->set = set.encode();
  minted_->onto = 0;
  store_set();
}

void OwnerWrite::store_set() {
  here_.holds(minted_->set.size());
  const OriginMachine::Effects effects = machine_.on_set();
  if (!plan_.self) return perform(effects);
  const std::size_t row = write_.trace.sent(plan_.self_node, plan_.self_address, "write");
  parts_.replica.merge(
      plan_.key, minted_->set, write_.request.durability,
      alive_.guard([this, row, round = machine_.round()](const Result<storage::Updated>& merged) {
        write_.trace.answered(row, merged);
        met_promise_ = met_promise_ || (merged && merged->met_promise);
        on_stored(round, merged ? Status(Done{}) : Status(merged.error()));
      }),
      [this_ring = plan_.ring_digest, &world = parts_.world] {
        const auto view = world.view();
        return view != nullptr && placement_tag(*view) == this_ring;
      });
  perform(effects);
}

void OwnerWrite::on_minted(Minted&& minted) {
  minted_ = std::move(minted);
  here_.holds(minted_->set.size());
  context_ = context_after_write(write_.seen, minted_->dot, minted_->versions);
  minted_->versions = {};  // the values are in `set` too
  perform(machine_.on_set());
}

void OwnerWrite::on_stored(OriginMachine::Round round, const Status& stored) {
  if (!stored) own_error_ = stored.error();
  perform(machine_.on_stored(round, stored.ok()));
}

void OwnerWrite::send(std::size_t owner, OutgoingCopy& copy) {
  // After the deadline nobody waits, but the copies still have to get where they belong.
  const Instant least = parts_.world.loop.now() + parts_.world.options.replica_timeout();
  const PlannedOwner& to = plan_.owners[owner];
  const std::size_t row = write_.trace.sent(to.node, to.peer.address, "write");
  auto then = [this, owner, row, round = machine_.round()](const Result<StoreCopyReply>& reply) {
    prefetch(this, sizeof *this);
    write_.trace.answered(row, ack_of(reply));
    if (round == machine_.round() && reply && reply->met_promise) met_promise_ = true;
    perform(machine_.on_answer(round, owner, answer_of(reply)));
  };
  parts_.peers.send_copy(to, copy, std::max(write_.request.deadline, least), alive_.guard(then));
}

OwnerWrite::Answer OwnerWrite::answer_of(const Result<StoreCopyReply>& reply) const {
  if (!reply && reply.error().code == ErrorCode::WrongRing) return Answer::WrongRing;
  if (!reply) return may_be_stored(reply.error().code) ? Answer::InDoubt : Answer::Refused;
  const bool has_retries = reply->confirmed != 0 && !reply->met_promise && plan_.required > 1 &&
                           reply->confirmed != confirmed_digest(*VersionSet::decode(minted_->set));
  return has_retries ? Answer::HasRetries : Answer::Ack;
}

void OwnerWrite::fetch_retries(std::size_t owner) {
  auto then = [this, owner, round = machine_.round()](const Result<ReadAnswer>& copy) {
    const Answer merged = machine_.takes_retries(round) ? merge_retries(copy) : Answer::Ack;
    perform(machine_.on_answer(round, owner, merged));
  };
  parts_.peers.read_copy(plan_.owners[owner], plan_, 0, write_.request.deadline,
                         alive_.guard(then));
}

OwnerWrite::Answer OwnerWrite::merge_retries(const Result<ReadAnswer>& copy) {
  if (!copy) return Answer::InDoubt;
  const auto theirs = copy->set ? Result<VersionSet>(*copy->set) : VersionSet::decode(copy->bytes);
  if (!theirs) return Answer::InDoubt;
  if (theirs->serial() != nullptr) {
    met_promise_ = true;
    return Answer::Ack;
  }
  VersionSet set = std::move(*VersionSet::decode(minted_->set));
  set.merge(*theirs);
  minted_->set = set.encode();
  minted_->onto = 0;
  return Answer::Fetched;
}

void OwnerWrite::replan() {
  if (machine_.state() == OriginMachine::State::Ended) return;  // the plan is only borrowed
  const auto view = parts_.world.view();
  if (view == nullptr) return perform(machine_.on_no_plan());
  auto plan = plan_replicas(*view, plan_.keyspace, write_.request.key, write_.request.level);
  // The present owners may be enough for a level that a missed change rules out.
  if (!plan || (plan->refusal && view->has_missed_changes)) return perform(machine_.on_no_plan());
  const bool same = plan->owner_ids() == plan_.owner_ids() && plan->hand_over == plan_.hand_over &&
                    (!plan->dcs || plan->quorum() == plan_.quorum());
  plan_ = std::move(*plan);
  perform(same ? machine_.on_same_owners()
               : machine_.on_new_owners(origin_plan(plan_, write_.request)));
}

void OwnerWrite::keep_hint(std::size_t owner) {
  const PlannedOwner& of = plan_.owners[owner];
  const auto row = write_.trace.sent(plan_.self_node, plan_.self_address, "hint", of.peer.address);
  auto then = [this, owner, row, target = of.node, round = machine_.round()](const Status& kept) {
    write_.trace.answered(row, kept);
    if (!kept) parts_.hint_dropped(target, plan_.key);
    perform(machine_.on_hint(round, owner, kept.ok()));
  };
  parts_.hints.add(of.node, plan_.key, minted_->set, machine_.are_hints_sole(), alive_.guard(then));
}

void OwnerWrite::on_timeout() {
  const Duration within = 2 * parts_.world.options.replica_timeout();
  perform(machine_.on_timeout(Quorum::where(plan_.owners, [&](const PlannedOwner& owner) {
    return parts_.slow_owners.acks_late_within(owner.node, within, parts_.world.loop.now());
  })));
}

Error OwnerWrite::shortfall() const {
  if (machine_.is_level_met())
    return {ErrorCode::Unknown,
            "no time was left to confirm the retry; the write may appear later"};
  std::string acked;
  const Quorum::Mask acks =
      machine_.quorum().acks() & Quorum::where(plan_.owners, std::mem_fn(&PlannedOwner::counts));
  Quorum::each(acks, [&](std::size_t i) {
    acked += (acked.empty() ? "" : ", ") + plan_.owners[i].peer.address;
  });
  return for_lack_of_majority(
      ErrorCode::Unknown,
      std::to_string(Quorum::count(acks)) + " of " + std::to_string(plan_.required) +
          " required replicas acked in time" + (acked.empty() ? "" : " (" + acked + ")") +
          (plan_.hand_over ? ", and a hand-over needs so many among earlier and later owners"
                           : "") +
          lacking_dcs(*write_.view, plan_, acks) + "; the write may appear later");
}

void OwnerWrite::answer(Outcome outcome) {
  WriteReply reply;
  reply.outcome = outcome;
  if (outcome != Outcome::Ok) reply.error = shortfall();
  reply.level = write_.request.level;
  reply.required = plan_.required;
  // No disk may have it, and none ever will.
  if (context_ && machine_.quorum().is_somewhere()) {
    reply.version = to_text(minted_->dot);
    reply.context = seal_context(write_.view->cluster_key, write_.request.keyspace,
                                 write_.request.key, *context_);
  }
  if (outcome == Outcome::Ok && write_.request.retry_age) {
    reply.age_ms = stamp_age_ms(*VersionSet::decode(minted_->set), minted_->dot,
                                *write_.request.retry_age, parts_.world.time.unchecked());
  }
  reply.replicas.reserve(plan_.owners.size());
  for (std::size_t i = 0; i < plan_.owners.size(); ++i) {
    const PlannedOwner& owner = plan_.owners[i];
    const ReplicaState state = is_relayed(owner)
                                   ? ReplicaState::Pending
                                   : machine_.quorum().state(i, write_.request.durability);
    const bool hinted = state == ReplicaState::Hinted;
    reply.replicas.push_back(
        {owner.node, owner.peer.address, state, hinted ? plan_.self_address : std::string()});
    if (hinted) reply.hint_holders = {plan_.self_address};
  }
  reply_and_end(events_.reply, std::move(reply), alive_,
                [this] { perform(machine_.on_replied()); });
}

}  // namespace parley::replication
