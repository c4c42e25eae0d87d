// A quorum write, as its origin carries it out. Pure: each on_ function is an event, and returns
// the effects that OwnerWrite performs.
//
// The origin mints the version in memory. While its own disk syncs, it sends the key's version set
// to the other owners, and keeps a hint for each one that is down, fails or stays silent. It
// replies `ok` once the level is met and the hints so far are on disk, and goes on until every
// owner has the write or a hint. Remote owners that do not count are left to the Relay.
//
// Acks are counted anew in each round. A further round begins if the owners have changed, or to
// confirm a retry where the last writer wins (version/retry_log.h), since the stamp of an origin
// that is cut off must not count. An origin that has missed a confirmed retry takes that round too.
#pragma once

#include "replication/write/write_quorum.h"

namespace parley::replication {

class OriginMachine {
 public:
  using Mask = Quorum::Mask;
  using Round = std::uint32_t;  // of the effect that an event answers

  enum class State : std::uint8_t {
    Minting,     // then Copying, or Abandoned at the deadline, or Ended if it declines
    Copying,     // then Completing with the reply, or Confirming, or Ended if it declines
    Confirming,  // then Completing
    Completing,  // it has replied, and some owner still lacks the write or a hint; then Ended
    Abandoned,   // it has replied `unknown`; then Completing if the mint still succeeds, or Ended
    Ended,
  };
  struct Plan {
    Quorum quorum;
    std::optional<std::size_t> self;  // nullopt: the origin is no owner, or not any more
    Mask peers = 0, up = 0;           // the other owners but for the Relay's, and who can be asked
    bool hint_counts = false, needs_confirmation = false;
    bool operator==(const Plan&) const = default;
  };
  enum class Answer : std::uint8_t {
    Ack,
    HasRetries,  // an ack that counts once the owner's confirmed retries are in the set
    Fetched,     // they are now
    WrongRing,
    Refused,  // the copy is not stored there
    InDoubt,
  };
  enum class Step : std::uint8_t {
    Wait,
    Replan,   // after a pause; then on_same_owners(), on_new_owners() or on_no_plan()
    Confirm,  // mark the set as confirmed and store it here; then on_set()
    Ok,       // reply; then on_replied()
    Unknown,  // the same
    Decline,  // end without a reply: nothing was written, so another owner may take the write
    End,
  };
  struct Effects {
    Mask copies = 0, fetches = 0, hints = 0;  // answered by on_answer() and on_hint()
    bool relays = false, starts_timeout = false;
    Step step = Step::Wait;
  };

  explicit OriginMachine(const Plan& plan) : plan_(plan), quorum_(plan.quorum, plan.hint_counts) {
    count_own();
  }
  bool operator==(const OriginMachine&) const = default;

  // The version set is ready: minted, confirmed, or given by the caller.
  Effects on_set() {
    if (state_ == State::Minting) state_ = State::Copying;
    if (state_ == State::Abandoned) state_ = State::Completing;
    if (!plan_.self) disk_ = Disk::Failed;
    return send_to_all();
  }
  // The own disk has answered. Before on_set(), the mint has failed.
  Effects on_stored(Round round, bool is_stored) {
    if (round < disk_round_) return {};
    if (state_ == State::Minting) return end(Step::Decline);
    if (state_ == State::Abandoned) return end(Step::End);
    disk_ = is_stored ? Disk::Stored : Disk::Failed;
    count_own();
    return decide({});
  }
  Effects on_answer(Round round, std::size_t owner, Answer answer) {
    if (round != round_ || state_ == State::Ended) return {};
    if (answer == Answer::HasRetries && takes_retries(round))
      return {.fetches = Quorum::bit(owner)};
    if (answer == Answer::WrongRing && timeout_ == Timeout::Running) {
      wrong_ring_ |= Quorum::bit(owner);
      return {.step = Step::Replan};
    }
    switch (answer) {
      case Answer::Fetched: has_fetched_ = true; [[fallthrough]];
      case Answer::HasRetries:
      case Answer::Ack: quorum_.acked(owner); break;
      case Answer::WrongRing:
      case Answer::Refused: quorum_.failed(owner); break;
      case Answer::InDoubt: quorum_.no_answer(owner); break;
    }
    return decide({});
  }
  Effects on_hint(Round round, std::size_t owner, bool is_kept) {
    if (round != round_) return {};
    is_kept ? quorum_.hint_kept(owner) : quorum_.hint_lost(owner);
    return decide({});
  }

  Effects on_same_owners() { return decide({.copies = std::exchange(wrong_ring_, 0)}); }
  Effects on_new_owners(const Plan& plan) {
    plan_ = plan;
    next_round();
    return send_to_all();
  }
  Effects on_no_plan() {
    Quorum::each(std::exchange(wrong_ring_, 0), [this](std::size_t i) { quorum_.failed(i); });
    return decide({});
  }

