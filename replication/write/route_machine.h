// The route of a client's write: who carries it out, and what the client may be told. Pure: each
// on_ function is an event, and returns the effect that WriteOperation performs.
//
// An owner of the key becomes the write's origin (origin_machine.h), or asks the leader if the key
// is serial. Any other node forwards the write to one owner after the other, and so does an owner
// that has declined it or whose disk lags. At level `any`, hints take a write that no owner does.
//
// Once an attempt may have reached an owner, only `ok` or `unknown` remain, and all further
// attempts are marked as retries (version/retry_log.h). If the unmarked one succeeds after that,
// its replicas know nothing of the others. So its owner is sent a retry too, and only the `ok` of a
// marked attempt counts, unless all of them are refused.
#pragma once

#include <memory>
#include <optional>
#include <string_view>
#include <vector>

#include "replication/requests.h"

namespace parley::replication {

// What an owner says of itself and not of the write: nothing was written there, and another owner
// may take it. Overloaded is none: what one owner sheds must not become the load of the others.
bool is_own_trouble(ErrorCode code);
// Of a forwarded request whose call failed so.
bool was_never_begun(ErrorCode code);
// Gives the reply the error of unknown_after() in base/alternative.h.
void mark_unknown(WriteReply& reply, const Error& cause, std::string_view consequence = {});

class RouteMachine {
 public:
  enum class State : std::uint8_t {
    Planning,
    Preparing,  // it waits for the time or for the read of a touch
    Writing,    // as the origin
    AskingLeader,
    Forwarding,
    Hinting,  // an owner's `ok` may still come first
    Replied,
    Ended,
  };
  // Any effect may also end with a reply, which goes through on_reply().
  enum class Effect : std::uint8_t {
    None,
    Plan,        // then on_planned()
    Pause,       // then on_resumed()
    AskTime,     // then on_resumed()
    Read,        // the key, for a touch; then on_resumed() or on_declined()
    Write,       // then on_declined(), or a reply or on_met_promise() and later on_origin_ended()
    AskLeader,   // then a reply
    ListOwners,  // and start the timer of the deadline; then on_owners()
    Forward,     // to owner(), and start the timer of the hedge; then on_answer()
    Repeat,      // the same without a hedge
    CheckHints,  // and ask for the time if the write needs it; then on_hints_checked()
    WriteHints,
    StopHints,  // they reply with what is known
    Give,       // reply with best()
    GiveUpLag,  // the same, and for a while this node mints in spite of its slow disk
    Refuse,     // reply with error()
    End,
  };
  struct Plan {
    bool is_owner = false, lags = false, hint_counts = false;
    bool needs_time = false, needs_read = false;
  };
  struct Owners {
    std::vector<std::size_t> order;  // of those that are yet to be asked
    std::size_t uncounted = 0;       // a receipt lists these although the level does not count them
    bool is_for_one = false;         // no attempt may follow one that may have arrived
  };

  explicit RouteMachine(bool may_forward) : may_forward_(may_forward) {}

  Effect on_admitted(bool is_serial, bool is_retry);
  Effect on_planned(const Plan& plan);
  Effect on_resumed();
  Effect on_declined(Error error);  // nothing was written here
  Effect on_met_promise() { return attempt(State::AskingLeader, Effect::AskLeader); }
  Effect on_origin_ended();
  Effect on_owners(Owners owners);
  Effect on_answer(std::size_t owner, bool was_retry, Result<WriteReply>&& answer);
  Effect on_hedge();
  Effect on_hints_checked(bool keeps_hints, bool has_time);
  Effect on_deadline();
  // Makes `reply` true of all attempts. False: the client has one already.
  bool on_reply(WriteReply& reply);
  Effect on_replied() { return own_ == Own::Origin ? Effect::None : go(State::Ended, Effect::End); }

  State state() const { return state_; }
  bool has_replied() const { return state_ == State::Replied || state_ == State::Ended; }
  bool is_retry() const { return is_retry_; }
  bool is_lagging() const { return own_ == Own::Lagging; }
  // Whether an attempt that begins now is not the only one.
  bool follows_attempt() const { return is_retry_ || may_have_arrived(); }
  bool may_have_arrived() const { return in_doubt_ || outstanding_ > 0; }
  std::size_t owner() const { return owner_; }
  const WriteReply& best() const { return best_.value(); }
  const Error& error() const { return error_.value(); }

 private:
  // This node's part as an owner. It forwards for its lag only once.
  enum class Own : std::uint8_t { Untried, Lagging, HasLagged, Origin, Done };

  Effect go(State state, Effect effect) {
    state_ = state;
    return effect;
  }
  Effect attempt(State state, Effect effect);
  Effect refuse(Error error);
  Effect forward();
  Effect decide();
  bool seeks_owner() const { return state_ == State::Forwarding || state_ == State::Planning; }

  State state_ = State::Planning;
  Own own_ = Own::Untried;
  bool may_forward_, is_retry_ = false, has_asked_time_ = false;
  Plan plan_;
  Owners owners_;
  std::size_t owner_ = 0, outstanding_ = 0;
  bool in_doubt_ = false, met_wrong_ring_ = false;
  std::optional<WriteReply> best_;
  std::optional<Error> error_;
  std::unique_ptr<WriteReply> first_ok_;  // of the unmarked attempt, while it is repeated
};

}  // namespace parley::replication
