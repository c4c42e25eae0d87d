// Every course of a write's route with up to three forwards, and the dates of its attempts. A model
// takes the driver's place, and is run once for each sequence of its choices.
#include <array>
#include <bit>
#include <utility>

#include "replication/write/attempt_dates.h"
#include "replication/write/route_machine.h"
#include "tests/catch.h"

namespace parley::replication {
namespace {

using Effect = RouteMachine::Effect;

// These falsify an event or an effect.
enum class Bug {
  None,
  SilenceIsRefusal,
  UnmarkedHedge,
  FirstOkSuffices,
  HedgedAnyway,
  NoHedge,
  SecondReply,
  EarlyEnd,
  StaleMark,
  NoClockComparison,
  TrustedAnswer,
  TrustedOwnRetry
};

constexpr Duration kEventTime = 30ms, kRetryAge = 1s;
constexpr std::uint32_t kMisdatedAgeMs = 60'000;  // No course takes so long.

struct Scope {
  RouteMachine::Plan plan = {};
  std::size_t owners = 2;  // in the first plan; the next has the rest of three
  bool may_forward = true, is_retry = false, is_touch = false;
  bool has_stamps = false;           // Origins may then misdate an attempt.
  std::optional<Duration> age = {};  // that the request seems to have when it comes
};

struct Search {
  std::size_t choose(std::size_t count) {
    if (depth == path.size()) path.push_back(count - 1);
    return path[depth++];
  }
  bool advance() {
    if (!broken.empty()) return false;
    depth = 0;
    while (!path.empty() && path.back() == 0) path.pop_back();
    if (!path.empty()) --path.back();
    return !path.empty();
  }

  Bug bug = Bug::None;
  std::vector<std::size_t> path = {};
  std::size_t depth = 0, courses = 0;
  unsigned states = 0, effects = 0;  // a bit for each one that was reached
  std::string broken = {};           // the first rule
};

class Course {
 public:
  Course(Search& search, const Scope& scope) : search_(search), scope_(scope) {}

  void run() {
    admit();
    while (!has_ended_ && search_.broken.empty()) {
      hold((pending_ & ~bit(Deadline)) != 0, "it never idles");
      if (pending_ == 0) return;
      unsigned rest = pending_;
      for (auto skip = search_.choose(static_cast<std::size_t>(std::popcount(rest))); skip > 0;
           --skip)
        rest &= rest - 1;
      happen(std::countr_zero(rest));
    }
    if (!has_ended_) return;
    // The operation is destroyed only in a later turn.
    hold(machine_.on_hedge() == Effect::None && machine_.on_deadline() == Effect::None &&
             machine_.on_resumed() == Effect::None &&
             machine_.on_answer(0, false, WriteReply()) == Effect::None,
         "nothing follows the end");
    if (is_pending(Hints)) reply(WriteReply());
  }

 private:
  enum Event {
    Deadline,
    Hedge,
    Pause,
    Prepared,
    HintTime,
    Origin,
    Copies,
    Leader,
    Hints,
    FirstOwner
  };
  static unsigned bit(int event) { return 1U << event; }
  bool is_pending(int event) const { return (pending_ & bit(event)) != 0; }
  bool has(Bug bug) const { return search_.bug == bug; }
  void start(int event) { pending_ |= bit(event); }
  void hold(bool holds, const char* rule) {
    if (!holds && search_.broken.empty()) search_.broken = rule;
  }
  bool may_be_written() const { return written_ > 0 || (pending_ & attempts_) != 0; }

  void admit() {
    WriteRequest request;
    if (scope_.is_touch) request.touch = Touch::Yes;
    if (scope_.age) first_sent_ = sent_ = request.sent = now_ - *scope_.age;
    if (scope_.is_retry) {
      request.retry_age = kRetryAge;
      first_sent_ = sent_.value_or(now_) - kRetryAge;
    }
    dates_.on_admitted(request, now_);
    dates_.on_planned(scope_.has_stamps);
    perform(machine_.on_admitted(false, dates_.retry_age().has_value()));
  }