  // `laggards` usually ack within a second timeout. Hints for all their writes would make the quick
  // nodes slow, so they get that time if no client waits.
  Effects on_timeout(Mask laggards) {
    if (timeout_ == Timeout::Deadline) return {};
    const bool extends = state_ == State::Completing && timeout_ == Timeout::Running &&
                         missing() != 0 && (missing() & ~laggards) == 0;
    timeout_ = extends ? Timeout::Extended : Timeout::Over;
    return decide({.starts_timeout = extends});
  }
  Effects on_deadline() {
    timeout_ = Timeout::Deadline;
    if (state_ == State::Minting) {
      state_ = State::Abandoned;
      return {.step = Step::Unknown};
    }
    if (!owes_reply()) return decide({});
    return reply({}, is_level_met() && !must_confirm() ? Step::Ok : Step::Unknown);
  }
  Effects on_replied() { return decide({}); }

  State state() const { return state_; }
  Round round() const { return round_; }
  const WriteQuorum& quorum() const { return quorum_; }
  Mask missing() const { return plan_.peers & quorum_.needing_hints(); }
  bool takes_retries(Round round) const { return round == round_ && state_ == State::Copying; }
  // An origin that is no owner may acknowledge a write at `any` that has nothing but its hints.
  bool are_hints_sole() const { return plan_.hint_counts && !plan_.self && quorum_.acks() == 0; }
  // At `any`, a hint beside a record that was undone does not count: this node no longer knows that
  // it gave this dot, and may write over it before the hint is delivered.
  bool is_level_met() const {
    return quorum_.verdict() == Verdict::Reached && (disk_ != Disk::Failed || quorum_.acks() != 0);
  }

 private:
  enum class Disk : std::uint8_t { Syncing, Stored, Failed };
  // The replica timeout of this round. After the request's deadline no round has one.
  enum class Timeout : std::uint8_t { Running, Extended, Over, Deadline };

  Effects decide(Effects effects) {
    if (!owes_reply() && state_ != State::Completing) return {};
    const bool is_patient = timeout_ == Timeout::Running || timeout_ == Timeout::Extended;
    effects.hints = is_patient ? missing() & ~quorum_.awaited() : missing();
    Quorum::each(effects.hints, [this](std::size_t i) { quorum_.hint_begun(i); });
    if (!quorum_.hints_settled()) return effects;
    if (state_ == State::Completing)
      return missing() == 0 ? end(Step::End, effects.relays) : effects;
    // The next read on this node shall find the write.
    if (disk_ == Disk::Syncing && is_patient) return effects;
    if (is_level_met()) return must_confirm() ? confirm() : reply(effects, Step::Ok);
    // The owners of an earlier round may have the write.
    if (disk_ == Disk::Failed && quorum_.is_nowhere() && round_ == 0) return end(Step::Decline);
    return quorum_.settled() ? reply(effects, Step::Unknown) : effects;
  }
  Effects send_to_all() {
    const Mask copies = plan_.peers & plan_.up;
    Quorum::each(copies, [this](std::size_t i) { quorum_.asked(i); });
    if (timeout_ != Timeout::Deadline) timeout_ = Timeout::Running;
    return decide({.copies = copies, .relays = !owes_reply(), .starts_timeout = true});
  }
  Effects confirm() {
    state_ = State::Confirming;
    disk_ = Disk::Syncing;
    next_round();
    disk_round_ = round_;
    return {.step = Step::Confirm};
  }
  Effects reply(Effects effects, Step outcome) {
    state_ = State::Completing;
    effects.relays = true;
    effects.step = outcome;
    return effects;
  }
  Effects end(Step step, bool relays = false) {
    state_ = State::Ended;
    return {.relays = relays, .step = step};
  }
  void next_round() {
    ++round_;
    wrong_ring_ = 0;
    quorum_ = WriteQuorum(plan_.quorum, plan_.hint_counts);
    count_own();
  }
  void count_own() {
    if (!plan_.self) return;
    quorum_.asked(*plan_.self);
    if (disk_ == Disk::Stored) quorum_.acked(*plan_.self);
    if (disk_ == Disk::Failed) quorum_.failed(*plan_.self);
  }
  bool owes_reply() const { return state_ == State::Copying || state_ == State::Confirming; }
  bool must_confirm() const {
    return state_ == State::Copying && (plan_.needs_confirmation || has_fetched_);
  }

  Plan plan_;
  WriteQuorum quorum_;
  Round round_ = 0, disk_round_ = 0;  // the own disk is asked again only to confirm
  Mask wrong_ring_ = 0;               // these owners wait for the next plan
  State state_ = State::Minting;
  Disk disk_ = Disk::Syncing;
  Timeout timeout_ = Timeout::Running;
  bool has_fetched_ = false;
};

}  // namespace parley::replication
