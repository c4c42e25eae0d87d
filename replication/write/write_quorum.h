// WriteQuorum: counts who has a write durably. A value; pure. Owners are named by their place in
// the plan. Late and duplicate replies change nothing but a wait into its answer.
#pragma once

#include <cstddef>
#include <utility>

#include "replication/quorum.h"
#include "replication/requests.h"

namespace parley::replication {

enum class Verdict : std::uint8_t {
  Pending,
  Reached,
  Unreachable,  // what is still outstanding cannot suffice
};

// Whether a copy or a hint whose call failed so may have been stored all the same.
inline bool may_be_stored(ErrorCode code) {
  return code == ErrorCode::NoAnswer || code == ErrorCode::Unknown || code == ErrorCode::Internal;
}

class WriteQuorum {
 public:
  using Mask = Quorum::Mask;

  // `hint_counts`: level `any`, where one kept hint does when no replica acked.
  explicit WriteQuorum(const Quorum& required, bool hint_counts = false)
      : required_(required), hint_counts_(hint_counts) {}
  bool operator==(const WriteQuorum&) const = default;

  void asked(std::size_t owner);
  void acked(std::size_t owner) { acks_ |= take(awaited_, owner); }
  void failed(std::size_t owner) { take(awaited_, owner); }  // provably not done there
  void no_answer(std::size_t owner) { in_doubt_ |= take(awaited_, owner); }
  void hint_begun(std::size_t owner) { hinting_ |= Quorum::bit(owner) & ~hinted_; }
  void hint_kept(std::size_t owner) { hinted_ |= take(hinting_, owner); }
  void hint_lost(std::size_t owner) { hints_lost_ |= take(hinting_, owner); }

  Verdict verdict() const;
  // No owner is awaited and no hint is being written: nothing more will come by itself.
  bool settled() const { return awaited_ == 0 && hints_settled(); }
  // Hints of owners that have not acked are all written, or given up.
  bool hints_settled() const { return (hinting_ & ~acks_) == 0; }
  bool is_somewhere() const { return (acks_ | hinted_) != 0; }
  bool is_nowhere() const { return !is_somewhere() && settled() && in_doubt_ == 0; }  // provably
  Mask acks() const { return acks_; }
  Mask awaited() const { return awaited_; }
  Mask needing_hints() const { return ~(acks_ | hinting_ | hinted_ | hints_lost_); }
  bool needs_hint(std::size_t owner) const { return Quorum::has(needing_hints(), owner); }
  ReplicaState state(std::size_t owner, storage::Durability = storage::Durability::Fsync) const;

 private:
  static Mask take(Mask& from, std::size_t owner) {
    return std::exchange(from, from & ~Quorum::bit(owner)) & Quorum::bit(owner);
  }

  Quorum required_;
  Mask awaited_ = 0, acks_ = 0, in_doubt_ = 0;
  Mask hinting_ = 0, hinted_ = 0, hints_lost_ = 0;
  bool hint_counts_;
};

}  // namespace parley::replication
