#include "replication/write/write_quorum.h"

namespace parley::replication {

// An owner that has refused is awaited again. An ack is for ever, and a silence stays in doubt.
void WriteQuorum::asked(std::size_t owner) {
  awaited_ |= Quorum::bit(owner) & ~(acks_ | in_doubt_);
}

Verdict WriteQuorum::verdict() const {
  if (required_.is_met(acks_)) return Verdict::Reached;
  if (!hint_counts_)
    return required_.is_met(acks_ | awaited_) ? Verdict::Pending : Verdict::Unreachable;
  // The replicas come first: a hint decides only once none of them can.
  if (awaited_ == 0 && hinted_ != 0) return Verdict::Reached;
  return (awaited_ | hinting_) != 0 ? Verdict::Pending : Verdict::Unreachable;
}

ReplicaState WriteQuorum::state(std::size_t owner, storage::Durability durability) const {
  if (Quorum::has(acks_, owner))
    return durability == storage::Durability::Fsync ? ReplicaState::Durable : ReplicaState::Memory;
  if (Quorum::has(hinted_, owner)) return ReplicaState::Hinted;
  if (Quorum::has(awaited_, owner)) return ReplicaState::Pending;
  return Quorum::has(in_doubt_, owner) ? ReplicaState::NoAnswer : ReplicaState::Failed;
}

}  // namespace parley::replication
