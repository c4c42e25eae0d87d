#include "replication/write/hint_write.h"

#include <algorithm>
#include <span>

#include "replication/version/context_token.h"
#include "replication/version/write_context.h"
#include "replication/write/relay.h"
#include "replication/write/stamp_age.h"
#include "replication/write/write_quorum.h"

namespace parley::replication {

HintWrite::HintWrite(Coordination& parts, AdmittedWrite& write, const ReplicaPlan& plan,
                     std::function<void(WriteReply)> reply)
    : parts_(parts),
      write_(write),
      plan_(plan),
      reply_(std::move(reply)),
      here_(parts_),
      receipt_(blank_receipt(plan, ReplicaState::Failed)) {
  if (!std::ranges::all_of(plan.owners, &PlannedOwner::is_remote))
    relayed_ = Quorum::where(plan.owners, std::mem_fn(&PlannedOwner::is_remote));
  for (std::size_t i = 0; i < plan.owners.size(); ++i) {
    if (!Quorum::has(relayed_, i)) targets_.push_back(i);
  }
}

void HintWrite::start() {
  auto request = dated_request();
  if (!request) return fall_short(request.error(), false);
  const PlannedOwner& first = plan_.owners[targets_.front()];
  const std::size_t row = trace_hint(plan_.self_node, plan_.self_address, first);
  parts_.hint_minter.mint(first.node, std::move(*request),
                          alive_.guard([this, row](Result<Minted> minted) {
                            write_.trace.answered(row, minted);
                            on_minted(std::move(minted));
                          }));
}

Result<MintRequest> HintWrite::dated_request() const {
  const Result<WriteTime> time = parts_.world.time.to_write(plan_, write_.request);
  if (!time) return time.error();
  return mint_request(parts_.world, plan_, write_, storage::Durability::Fsync, *time);
}

std::size_t HintWrite::trace_hint(const NodeId& node, const std::string& address,
                                  const PlannedOwner& of) {
  return write_.trace.sent(node, address, "hint", of.peer.address);
}

void HintWrite::on_minted(Result<Minted> minted) {
  if (replied_) return;
  if (!minted && minted.error().code == ErrorCode::DiskFull && plan_.stand_in) {
    not_here_ = minted.error();
    const auto request = dated_request();
    minted = request ? parts_.hint_minter.mint_unkept(*request) : request.error();
  }
  if (!minted) return fall_short(minted.error(), false);
  minted_ = std::move(*minted);
  here_.holds(minted_->set.size());
  waiting_ = 1;  // this function itself
  if (!not_here_) keep_here();
  if (plan_.stand_in) keep_on_stand_in();
  one_ended();
}

void HintWrite::keep_here() {
  on_kept(targets_.front(), Done{});
  for (const std::size_t i : std::span(targets_).subspan(1)) {
    ++waiting_;
    const std::size_t row = trace_hint(plan_.self_node, plan_.self_address, plan_.owners[i]);
    parts_.hints.add(plan_.owners[i].node, plan_.key, minted_->set, true,
                     alive_.guard([this, i, row](const Status& kept) {
                       write_.trace.answered(row, kept);
                       on_kept(i, kept);
                       one_ended();
                     }));
  }
}

void HintWrite::keep_on_stand_in() {
  for (const std::size_t i : targets_) {
    ++waiting_;
    // A stand-in that stays silent must not hold up a write that is durable here already.
    const std::size_t row =
        trace_hint(plan_.stand_in->node, plan_.stand_in->peer.address, plan_.owners[i]);
    const Instant soon = parts_.world.loop.now() + parts_.world.options.replica_timeout();
    parts_.peers.store_hint(*plan_.stand_in, plan_, plan_.owners[i].node, minted_->set, true,
                            std::min(soon, write_.request.deadline),
                            alive_.guard([this, i, row](const Status& kept) {
                              write_.trace.answered(row, kept);
                              on_second(i, kept);
                              one_ended();
                            }));
  }
}

void HintWrite::on_kept(std::size_t owner, const Status& kept) {
  if (!kept) return parts_.hint_dropped(plan_.owners[owner].node, plan_.key);
  receipt_[owner].state = ReplicaState::Hinted;
  receipt_[owner].hint_holder = plan_.self_address;
}

void HintWrite::on_second(std::size_t owner, const Status& kept) {
  ReplicaReceipt& receipt = receipt_[owner];
  if (kept) {
    ++second_copies_;
    if (receipt.state == ReplicaState::Hinted) return;
    receipt.state = ReplicaState::Hinted;
    receipt.hint_holder = plan_.stand_in->peer.address;
  } else if (may_be_stored(kept.error().code)) {
    in_doubt_ = true;
  }
}

void HintWrite::one_ended() {
  if (--waiting_ == 0) answer();
}

void HintWrite::give_up() {
  if (minted_) return answer();
  fall_short({ErrorCode::Unknown, "the hint was not durable before the deadline"}, true);
}

void HintWrite::fall_short(Error error, bool in_doubt) {
  if (replied_) return;
  replied_ = true;
  WriteReply reply;
  reply.outcome = in_doubt ? Outcome::Unknown : Outcome::NotWritten;
  reply.error = std::move(error);
  if (in_doubt) reply.error->code = ErrorCode::Unknown;
  reply.level = write_.request.level;
  reply.required = plan_.required;
  reply.replicas = blank_receipt(plan_, in_doubt ? ReplicaState::NoAnswer : ReplicaState::Failed);
  reply_(std::move(reply));
}

void HintWrite::answer() {
  if (replied_) return;
  if (not_here_ && second_copies_ == 0) return fall_short(*not_here_, in_doubt_ || waiting_ > 0);
  replied_ = true;
  WriteReply reply;
  reply.outcome = Outcome::Ok;
  reply.level = write_.request.level;
  reply.required = plan_.required;
  reply.version = to_text(minted_->dot);
  reply.context =
      seal_context(write_.view->cluster_key, write_.request.keyspace, write_.request.key,
                   context_after_write(write_.seen, minted_->dot, minted_->versions));
  if (const RetryAge& age = write_.request.retry_age)
    reply.age_ms =
        stamp_age_ms(minted_->versions, minted_->dot, *age, parts_.world.time.unchecked());
  reply.replicas = receipt_;
  Quorum::each(relayed_, [&](std::size_t i) { reply.replicas[i].state = ReplicaState::Pending; });
  if (relayed_ != 0) parts_.relay->send(plan_, relayed_, {minted_->set});
  if (!not_here_) reply.hint_holders.push_back(plan_.self_address);
  if (second_copies_ > 0) reply.hint_holders.push_back(plan_.stand_in->peer.address);
  reply_(std::move(reply));
}

}  // namespace parley::replication
