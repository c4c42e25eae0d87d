// Every course of a write's route with up to three forwards. A model takes the driver's place, and
// is run once for each sequence of its choices.
#include <bit>
#include <utility>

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
  HedgedTouch,
  NoHedge,
  SecondReply,
  EarlyEnd
};

struct Scope {
  RouteMachine::Plan plan = {};
  std::size_t owners = 2;  // in the first plan; the next has the rest of three
  bool may_forward = true, logs_retries = true, is_retry = false, is_for_one = false;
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
    perform(machine_.on_admitted(false, scope_.is_retry));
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
  enum Event { Deadline, Hedge, Pause, Prepared, Origin, Copies, Leader, Hints, FirstOwner };
  static unsigned bit(int event) { return 1U << event; }
  bool is_pending(int event) const { return (pending_ & bit(event)) != 0; }
  bool has(Bug bug) const { return search_.bug == bug; }
  void start(int event) { pending_ |= bit(event); }
  void hold(bool holds, const char* rule) {
    if (!holds && search_.broken.empty()) search_.broken = rule;
  }
  bool may_be_written() const { return written_ > 0 || (pending_ & attempts_) != 0; }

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
        [[fallthrough]];
      case Effect::Repeat: return attempt(FirstOwner + static_cast<int>(machine_.owner()));
      case Effect::CheckHints:
        return perform(machine_.on_hints_checked(search_.choose(2) == 0, true));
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

  void list_owners() {
    hold(scope_.may_forward, "a write is forwarded only once");
    start(Deadline);
    std::vector<std::size_t> order;
    while (listed_ < 3 && order.size() < scope_.owners) order.push_back(listed_++);
    perform(
        machine_.on_owners({std::move(order), 0, scope_.logs_retries && !has(Bug::UnmarkedHedge),
                            scope_.is_for_one && !has(Bug::HedgedTouch)}));
  }

  void attempt(int event) {
    if (scope_.is_retry || (may_be_written() && scope_.logs_retries))
      hold(machine_.is_retry(), "a further attempt is marked");
    hold(!scope_.is_for_one || !may_be_written(), "a touch arrives once");
    hold(event != Hints || scope_.plan.hint_counts, "hints count only at any");
    if (event == Origin || event == Hints) {
      hold(has_time_ || !scope_.plan.needs_time, "a mint has asked for the time");
      hold((attempts_ & bit(event)) == 0, "it mints once");
    }
    if (machine_.is_retry()) marked_ |= bit(event);
    attempts_ |= bit(event);
    start(event);
  }

  void happen(int event) {
    pending_ &= ~bit(event);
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
      case Origin: return origin_answers();
      case Copies: return perform(machine_.on_origin_ended());
      case Leader:
      case Hints: return reply(result(event, static_cast<Outcome>(search_.choose(3))));
      default:
        const bool is_marked = (marked_ & bit(event)) != 0 || has(Bug::FirstOkSuffices);
        perform(machine_.on_answer(static_cast<std::size_t>(event - FirstOwner), is_marked,
                                   owner_answer(event)));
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
    return ended;
  }

  void reply(WriteReply told) {
    if (!machine_.on_reply(told) && !has(Bug::SecondReply)) return;
    hold(!std::exchange(has_replied_, true), "one reply");
    hold(told.outcome != Outcome::NotWritten || !may_be_written(), "not_written is nowhere");
    hold(told.outcome != Outcome::Unknown || may_be_written(), "unknown has a reason");
    const bool is_alone = written_ == 1 && (pending_ & attempts_) == 0;
    const bool is_ok = has_marked_ok_ || (has_first_ok_ && (is_alone || !scope_.logs_retries));
    hold((told.outcome == Outcome::Ok) == is_ok, "ok covers all attempts");
    perform(machine_.on_replied());
  }

  Search& search_;
  Scope scope_;
  RouteMachine machine_{scope_.may_forward};
  unsigned pending_ = 0, attempts_ = 0, marked_ = 0;  // a bit for each event
  std::size_t listed_ = 0, plans_ = 0, written_ = 0;
  bool has_time_ = false, has_first_ok_ = false, has_marked_ok_ = false;
  bool has_replied_ = false, has_ended_ = false;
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
      {.logs_retries = false},
      {.is_retry = true},
      {.may_forward = false},
      {.plan = {.hint_counts = true, .needs_time = true}},
      {.plan = {.is_owner = true, .needs_time = true}},
      {.plan = {.is_owner = true, .lags = true}, .owners = 1},
      {.plan = {.is_owner = true, .lags = true}, .may_forward = false},
      {.plan = {.is_owner = true, .lags = true, .needs_read = true},
       .owners = 1,
       .is_for_one = true},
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
  CHECK(found(Bug::SilenceIsRefusal, {.logs_retries = false}) == "not_written is nowhere");
  CHECK(found(Bug::UnmarkedHedge) == "a further attempt is marked");
  CHECK(found(Bug::FirstOkSuffices) == "ok covers all attempts");
  CHECK(found(Bug::HedgedTouch, {.is_for_one = true}) == "a touch arrives once");
  CHECK(found(Bug::NoHedge) == "it never idles");
  CHECK(found(Bug::SecondReply, {.plan = {.hint_counts = true}, .owners = 1}) == "one reply");
  CHECK(found(Bug::EarlyEnd, {.plan = {.is_owner = true}}) == "it ends after its copies");
}

}  // namespace
}  // namespace parley::replication