  void perform(Effect effect) {
    search_.states |= bit(static_cast<int>(machine_.state()));
    search_.effects |= bit(static_cast<int>(effect));
    hold(!has_replied_ || effect == Effect::None || effect == Effect::End,
         "nothing follows the reply");
    switch (effect) {
      case Effect::None: return;
      case Effect::Plan:
        hold(pending_ < bit(Origin), "no plan changes under an attempt");
        hold(++plans_ < 8, "it ends");
        if (search_.broken.empty()) perform(machine_.on_planned(scope_.plan));
        return;
      case Effect::Pause: return start(Pause);
      case Effect::Read: scope_.plan.needs_read = false; return start(Prepared);
      case Effect::AskTime: has_time_ = true; return start(Prepared);
      case Effect::Write: return attempt(Origin);
      case Effect::AskLeader: return attempt(Leader);
      case Effect::ListOwners: return list_owners();
      case Effect::Forward:
        if (!has(Bug::NoHedge)) start(Hedge);
        return forward(FirstOwner + static_cast<int>(machine_.owner()));
      case Effect::Repeat:
        attempt(FirstOwner + static_cast<int>(machine_.owner()));
        return send(FirstOwner + static_cast<int>(machine_.owner()));
      case Effect::CheckHints: return scope_.plan.needs_time ? start(HintTime) : check_hints();
      case Effect::WriteHints: return attempt(Hints);
      case Effect::StopHints: return happen(Hints);
      case Effect::GiveUpLag:
      case Effect::Give: return reply(machine_.best());
      case Effect::Refuse: return reply(refusal(machine_.error().code));
      case Effect::End:
        hold(has_replied_ && !is_pending(Origin) && !is_pending(Copies),
             "it ends after its copies");
        has_ended_ = true;
    }
  }

  void check_hints() { perform(machine_.on_hints_checked(search_.choose(2) == 0, true)); }

  void list_owners() {
    hold(scope_.may_forward, "a write is forwarded only once");
    start(Deadline);
    std::vector<std::size_t> order;
    while (listed_ < 3 && order.size() < scope_.owners) order.push_back(listed_++);
    perform(machine_.on_owners(
        {std::move(order), 0, dates_.allows_only_one_attempt() && !has(Bug::HedgedAnyway)}));
  }

  void attempt(int event) {
    if (scope_.is_retry || may_be_written())
      hold(machine_.is_retry(), "a further attempt is marked");
    hold(!scope_.is_touch || !may_be_written(), "a touch arrives once");
    const bool is_in_doubt = scope_.has_stamps && !scope_.is_retry && scope_.age > 50ms;
    hold(!is_in_doubt || !may_be_written(), "no retry confirms a date that is in doubt");
    date_attempt();
    hold(machine_.is_retry() == dates_.retry_age().has_value(), "a further attempt is marked");
    if (machine_.is_retry())
      hold(dates_.backdated_to(now_) == first_sent_, "all attempts have one date");
    hold(event != Hints || scope_.plan.hint_counts, "hints count only at any");
    if (event == Origin || event == Hints) {
      hold(has_time_ || !scope_.plan.needs_time, "a mint has asked for the time");
      hold((attempts_ & bit(event)) == 0, "it mints once");
    }
    if (machine_.is_retry()) marked_ |= bit(event);
    attempts_ |= bit(event);
    start(event);
  }

  void date_attempt() {
    if (has(Bug::UnmarkedHedge)) return;
    if (machine_.is_retry() && !(has(Bug::StaleMark) && dates_.retry_age())) dates_.on_retry(now_);
  }

  void forward(int event) {
    has_time_ = false;  // A retry needs a check of its own.
    attempt(event);
    if (dates_.needs_clock_comparison() && !has(Bug::NoClockComparison)) {
      comparing_ |= bit(event);
      return;
    }
    hold(!scope_.has_stamps || !machine_.is_retry(), "a retry follows a comparison of the clocks");
    send(event);
  }

  void on_clocks_compared(int event) {
    comparing_ &= ~bit(event);
    if (machine_.has_replied()) return;
    if (search_.choose(2) == 0) {
      return perform(machine_.on_answer(static_cast<std::size_t>(event - FirstOwner), true,
                                        Error{ErrorCode::Unreachable, {}}));
    }
    start(event);
    date_attempt();
    send(event);
  }

  void send(int event) {
    const Instant sent = dates_.on_forward(now_);
    if (!first_sent_) first_sent_ = now_;
    hold(sent - dates_.retry_age().value_or(Duration{}) == first_sent_,
         "all attempts have one date");
    hold(!machine_.is_retry() || sent == now_, "a mark tells the age when its attempt leaves");
    sent_to_.at(static_cast<std::size_t>(event - FirstOwner)) = sent;
  }

