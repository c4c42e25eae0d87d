// Every order of an origin's events, with three owners, up to two refusals for the ring and one
// change of the owners. The model knows what each disk really has, and judges the effects by that.
#include <set>
#include <unordered_map>

#include "replication/write/origin_machine.h"
#include "tests/catch.h"

namespace parley::replication {
namespace {

using Answer = OriginMachine::Answer;
using Effects = OriginMachine::Effects;
using Mask = Quorum::Mask;
using Plan = OriginMachine::Plan;
using Step = OriginMachine::Step;

// These falsify an event or an effect.
enum class Bug {
  None,
  OldAckCounts,
  FailedDiskCounts,
  SilenceIsRefusal,
  NoConfirmation,
  NoHints,
  NoTimeout,
  NoRelay,
  SecondReply
};

struct Model {
  explicit Model(const Plan& first) : machine(first), plan(first) {}
  bool operator==(const Model&) const = default;

  OriginMachine machine;
  Plan plan;
  // What is under way. The masks are of the present round.
  Mask copies = 0, fetches = 0, hints = 0;
  bool is_minting = true, is_syncing = true, has_timeout = false, has_pause = false,
       has_deadline = true;
  OriginMachine::Round sync_round = 0;
  // What has happened.
  Mask durable = 0, hinted = 0, hints_lost = 0;
  bool is_stored = false, is_undone = false, may_be_elsewhere = false;
  bool has_fetched = false, is_confirmed = false, is_relayed = false, has_replied = false,
       has_ended = false;
  unsigned wrong_rings = 0, changes = 0;
};

struct ModelHash {
  std::size_t operator()(const Model& m) const {
    const auto mix = [](auto... parts) {
      std::size_t hash = 0;
      ((hash = hash * 31 + static_cast<std::size_t>(parts)), ...);
      return hash;
    };
    return mix(m.copies, m.fetches, m.hints, m.is_syncing, m.has_timeout, m.has_pause,
               m.has_deadline, m.sync_round, m.durable, m.hinted, m.hints_lost, m.is_stored,
               m.may_be_elsewhere, m.has_fetched, m.wrong_rings, m.changes, m.plan.peers,
               m.machine.state(), m.machine.quorum().awaited(), m.machine.quorum().acks());
  }
};

class Explorer {
 public:
  explicit Explorer(Bug bug = Bug::None) : bug_(bug) {}

  void explore(const Plan& plan) {
    seen_.clear();
    Model first(plan);
    first.is_syncing = plan.self.has_value();
    states.insert(first.machine.state());
    visit(first);
    visited += seen_.size();
  }

  std::string broken;  // the first rule
  std::set<OriginMachine::State> states;
  std::set<Step> steps;
  std::size_t visited = 0;

 private:
  void hold(bool holds, const char* rule) {
    if (!holds && broken.empty()) broken = rule;
  }

  void visit(const Model& m) {
    if (m.has_ended || !broken.empty()) return;
    const auto [place, is_new] = seen_.try_emplace(m, true);
    bool& is_on_path = place->second;
    if (!is_new) return hold(!is_on_path, "no cycle");
    hold(m.has_deadline || m.has_replied, "a reply by the deadline");
    // It needs no answer of a peer, and after its reply no deadline either.
    hold(m.is_minting || m.hints != 0 || m.has_timeout || !m.has_replied, "it ends");
    try_disk(m);
    try_timers(m);
    for (std::size_t owner = 0; owner < 3; ++owner) try_owner(m, owner);
    if (m.machine.round() > 0) try_old_round(m);
    is_on_path = false;
  }

  void branch(Model next, const auto& event) {
    perform(next, event(next));
    visit(next);
  }

  void try_disk(const Model& from) {
    if (from.is_minting) {
      branch(from, [](Model& m) {
        m.is_minting = false;
        return m.machine.on_set();
      });
    }
    for (const bool ok : {true, false}) {
      if (!from.is_syncing || (ok && from.is_minting)) continue;
      branch(from, [&](Model& m) {
        m.is_syncing = false;
        (ok ? m.is_stored : m.is_undone) = true;
        return m.machine.on_stored(m.sync_round, ok || bug_ == Bug::FailedDiskCounts);
      });
    }
  }

