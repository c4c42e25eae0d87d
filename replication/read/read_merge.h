// ReadMerge: what one read knows from its replicas: who answered, what they hold together, who
// lacks some of it, and what must happen before the answer may leave. A value; pure. Owners are
// named by their place in the plan. Only the merged set is kept: of the answers a digest each, so
// that large sets are compared once and equal ones are decoded once.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "replication/quorum.h"
#include "replication/read/read_answer.h"
#include "replication/version/version.h"

namespace parley::replication {

class ReadMerge {
 public:
  enum class Step : std::uint8_t {
    Ask,          // too few answers yet, and more may come (see to_ask)
    Repair,       // enough answers, but too few hold the merged set (see to_repair)
    Answer,       // the level is met
    Unavailable,  // it cannot be met any more
  };

  // `order`: the owners that are up, in the order they are to be asked. `majority` is that of all
  // owners: a read that requires as many answers only when that many durably hold what it returns,
  // so that such reads never go backwards.
  ReadMerge(Bytes key, std::size_t owners, std::vector<std::size_t> order, Quorum required,
            std::size_t majority);

  // Before any answer: what replicas that do not count hold. Owners that lack it are repaired.
  void begin_with(const VersionSet& set);

  Step step() const;
  // The owners to ask now: as many as the level still needs, and `extra` hedges.
  std::vector<std::size_t> to_ask(std::size_t extra = 0);
  // The step stays Ask until these owners have answered or failed, even if the level is met.
  void wait_for(Quorum::Mask owners) { waits_for_ = owners; }
  // While it is held, the step stays Ask even if the level is met.
  void hold(bool is_held) { is_held_ = is_held; }
  // These owners do not count for the level, and may be asked after all others.
  void widen(const std::vector<std::size_t>& owners) {
    order_.insert(order_.end(), owners.begin(), owners.end());
  }
  // Who would be asked next, and who was asked and has not answered.
  std::optional<std::size_t> next() const;
  std::vector<std::size_t> awaited() const;

  // Before any answer: the copy here, which is asked and has to come from the disk, probably has
  // this digest. An owner that is told so may *claim* to hold it, and send no set. A claim counts
  // once that set has come. After any other answer or failure, the owner is to be asked again.
  void guess(std::uint64_t digest) { guess_ = digest; }
  std::size_t claims() const;  // that do not count yet

  // InvalidArgument: the bytes are no version set; the owner has failed then.
  Status answered(std::size_t owner, ReadAnswer answer);
  void failed(std::size_t owner);

  // Repair. The replicas to send the merged set to now, those that answered first.
  std::vector<std::size_t> to_repair();
  void repaired(std::size_t owner);
  void repair_failed(std::size_t owner);
  // It is silent: another owner takes the copy too. Its own ack still counts, whenever it comes.
  void repair_late(std::size_t owner);

  const VersionSet& merged() const { return merged_; }
  // Of the merged set; 0 while it is empty. An owner that has just that need not send it.
  std::uint64_t digest() const { return merged_digest_; }
  const Bytes& merged_bytes();  // canonical; encoded when first asked for, if they never came
  std::size_t asked() const;
  std::size_t answer_count() const;
  Quorum::Mask answerers() const { return those(State::Answered); }
  std::size_t agreed() const;  // answers that were the merged set by themselves
  std::size_t repaired_count() const;
  std::size_t holders() const;  // durably hold the merged set: agreed or repaired
  Quorum::Mask holding() const;
  // Last writers that lost to one that had not seen them (VersionSet::merge).
  std::size_t discarded() const { return discarded_; }
  // Answered otherwise, and not repaired: for the background.
  std::vector<std::size_t> stale() const;

 private:
  enum class State : std::uint8_t { Unasked, Asked, Answered, Failed };
  enum class Mend : std::uint8_t { None, Sent, Late, Done, Failed };
  enum class Guess : std::uint8_t { Open, Right, Wrong };
  struct Slot {
    State state = State::Unasked;
    Mend mend = Mend::None;
    bool claims = false;       // Asked only
    std::uint64_t digest = 0;  // of what it answered
  };
  bool agrees(const Slot& slot) const {
    return slot.state == State::Answered && slot.digest == merged_digest_;
  }
  bool may_mend(const Slot& slot) const {
    return slot.mend == Mend::None && !agrees(slot) && slot.state != State::Failed;
  }
  static bool is_awaited(const Slot& slot) {
    return slot.mend == Mend::Sent || slot.mend == Mend::Late;
  }
  Status take(ReadAnswer& answer);
  void settle_claims(std::uint64_t answered);
  bool repairs() const { return required_.max_required() >= majority_; }
  Quorum::Mask those(State state) const;
  Quorum::Mask those(Mend mend) const;
  std::size_t count(State state) const;
  std::size_t count(Mend mend) const;

  Bytes key_;
  std::vector<Slot> slots_;
  std::vector<std::size_t> order_;
  Quorum required_;
  std::size_t majority_;
  Quorum::Mask waits_for_ = 0;
  bool is_held_ = false;
  bool mending_ = false;  // the merged set is final
  Guess guessed_ = Guess::Open;
  std::uint64_t guess_ = 0;
  std::size_t discarded_ = 0;
  VersionSet merged_;
  std::uint64_t merged_digest_ = 0;
  Bytes merged_bytes_;  // of merged_; empty: not made yet
};

}  // namespace parley::replication