  void on_answer(int event) {
    const auto owner = static_cast<std::size_t>(event - FirstOwner);
    Result<WriteReply> answer = owner_answer(event);
    const bool is_trusted = !answer || AttemptDates::on_answer(*answer, sent_to_.at(owner), now_);
    if (!is_trusted && !has(Bug::TrustedAnswer)) return reply(refusal(ErrorCode::Unknown));
    const bool is_marked = (marked_ & bit(event)) != 0 || has(Bug::FirstOkSuffices);
    perform(machine_.on_answer(owner, is_marked, std::move(answer)));
  }

  void happen(int event) {
    pending_ &= ~bit(event);
    now_ += kEventTime;
    switch (event) {
      case Deadline:
        perform(machine_.on_deadline());
        return hold(
            has_replied_ || is_pending(Prepared) || is_pending(Origin) || is_pending(Leader),
            "a reply by the deadline");
      case Hedge: return perform(machine_.on_hedge());
      case Pause: return perform(machine_.on_resumed());
      case Prepared:
        return search_.choose(2) == 0 ? perform(machine_.on_resumed())
                                      : reply(refusal(ErrorCode::Unavailable));
      case HintTime: has_time_ = true; return check_hints();
      case Origin: return origin_answers();
      case Copies: return perform(machine_.on_origin_ended());
      case Leader:
      case Hints: return reply(result(event, static_cast<Outcome>(search_.choose(3))));
      default: return (comparing_ & bit(event)) != 0 ? on_clocks_compared(event) : on_answer(event);
    }
  }

  void origin_answers() {
    constexpr ErrorCode kDeclines[] = {ErrorCode::DiskFull, ErrorCode::SiblingCap,
                                       ErrorCode::SerialKey};
    const std::size_t choice = search_.choose(6);
    if (choice < 3) return perform(machine_.on_declined({kDeclines[choice], {}}));
    start(Copies);
    if (has(Bug::EarlyEnd)) perform(machine_.on_origin_ended());
    if (choice == 3) return perform(machine_.on_met_promise());  // the leader ends this attempt
    reply(result(Origin, choice == 4 ? Outcome::Ok : Outcome::Unknown));
  }

  Result<WriteReply> owner_answer(int event) {
    switch (search_.choose(7)) {
      case 0: return result(event, Outcome::Ok);
      case 1: return result(event, Outcome::Unknown);
      case 2: return refusal(ErrorCode::SiblingCap);
      case 3: return refusal(ErrorCode::Unavailable);
      case 4: return refusal(ErrorCode::DiskFull);
      case 5: return Error{ErrorCode::WrongRing, {}};
      default:
        ++written_;
        return Error{has(Bug::SilenceIsRefusal) ? ErrorCode::Unreachable : ErrorCode::NoAnswer, {}};
    }
  }

  static WriteReply refusal(ErrorCode code) {
    WriteReply refused;
    refused.error = Error{code, {}};
    return refused;
  }

  WriteReply result(int event, Outcome outcome) {
    if (outcome != Outcome::NotWritten) ++written_;
    if (outcome == Outcome::Ok)
      ((marked_ & bit(event)) != 0 ? has_marked_ok_ : has_first_ok_) = true;
    WriteReply ended;
    ended.outcome = outcome;
    // An owner may misdate any attempt. This node can only find the stamp of one that it has sent.
    const bool is_forwarded = event >= FirstOwner;
    if (scope_.has_stamps && outcome == Outcome::Ok &&
        (is_forwarded || (event != Leader && machine_.may_have_arrived())) &&
        search_.choose(2) == 0) {
      ended.age_ms = kMisdatedAgeMs;
      is_misdated_ = true;
    }
    return ended;
  }

  void reply(WriteReply told) {
    if (!machine_.on_reply(told) && !has(Bug::SecondReply)) return;
    hold(!std::exchange(has_replied_, true), "one reply");
    dates_.on_reply(told, machine_.may_have_arrived() && !has(Bug::TrustedOwnRetry), now_);
    if (is_misdated_) {
      hold(told.outcome == Outcome::Unknown, "a misdated write is never acknowledged");
      return perform(machine_.on_replied());
    }
    if (scope_.has_stamps && sent_ && now_ - *sent_ > 50ms)
      hold(told.age_ms == to_millis(now_ - *sent_), "the sender learns the age");
    hold(told.outcome != Outcome::NotWritten || !may_be_written(), "not_written is nowhere");
    hold(told.outcome != Outcome::Unknown || may_be_written(), "unknown has a reason");
    const bool is_alone = written_ == 1 && (pending_ & attempts_) == 0;
    const bool is_ok = has_marked_ok_ || (has_first_ok_ && is_alone);
    hold((told.outcome == Outcome::Ok) == is_ok, "ok covers all attempts");
    perform(machine_.on_replied());
  }