  void try_timers(const Model& from) {
    const auto fire = [&](bool Model::*timer, const auto& event) {
      if (!(from.*timer)) return;
      Model next = from;
      next.*timer = false;
      branch(next, event);
    };
    fire(&Model::has_deadline, [](Model& m) { return m.machine.on_deadline(); });
    fire(&Model::has_timeout, [](Model& m) { return m.machine.on_timeout(0); });
    fire(&Model::has_timeout, [](Model& m) { return m.machine.on_timeout(0b100); });
    fire(&Model::has_pause, [](Model& m) { return m.machine.on_same_owners(); });
    fire(&Model::has_pause, [](Model& m) { return m.machine.on_no_plan(); });
    if (from.changes > 0) return;
    for (const bool stays_owner : {true, false}) {
      fire(&Model::has_pause, [&](Model& m) {
        ++m.changes;
        m.wrong_rings = 2;
        if (!stays_owner) m.plan.self.reset();
        leave_round(m);
        return m.machine.on_new_owners(m.plan);
      });
    }
  }

  void try_owner(const Model& from, std::size_t owner) {
    const Mask bit = Quorum::bit(owner);
    const auto answers = [&](Mask Model::*calls, Answer answer) {
      if ((from.*calls & bit) == 0) return;
      branch(from, [&](Model& m) {
        m.*calls &= ~bit;
        const bool is_refusal = answer == Answer::Refused || answer == Answer::WrongRing;
        m.may_be_elsewhere |= !is_refusal;
        if (!is_refusal && answer != Answer::InDoubt) m.durable |= bit;
        if (answer == Answer::WrongRing) ++m.wrong_rings;
        m.has_fetched |= answer == Answer::Fetched;
        if (answer == Answer::InDoubt && bug_ == Bug::SilenceIsRefusal) answer = Answer::Refused;
        return m.machine.on_answer(m.machine.round(), owner, answer);
      });
    };
    for (const Answer one : {Answer::Ack, Answer::Refused, Answer::InDoubt})
      answers(&Model::copies, one);
    if (from.wrong_rings < 2) answers(&Model::copies, Answer::WrongRing);
    if (from.plan.quorum.max_required() > 1 && owner == 1)
      answers(&Model::copies, Answer::HasRetries);
    answers(&Model::fetches, from.has_replied ? Answer::Ack : Answer::Fetched);
    if (!from.has_replied) answers(&Model::fetches, Answer::InDoubt);
    if ((from.hints & bit) == 0) return;
    for (const bool is_kept : {true, false}) {
      branch(from, [&](Model& m) {
        m.hints &= ~bit;
        (is_kept ? m.hinted : m.hints_lost) |= bit;
        m.may_be_elsewhere |= is_kept;
        return m.machine.on_hint(m.machine.round(), owner, is_kept);
      });
    }
  }

  // These may come in any state, so the model need not remember the calls of earlier rounds.
  void try_old_round(const Model& m) {
    OriginMachine machine = m.machine;
    machine.on_answer(machine.round() - (bug_ == Bug::OldAckCounts ? 0 : 1), 1, Answer::Ack);
    machine.on_hint(machine.round() - 1, 1, true);
    if (m.is_confirmed) machine.on_stored(0, true);
    hold(machine == m.machine, "an earlier round changes nothing");
  }

  static void leave_round(Model& m) {
    m.may_be_elsewhere |= (m.copies | m.hints) != 0;
    m.copies = m.fetches = m.hints = m.durable = m.hinted = m.hints_lost = 0;
    m.is_relayed = false;
  }

  void perform(Model& m, Effects effects) {
    if (bug_ == Bug::NoConfirmation && effects.step == Step::Confirm) effects.step = Step::Ok;
    if (bug_ == Bug::SecondReply && effects.step == Step::End) effects.step = Step::Unknown;
    if (effects.step != Step::Wait || effects.starts_timeout) {
      states.insert(m.machine.state());
      steps.insert(effects.step);
    }
    hold((effects.hints & (m.hints | m.hinted | m.hints_lost | ~m.plan.peers)) == 0 &&
             (effects.copies & (m.copies | m.durable | ~m.plan.up)) == 0 &&
             !(effects.relays && m.is_relayed),
         "nothing is sent in vain");
    hold(!m.is_minting || ((effects.copies | effects.hints) == 0 && !effects.relays),
         "nothing is sent before the mint");
    m.copies |= effects.copies;
    m.fetches |= effects.fetches;
    m.hints |= effects.hints;
    m.is_relayed |= effects.relays && bug_ != Bug::NoRelay;
    m.has_timeout |= effects.starts_timeout && bug_ != Bug::NoTimeout;
    if (bug_ == Bug::NoHints && m.has_replied) effects.step = Step::End;
    switch (effects.step) {
      case Step::Wait: return;
      case Step::Replan: m.has_pause = true; return;
      case Step::Confirm:
        hold(has_level(m) && !std::exchange(m.is_confirmed, true),
             "one confirmation, at the level");
        leave_round(m);
        m.is_stored = m.is_undone = false;
        m.is_syncing = m.plan.self.has_value();
        m.sync_round = m.machine.round();
        return perform(m, m.machine.on_set());
      case Step::Ok: judge_ok(m); [[fallthrough]];
      case Step::Unknown:
        hold(!std::exchange(m.has_replied, true), "one reply");
        hold(effects.step == Step::Ok || !m.has_deadline || (m.copies | m.fetches) == 0,
             "no unknown while an owner may ack");
        return perform(m, m.machine.on_replied());
      case Step::Decline:
        hold(!m.has_replied, "one reply");
        hold(!m.is_syncing && !m.is_stored && !m.may_be_elsewhere && !m.is_relayed &&
                 (m.copies | m.hints) == 0,
             "a declined write is nowhere");
        return end(m);
      case Step::End:
        hold(m.has_replied, "one reply");
        hold(m.is_minting ? m.is_undone
                          : (m.plan.peers & ~(m.durable | m.hinted | m.hints_lost)) == 0,
             "each absent owner gets its hint");
        hold(m.is_minting || m.is_relayed, "other centres get the write");
        return end(m);
    }
  }

