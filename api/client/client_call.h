// CallPlan: one client call over its attempts at several nodes: when to ask another, when to stop,
// and what may be said in the end. Pure.
//
// The rule (three outcomes, per call): a read may fail over freely. A write may be sent to another
// node when nothing of it was sent, when the node asked said not_written, or, under the same op-id,
// when the node is silent or its connection broke; but once an attempt may have been sent and is
// not known to be refused, only `ok` and `unknown` remain. A write without hedging is one that no
// op-id makes harmless to repeat, so it is sent again only after a refusal. An answer that is
// decided for all attempts ends the call, whatever it says.
//
// Attempts of a put or delete that follow an open one are marked as retries (base/retry_age.h). If
// the unmarked one succeeds after that, its replicas know nothing of the others. So its node is
// sent a retry too, and only the `ok` of a marked attempt counts, unless all of them are refused.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "api/client/client.h"
#include "api/client/client_router.h"
#include "base/ids.h"
#include "base/result.h"
#include "base/units.h"

namespace parley::client {

// What one node answered, apart from the data.
struct Verdict {
  Outcome outcome = Outcome::Unknown;
  std::optional<Error> error;  // unless Ok
  bool is_decided = false;     // it holds for all attempts
  std::uint32_t age_ms = 0;    // as in WriteResult of api/parley.capnp
};

class CallPlan {
 public:
  // `hedging` off: a silent node is waited for until the deadline.
  CallPlan(Purpose purpose, Instant start, Duration timeout, bool hedging = true,
           bool marks_retries = false);

  enum class What : std::uint8_t {
    Ask,   // pick an endpoint and begin(), or say exhausted()
    Wait,  // until `until` or the next event
    End,   // ending() says how
  };
  struct Step {
    What what = What::Wait;
    Instant until{};
  };
  // Ask again after every event and at `until`.
  Step step(Instant now);

  // The first that may still be asked. An endpoint is asked once, or twice if its connection broke
  // under the first attempt (it may just have been old).
  std::optional<Endpoint> pick(const std::vector<Endpoint>& order) const;
  void exhausted() { exhausted_ = true; }
  // Patience ends now, if the call may be hedged.
  void hedge_early() { ask_ = ask_ || hedging_; }
  // Not now: it is looked at again after a refusal, or when patience ends once more.
  void put_off(Instant now) {
    ask_ = false;
    begun_last_ = now;
  }
  // Is one asked because the last was too busy, or keeps silent?
  bool adds_load() const;
  // Would another be asked if the attempts begun were all refused now?
  bool goes_on(const std::vector<Endpoint>& order) const;
  // The number of the attempt.
  std::size_t begin(const Endpoint& endpoint, Instant now);

  // Events of an attempt; late ones, after the end, change nothing.
  void sent(std::size_t attempt);  // from here on it may have been executed
  void not_sent(std::size_t attempt, Error error);
  // The attempt is not sent, since another node may be better. Its endpoint may be picked again.
  void withdraw(std::size_t attempt, Error why);
  void broke(std::size_t attempt, Error error);
  void answered(std::size_t attempt, Verdict verdict);
  // The client is being destroyed.
  void abandon();

  struct Ending {
    Outcome outcome = Outcome::NotWritten;
    std::optional<Error> error;
    bool connected = false;              // some node could be reached
    std::optional<std::size_t> attempt;  // whose answer carries the data or the receipt
    bool maybe_elsewhere = false;        // another attempt than that one may have been executed
  };
  // After step() said End.
  const Ending& ending() const { return *ending_; }

  Instant deadline() const { return deadline_; }
  const Endpoint& endpoint(std::size_t attempt) const { return attempts_[attempt].endpoint; }
  bool may_be_retry(std::size_t attempt) const { return first_open(attempt).has_value(); }
  bool is_live(std::size_t attempt) const;
  // Of an attempt that was sent as a retry: the first one that may be carried out too.
  std::optional<std::size_t> retry_of(std::size_t attempt) const {
    return attempts_[attempt].retry_of;
  }
  // The next attempt is the retry at the node of the unmarked one.
  bool is_repeat_due() const { return first_ok_ && !repeat_; }
  // How long a silent node is waited for before another is asked too.
  Duration patience() const { return patience_; }

 private:
  bool changes() const { return purpose_ != Purpose::Read && purpose_ != Purpose::Admin; }

  enum class Phase : std::uint8_t { Dialling, Sent, NotSent, Broken, Answered };
  struct Attempt {
    Endpoint endpoint;
    Phase phase = Phase::Dialling;
    std::optional<Verdict> verdict;
    std::optional<std::size_t> retry_of = std::nullopt;
    bool is_withdrawn = false;
  };
  static constexpr Duration kPatienceLeast = 250ms;
  // After Unavailable or Unsupported others will most likely say the same, and that quickly.
  static constexpr int kAfterAlikeMost = 2;

  void take_refusal(const Error& error);
  void end(Instant now);
  void end_write(bool may_be_written, std::optional<std::size_t> unknown);
  std::optional<std::size_t> best_refusal() const;
  Error silence_error(ErrorCode code) const;
  bool any_live() const;
  std::optional<std::size_t> first_open(std::size_t except) const;

  const Purpose purpose_;
  const Instant deadline_;
  const Duration timeout_;
  const Duration patience_;
  const bool hedging_, marks_retries_;

  std::vector<Attempt> attempts_;
  Instant begun_last_{};
  bool ask_ = true;         // another node should be asked now
  bool exhausted_ = false;  // there is none
  bool settled_ = false;    // no further node would change the answer
  bool abandoned_ = false;
  int alike_ = 0;
  std::optional<std::size_t> winner_;
  std::optional<std::size_t> first_ok_, repeat_;  // the unmarked attempt, and its retry
  std::optional<Ending> ending_;
};

}  // namespace parley::client