  Search& search_;
  Scope scope_;
  RouteMachine machine_{scope_.may_forward};
  AttemptDates dates_;
  Instant now_ = Instant{} + 1h;
  std::optional<Instant> sent_, first_sent_;  // of the request as it came, and of any attempt
  std::array<Instant, 3> sent_to_ = {};
  unsigned pending_ = 0, attempts_ = 0, marked_ = 0, comparing_ = 0;  // a bit for each event
  std::size_t listed_ = 0, plans_ = 0, written_ = 0;
  bool has_time_ = false, has_first_ok_ = false, has_marked_ok_ = false;
  bool is_misdated_ = false, has_replied_ = false, has_ended_ = false;
};

void explore(Search& search, const Scope& scope) {
  do {
    Course(search, scope).run();
    ++search.courses;
  } while (search.advance());
}

TEST_CASE("route explorer: every order of events keeps the rules", "[replication][write]") {
  const Scope scopes[] = {
      {.owners = 3},
      {.is_retry = true},
      {.may_forward = false},
      {.plan = {.hint_counts = true, .needs_time = true}},
      {.plan = {.is_owner = true, .needs_time = true}},
      {.plan = {.is_owner = true, .lags = true}, .owners = 1},
      {.plan = {.is_owner = true, .lags = true, .needs_time = true}, .owners = 1},
      {.plan = {.is_owner = true, .lags = true}, .may_forward = false},
      {.plan = {.is_owner = true, .lags = true, .needs_read = true}, .owners = 1, .is_touch = true},
      {.has_stamps = true},
      {.is_retry = true, .has_stamps = true, .age = 400ms},
      {.plan = {.hint_counts = true}, .has_stamps = true, .age = 400ms},
      {.plan = {.hint_counts = true}, .owners = 1, .has_stamps = true, .age = 10ms},
      {.plan = {.is_owner = true, .lags = true}, .owners = 1, .has_stamps = true, .age = 10ms},
      {.plan = {.is_owner = true, .lags = true}, .owners = 1, .has_stamps = true, .age = 400ms},
  };
  Search search;
  for (const Scope& scope : scopes) {
    explore(search, scope);
    CAPTURE(&scope - scopes, search.path, search.courses);
    REQUIRE(search.broken == std::string());
  }
  CHECK(std::popcount(search.states) == static_cast<int>(RouteMachine::State::Ended) + 1);
  CHECK(std::popcount(search.effects) == static_cast<int>(Effect::End) + 1);
}

TEST_CASE("route explorer: finds planted bugs", "[replication][write]") {
  const auto found = [](Bug bug, const Scope& scope = {}) {
    Search search{bug};
    explore(search, scope);
    return search.broken;
  };
  CHECK(found(Bug::SilenceIsRefusal, {.owners = 1}) == "not_written is nowhere");
  CHECK(found(Bug::SilenceIsRefusal) == "a further attempt is marked");
  CHECK(found(Bug::UnmarkedHedge) == "a further attempt is marked");
  CHECK(found(Bug::FirstOkSuffices) == "ok covers all attempts");
  CHECK(found(Bug::HedgedAnyway, {.is_touch = true}) == "a touch arrives once");
  CHECK(found(Bug::HedgedAnyway, {.has_stamps = true, .age = 400ms}) ==
        "no retry confirms a date that is in doubt");
  CHECK(found(Bug::StaleMark) == "a mark tells the age when its attempt leaves");
  CHECK(found(Bug::NoClockComparison, {.has_stamps = true}) ==
        "a retry follows a comparison of the clocks");
  CHECK(found(Bug::TrustedAnswer, {.has_stamps = true}) ==
        "a misdated write is never acknowledged");
  CHECK(found(Bug::TrustedOwnRetry,
              {.plan = {.hint_counts = true}, .owners = 1, .has_stamps = true}) ==
        "a misdated write is never acknowledged");
  CHECK(found(Bug::NoHedge) == "it never idles");
  CHECK(found(Bug::SecondReply, {.plan = {.hint_counts = true}, .owners = 1}) == "one reply");
  CHECK(found(Bug::EarlyEnd, {.plan = {.is_owner = true}}) == "it ends after its copies");
}

}  // namespace
}  // namespace parley::replication