  static bool has_level(const Model& m) {
    return m.plan.quorum.is_met(m.durable | (m.is_stored && m.plan.self ? 1U : 0U)) ||
           (m.plan.hint_counts && m.hinted != 0 && !m.is_undone);
  }

  void judge_ok(const Model& m) {
    hold(has_level(m), "ok has the level's copies");
    hold(m.is_confirmed || !(m.plan.needs_confirmation || m.has_fetched), "ok is confirmed");
    if (!m.has_deadline) return;
    hold(!m.is_syncing || !m.has_timeout, "ok waits for the own disk");
    hold((m.hints & ~m.durable) == 0, "ok waits for hints");
  }

  void end(Model& m) {
    m.has_ended = true;
    OriginMachine& ended = m.machine;
    for (const Effects& late :
         {ended.on_answer(ended.round(), 1, Answer::WrongRing),
          ended.on_hint(ended.round(), 1, true), ended.on_stored(m.sync_round, false),
          ended.on_timeout(0), ended.on_deadline()})
      hold(late.step == Step::Wait && late.hints == 0, "nothing follows the end");
  }

  const Bug bug_;
  std::unordered_map<Model, bool, ModelHash> seen_;
};

TEST_CASE("origin explorer: every order of events keeps the rules", "[replication][write]") {
  Explorer explorer;
  const Plan plans[] = {
      {1, 0, 0, 0b001},                             // the only owner
      {1, 0, 0b110, 0b111, true},                   // any
      {1, 0, 0b110, 0b111},                         // one
      {2, 0, 0b110, 0b111},                         // quorum
      {2, 0, 0b110, 0b011},                         // an owner is down
      {2, 0, 0b110, 0b111, false, true},            // a retry with a stamp
      {3, 0, 0b110, 0b111},                         // all
      {{{0b011, 1}, {0b110, 1}}, 0, 0b110, 0b111},  // a hand-over
      {2, std::nullopt, 0b110, 0b111},              // a batch's set, at a node that is no owner
  };
  for (const Plan& plan : plans) {
    explorer.explore(plan);
    INFO("plan " << &plan - plans);
    REQUIRE(explorer.broken == std::string());
  }
  CAPTURE(explorer.visited);
  CHECK(explorer.states.size() == static_cast<std::size_t>(OriginMachine::State::Ended) + 1);
  CHECK(explorer.steps.size() == static_cast<std::size_t>(Step::End) + 1);
}

TEST_CASE("origin explorer: finds planted bugs", "[replication][write]") {
  const std::pair<Bug, std::string> bugs[] = {
      {Bug::OldAckCounts, "an earlier round changes nothing"},
      {Bug::FailedDiskCounts, "ok has the level's copies"},
      {Bug::SilenceIsRefusal, "a declined write is nowhere"},
      {Bug::NoConfirmation, "ok is confirmed"},
      {Bug::NoHints, "each absent owner gets its hint"},
      {Bug::NoTimeout, "it ends"},
      {Bug::NoRelay, "other centres get the write"},
      {Bug::SecondReply, "one reply"},
  };
  for (const auto& bug : bugs) {
    Explorer explorer(bug.first);
    explorer.explore({bug.first == Bug::NoConfirmation ? 2U : 1U, 0, 0b010, 0b011});
    CHECK(explorer.broken == bug.second);
  }
}

}  // namespace
}  // namespace parley::replication
