#include "api/client/client_call.h"

#include <algorithm>

#include "base/check.h"
#include "base/final_error.h"

namespace parley::client {

namespace {

// Of several refusals the one that tells most: higher first.
int weight(ErrorCode code) {
  if (is_final(code)) return 4;
  if (code == ErrorCode::Unavailable) return 3;
  if (code == ErrorCode::Overloaded || code == ErrorCode::DiskFull) return 2;
  return code == ErrorCode::NotReady ? 0 : 1;
}

}  // namespace

CallPlan::CallPlan(Purpose purpose, Instant start, Duration timeout, bool hedging,
                   bool marks_retries)
    : purpose_(purpose),
      deadline_(start + timeout),
      timeout_(timeout),
      patience_(std::max<Duration>(kPatienceLeast, timeout / 4)),
      hedging_(hedging && purpose != Purpose::ChangeOnce),
      marks_retries_(marks_retries) {}

CallPlan::Step CallPlan::step(Instant now) {
  if (first_ok_ && !winner_) {
    if (!first_open(*first_ok_)) winner_ = first_ok_;
    if (!winner_ && !repeat_ && now < deadline_ && !abandoned_) return {What::Ask, now};
  }
  if (!ending_) {
    const bool overdue = now >= deadline_;
    const bool may_ask = !exhausted_ && !settled_;
    if (!attempts_.empty() && hedging_ && now >= begun_last_ + patience_) ask_ = true;
    if (winner_ || overdue || abandoned_ || (!any_live() && !(ask_ && may_ask))) {
      end(now);
    } else if (ask_ && may_ask) {
      return {What::Ask, now};
    } else {
      const bool will_hedge = hedging_ && may_ask;  // some attempt is live
      return {What::Wait, will_hedge ? std::min(deadline_, begun_last_ + patience_) : deadline_};
    }
  }
  return {What::End, now};
}

std::optional<Endpoint> CallPlan::pick(const std::vector<Endpoint>& order) const {
  if (first_ok_ && !repeat_) return attempts_[*first_ok_].endpoint;
  std::optional<Endpoint> again;
  for (const Endpoint& endpoint : order) {
    std::size_t begun = 0, broken = 0;
    for (const Attempt& attempt : attempts_) {
      if (attempt.endpoint != endpoint || attempt.is_withdrawn) continue;
      ++begun;
      if (attempt.phase == Phase::Broken) ++broken;
    }
    if (begun == 0) return endpoint;
    if (begun == 1 && broken == 1 && !again) again = endpoint;
  }
  return again;
}

bool CallPlan::goes_on(const std::vector<Endpoint>& order) const {
  return !settled_ && alike_ < kAfterAlikeMost && pick(order).has_value();
}

bool CallPlan::adds_load() const {
  if (is_repeat_due()) return false;
  // The next attempt only takes the place of one that never left.
  if (!attempts_.empty() && attempts_.back().phase == Phase::NotSent) return false;
  return std::any_of(attempts_.begin(), attempts_.end(), [this](const Attempt& attempt) {
    const bool is_last = &attempt == &attempts_.back();
    const bool refused = attempt.phase == Phase::Answered && attempt.verdict->error;
    return attempt.phase == Phase::Sent ||
           (is_last && refused && attempt.verdict->error->code == ErrorCode::Overloaded);
  });
}

std::size_t CallPlan::begin(const Endpoint& endpoint, Instant now) {
  if (is_repeat_due()) repeat_ = attempts_.size();
  attempts_.push_back({endpoint, Phase::Dialling, std::nullopt});
  begun_last_ = now;
  ask_ = false;
  return attempts_.size() - 1;
}

bool CallPlan::is_live(std::size_t attempt) const {
  return attempts_[attempt].phase == Phase::Dialling || attempts_[attempt].phase == Phase::Sent;
}

bool CallPlan::any_live() const {
  for (std::size_t i = 0; i < attempts_.size(); ++i) {
    if (is_live(i)) return true;
  }
  return false;
}

std::optional<std::size_t> CallPlan::first_open(std::size_t except) const {
  for (std::size_t i = 0; marks_retries_ && i < attempts_.size(); ++i) {
    const Attempt& one = attempts_[i];
    const bool is_open =
        one.verdict ? one.verdict->outcome != Outcome::NotWritten : one.phase == Phase::Sent;
    if (is_open && i != except) return i;
  }
  return std::nullopt;
}

void CallPlan::sent(std::size_t attempt) {
  std::optional<std::size_t> first = first_open(attempt);
  // An attempt with a slow dial is sent after those that began later.
  while (first && retry_of(*first) > first) first = retry_of(*first);
  attempts_[attempt].retry_of = first;
  if (attempts_[attempt].phase == Phase::Dialling) attempts_[attempt].phase = Phase::Sent;
}

void CallPlan::not_sent(std::size_t attempt, Error error) {
  if (!is_live(attempt)) return;
  attempts_[attempt].phase = Phase::NotSent;
  attempts_[attempt].verdict = Verdict{Outcome::NotWritten, std::move(error)};
  ask_ = true;
}

void CallPlan::withdraw(std::size_t attempt, Error why) {
  if (!is_live(attempt)) return;
  not_sent(attempt, std::move(why));
  attempts_[attempt].is_withdrawn = true;
  exhausted_ = false;
}

void CallPlan::broke(std::size_t attempt, Error error) {
  if (!is_live(attempt)) return;
  attempts_[attempt].phase = Phase::Broken;
  attempts_[attempt].verdict = Verdict{Outcome::Unknown, std::move(error)};
  ask_ = true;
  if (purpose_ == Purpose::ChangeOnce || (purpose_ == Purpose::Write && !hedging_)) settled_ = true;
  // The connection that broke may be tried anew even though every endpoint was asked once.
  exhausted_ = false;
}

void CallPlan::answered(std::size_t attempt, Verdict verdict) {
  if (!is_live(attempt) || winner_) return;
  attempts_[attempt].phase = Phase::Answered;
  if (verdict.outcome == Outcome::Ok && !retry_of(attempt) && first_open(attempt)) {
    first_ok_ = attempt;
  } else if (verdict.outcome == Outcome::Ok || verdict.is_decided) {
    winner_ = attempt;
  } else if (verdict.outcome == Outcome::Unknown && changes()) {
    settled_ = true;  // that node has spent the deadline on it
  } else {
    take_refusal(*verdict.error);
  }
  attempts_[attempt].verdict = std::move(verdict);
}

void CallPlan::take_refusal(const Error& error) {
  const bool is_alike = error.code == ErrorCode::Unavailable ||
                        error.code == ErrorCode::Unsupported ||
                        error.code == ErrorCode::Unauthenticated;
  if (is_final(error.code) || (is_alike && ++alike_ > kAfterAlikeMost)) {
    settled_ = true;
  } else {
    ask_ = true;
  }
}

void CallPlan::abandon() { abandoned_ = true; }

std::optional<std::size_t> CallPlan::best_refusal() const {
  std::optional<std::size_t> best;
  for (std::size_t i = 0; i < attempts_.size(); ++i) {
    const Attempt& attempt = attempts_[i];
    if (attempt.phase != Phase::Answered) continue;  // none said ok: that one would have won
    if (!best ||
        weight(attempt.verdict->error->code) > weight(attempts_[*best].verdict->error->code)) {
      best = i;
    }
  }
  return best;
}

Error CallPlan::silence_error(ErrorCode code) const {
  if (abandoned_) return {code, "the client was closed before an answer came", 0};
  for (const Attempt& attempt : attempts_) {
    if (attempt.phase == Phase::Broken && !any_live())
      return {code, attempt.verdict->error->message, 0};
  }
  return {code, "no answer within " + std::to_string(to_millis(timeout_)) + " ms", 0};
}

void CallPlan::end(Instant) {
  ending_ = Ending();
  std::optional<std::size_t> unknown;
  bool may_be_written = false;
  std::string refusals;
  for (std::size_t i = 0; i < attempts_.size(); ++i) {
    const Attempt& attempt = attempts_[i];
    const bool reached = attempt.phase != Phase::Dialling && attempt.phase != Phase::NotSent;
    ending_->connected |= reached;
    const bool said_unknown =
        attempt.phase == Phase::Answered && attempt.verdict->outcome == Outcome::Unknown;
    if (said_unknown) unknown = i;
    may_be_written |=
        said_unknown || attempt.phase == Phase::Broken || attempt.phase == Phase::Sent;
    if (attempt.phase == Phase::NotSent && refusals.size() < 400) {
      refusals += (refusals.empty() ? "" : "; ") + attempt.verdict->error->message;
    }
  }
  if (winner_) {
    const Verdict& verdict = *attempts_[*winner_].verdict;
    ending_->outcome = verdict.outcome;
    if (verdict.outcome != Outcome::Ok) ending_->error = verdict.error;
    ending_->attempt = winner_;
    ending_->maybe_elsewhere = may_be_written || (first_ok_ && first_ok_ != winner_);
  } else if (!ending_->connected) {
    if (abandoned_) refusals = "the client was closed";
    if (refusals.empty()) refusals = silence_error(ErrorCode::Unreachable).message;
    const bool says_so = refusals.starts_with("cannot connect");
    ending_->error =
        Error{ErrorCode::Unreachable, says_so ? refusals : "cannot connect: " + refusals, 0};
  } else if (changes()) {
    end_write(may_be_written, unknown);
  } else {
    ending_->attempt = best_refusal();
    // A read that nobody answered has changed nothing; of an admin call that is not known.
    const auto code = purpose_ == Purpose::Read ? ErrorCode::Unavailable : ErrorCode::NoAnswer;
    ending_->error =
        ending_->attempt ? *attempts_[*ending_->attempt].verdict->error : silence_error(code);
  }
}

void CallPlan::end_write(bool may_be_written, std::optional<std::size_t> unknown) {
  if (!may_be_written) {
    ending_->attempt = best_refusal();
    PARLEY_CHECK(ending_->attempt.has_value());
    ending_->error = *attempts_[*ending_->attempt].verdict->error;
    return;
  }
  ending_->outcome = Outcome::Unknown;
  ending_->attempt = unknown;
  const auto code = purpose_ == Purpose::Write ? ErrorCode::Unknown : ErrorCode::NoAnswer;
  ending_->error = unknown ? *attempts_[*unknown].verdict->error : silence_error(code);
}

}  // namespace parley::client
