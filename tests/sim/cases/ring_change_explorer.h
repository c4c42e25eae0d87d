// Every interleaving of a node that joins, leaves or shifts on the ring while a key is written and
// read at levels that must meet. Production decides what a node makes of a record, and when the
// mover may go on.
//
// Steps, in any order: the mover goes on or steps back; another node hears of a record; a node
// saves what it knows, or crashes and knows what it had saved; two nodes compare their data; a copy
// of the write is admitted, and stored; the write begins again under another plan, as when a reader
// repairs; a node without the acknowledged write answers a read. Enough of these are a loss.
//
// A mover that is removed is only cut off from those who remove it, and hears nothing: it goes on
// taking requests that were planned with it, as if everybody else reached it.
//
// Left out: hints, a node that crashes when it has joined, and one that comes back while it is
// being removed.
//
// What keeps the states few: two nodes compare as soon as they may, for whoever compares later
// finds more, and what they find counts when the mover goes on, which waits for it.
#pragma once

#include <algorithm>
#include <bit>
#include <cstring>
#include <deque>
#include <string>
#include <utility>
#include <vector>

#include "membership/consent/removal_steps.h"
#include "node/consent/arrival.h"
#include "node/consent/departure.h"
#include "tests/sim/cases/ring_change_state.h"
#include "tests/sim/cases/seen_prints.h"

namespace parley::sim::ring_explorer {

// A rule that is switched off.
//
// One rule of production is not among them. A request is refused where the other owners of its key
// differ (`same_owners`): here it is enough that a node refuses what it does not own.
enum class Without : std::uint8_t {
  Nothing,
  GainersWait,
  SecondCopy,
  SaveBeforeComparing,
  CheckOnArrival,
  CheckAfterDelay,
  CopiesOfThisAttempt,
  DurableLeft,
  AnyCopy,
  SeveralSources,
  DisplacedSource,
  SourceKnowsStep,
  ReadsFollowRing,
};

struct Scope {
  Way way = Way::Joins;
  std::size_t records_most = kRecordsMost;
  Without without = Without::Nothing;
  bool repeats = true;  // a write may begin again under another plan
  bool reduced = true;
  LevelKind write = LevelKind::Quorum, read = LevelKind::Quorum;
  Nodes absent = 0;  // then the change also alters how many replicas a key has
};

class RingExplorer {
 public:
  explicit RingExplorer(const Scope& scope) : scope_(scope), deciders_(scope.way, scope.absent) {}

  // The shortest story in which a read misses an acknowledged write; empty: there is none.
  std::string find_loss() {
    visit(State{}, {});
    while (!open_.empty() && !lost_) {
      const auto [state, from] = open_.front();
      open_.pop_front();
      from_ = from;
      go_on(state);
    }
    return lost_ ? story() : std::string();
  }
  std::size_t states() const { return trail_.size(); }

 private:
  struct Trail {
    std::uint32_t from = 0;
    Event event;
  };

  bool lacks(Without rule) const { return scope_.without == rule; }
  const Known& known(const State& state, std::size_t node) const {
    const std::size_t number = state.nodes[node].knows;
    return deciders_.known(node, number, state.phases[number]);
  }

  void visit(State state, Event event) {
    if (lost_) return;
    if (scope_.reduced) compare_all(state);
    State other = state;
    other.swap_owners();
    if (std::memcmp(&other, &state, sizeof state) < 0) {
      state = other;
      event.swapped = true;
    }
    if (!seen_.insert(state.print())) return;
    trail_.push_back({from_, event});
    open_.emplace_back(state, static_cast<std::uint32_t>(trail_.size() - 1));
  }
  void lose(const Event& event) {
    if (lost_) return;
    lost_ = true;
    trail_.push_back({from_, event});
  }
  std::string story() const {
    std::vector<Event> events;
    for (std::size_t i = trail_.size() - 1; i != 0; i = trail_[i].from) {
      events.push_back(trail_[i].event);
    }
    std::string out;
    bool swapped = false;
    for (auto event = events.rbegin(); event != events.rend(); ++event) {
      out += to_text(*event, swapped) + "\n";
      swapped = swapped != event->swapped;
    }
    return out;
  }

  void go_on(const State& state) {
    for (std::size_t node = 0; node < kNodes; ++node) {
      if (!deciders_.is_there(node)) continue;
      if (node != kMover) hear(state, node);
      save(state, node);
      crash(state, node);
      if (state.write.planned != Request::kAcknowledged) {
        admit(state, node);
        store(state, node);
      } else if (!has(state.holds | state.read.answered, node)) {
        read(state, node);
      }
      for (std::size_t peer = 0; peer < kNodes && !scope_.reduced; ++peer) {
        if (!may_compare(state, node, peer)) continue;
        State next = state;
        compare(next, node, peer);
        visit(next, {Act::Compare, node, peer});
      }
    }
    if (state.phase() == Phase::After) return;
    switch (scope_.way) {
      case Way::Joins: return join(state);
      case Way::IsRemoved: return remove(state);
      case Way::Leaves:
      case Way::Grows:
      case Way::Shrinks: return leave(state);
    }
  }

  // What nodes know of the mover.

  // By the first `count` records.
  static bool was_told(const State& state, std::size_t count, Phase phase) {
    const auto end = state.phases.begin() + static_cast<std::ptrdiff_t>(count);
    return std::find(state.phases.begin(), end, phase) != end;
  }
  void learn(State& state, std::size_t node, std::size_t number) const {
    Local& local = state.nodes[node];
    const auto stage = known(state, node).stage;
    local.knows = static_cast<std::uint8_t>(number);
    const bool again = was_told(state, number, Phase::Between);
    const bool keeps = lacks(Without::CopiesOfThisAttempt) && again;
    if (known(state, node).stage != stage && !keeps) local.compared = 0;
    if (local.saving == kNone) local.saving = local.knows;
  }
  void hear(const State& state, std::size_t node) {
    const std::size_t held = state.nodes[node].knows;
    for (std::size_t number = 0; number < state.records; ++number) {
      if (!deciders_.heeds(held, state.phases[held], number, state.phases[number])) continue;
      State next = state;
      learn(next, node, number);
      visit(next, {Act::Hear, node, number});
    }
  }
  void save(const State& state, std::size_t node) {
    if (state.nodes[node].saving == kNone || has(state.first, node)) return;
    State next = state;
    Local& local = next.nodes[node];
    local.disk = std::exchange(local.saving, kNone);
    if (has(next.second, node)) {
      drop(next.second, node);
      add(next.first, node);
    }
    if (local.knows != local.disk) local.saving = local.knows;
    visit(next, {Act::Save, node});
  }
  // As View::ring_saved.
  bool is_saved(const State& state, std::size_t node) const {
    const Local& local = state.nodes[node];
    const Known& disk = deciders_.known(node, local.disk, state.phases[local.disk]);
    return disk.step == known(state, node).step;
  }

  void crash(const State& state, std::size_t node) {
    State next = state;
    Local& local = next.nodes[node];
    for (Nodes* copies : {&next.first, &next.second, &next.delayed}) drop(*copies, node);
    if (!has(state.have_all, node)) drop(next.gained, node);
    local.compared = 0;
    local.saving = kNone;
    if (node != kMover || scope_.way == Way::IsRemoved) {
      local.knows = local.disk;
    } else {
      const bool joins = scope_.way == Way::Joins;
      if (joins && state.phase() == Phase::After) return;
      // A joining node begins again. A leaving one goes on where it was, and never stays if it had
      // written that it leaves for good.
      Phase phase = joins ? Phase::Before : state.phases[local.disk];
      const bool has_shifted = is_shift(scope_.way) && phase == Phase::After;
      if (has_shifted) return;  // it says the same again
      if (phase == Phase::After || state.farewell != Farewell::None) phase = Phase::Between;
      if (state.farewell != Farewell::None) next.farewell = Farewell::OfEarlierLife;
      if (!tell(next, phase)) return;
      local.disk = local.knows;
      local.saving = kNone;
    }
    visit(next, {Act::Crash, node});
  }

  // Comparing.

  bool may_compare(const State& state, std::size_t node, std::size_t peer) const {
    if (!deciders_.is_there(node) || !deciders_.is_there(peer)) return false;
    const bool all_gain = is_shift(scope_.way);
    if (node == peer || (!all_gain && (scope_.way == Way::Joins) != (node == kMover))) return false;
    if (scope_.way == Way::IsRemoved && peer == kMover) return false;
    const Local& local = state.nodes[node];
    if (local.knows != state.newest()) return false;
    if (has(local.compared, peer) || has(state.have_all, node)) return false;
    const Known& own = known(state, node);
    if (lacks(Without::SourceKnowsStep)) return true;
    if (own.digests[peer] != known(state, peer).digests[node]) return false;
    if (own.digests[peer] == own.ring) return true;
    return is_saved(state, node) && (is_saved(state, peer) || lacks(Without::SaveBeforeComparing));
  }
  // Are the copies of this peer taken? X and Y change their names, so the one source that a
  // weakened protocol may choose is whichever of them lacks the write.
  bool is_source(const State& state, std::size_t peer) const {
    if (lacks(Without::AnyCopy)) return false;
    if (lacks(Without::SeveralSources)) return has(state.holds, kX) && has(state.holds, kY);
    return !lacks(Without::DisplacedSource) || peer != deciders_.displaced();
  }
  void compare(State& state, std::size_t node, std::size_t peer) const {
    const Known& own = known(state, node);
    Nodes& compared = state.nodes[node].compared;
    if (has(state.holds, peer) && has(own.sharers, peer) && is_source(state, peer)) {
      add(scope_.reduced ? state.gained : state.holds, node);
    }
    add(compared, peer);
    const bool tells = node != kMover || is_shift(scope_.way);
    if (tells && (compared & own.peers) == own.peers) {
      compared = 0;
      add(state.have_all, node);
    }
  }
  void compare_all(State& state) const {
    for (std::size_t node = 0; node < kNodes; ++node) {
      for (std::size_t peer = 0; peer < kNodes; ++peer) {
        if (may_compare(state, node, peer)) compare(state, node, peer);
      }
    }
  }

  // The mover.

  bool tell(State& state, Phase phase, std::size_t teller = kMover) const {
    if (state.records >= scope_.records_most) return false;
    state.phases[state.records++] = phase;
    state.have_all = state.gained = 0;
    learn(state, teller, state.newest());
    return true;
  }
  void move(State next, Phase phase, std::size_t teller = kMover) {
    if (phase != Phase::Before || lacks(Without::CopiesOfThisAttempt)) next.holds |= next.gained;
    if (tell(next, phase, teller)) visit(next, {Act::Move, teller, at(phase)});
  }
  Phase second() const { return lacks(Without::SecondCopy) ? Phase::After : Phase::Between; }

  void join(const State& state) {
    const Nodes needed = known(state, kMover).peers;
    const bool has_all = (state.nodes[kMover].compared & needed) == needed;
    const auto status = deciders_.status(state.phase());
    using node::Arrival;
    // In the second case another node goes away before the mover hears that it has all.
    for (const Arrival seen : {Arrival{status, true, has_all}, Arrival{status, false, false}}) {
      switch (seen.next()) {
        case Arrival::Step::Wait: break;
        case Arrival::Step::Enter: move(state, second()); break;
        case Arrival::Step::StepBack: move(state, Phase::Before); break;
        case Arrival::Step::Serve: move(state, Phase::After); break;
      }
    }
  }
  // Whose word the mover waits for, its own among them where it stays.
  Nodes takers() const {
    const auto others = static_cast<Nodes>((one(kX) | one(kY) | one(kSpare)) & ~scope_.absent);
    return is_shift(scope_.way) ? static_cast<Nodes>(others | one(kMover)) : others;
  }
  // Or shift.
  void leave(const State& state) {
    using node::Departure;
    if (state.farewell == Farewell::Written) return move(state, Phase::After);
    Departure::Seen seen;
    seen.status = deciders_.status(state.phase());
    seen.others_serve = true;
    seen.others_have_all = state.have_all == takers();
    seen.may_stay = state.farewell == Farewell::None;
    seen.is_closed = true;  // matters for hints
    const auto step = Departure().next(Instant{}, seen);
    if (step == Departure::Step::HandOver) move(state, second());
    if (step == Departure::Step::End && lacks(Without::DurableLeft)) move(state, Phase::After);
    if (step == Departure::Step::End && !lacks(Without::DurableLeft)) {
      State next = state;
      next.farewell = Farewell::Written;
      visit(next, {Act::Farewell, kMover});
    }
    seen.others_serve = false;
    if (Departure().next(Instant{}, seen) == Departure::Step::StepBack) move(state, Phase::Before);
  }

  // Any of the others takes the next step.
  void remove(const State& state) {
    const bool have_all = state.have_all == takers();
    const auto next =
        membership::next_step({deciders_.status(state.phase()), false, true, have_all});
    if (!next) return;
    const Phase phase = *next == ring::RingStatus::Dropped ? second() : Phase::After;
    for (const std::size_t teller : {kX, kY, kSpare}) {
      if (deciders_.is_there(teller) && state.nodes[teller].knows == state.newest())
        move(state, phase, teller);
    }
  }

  // The write and the read.

  const Plan& plan(LevelKind level, Phase phase) const {
    const bool early = lacks(Without::GainersWait) && phase == Phase::Between;
    return deciders_.plan(level, early ? Phase::After : phase);
  }
  // May a request reach the node that was planned in this phase?
  bool admits(const State& state, std::size_t node, Phase phase) const {
    if (!was_told(state, state.records, phase)) return false;
    if (!has(plan(LevelKind::Quorum, phase).up, node)) return false;
    const Known& own = known(state, node);
    return lacks(Without::CheckOnArrival) || (own.owns && own.admits[at(phase)]);
  }
  bool admits_read(const State& state, std::size_t node, Phase phase) const {
    const bool lags = lacks(Without::ReadsFollowRing) && phase == Phase::Between &&
                      state.phases[state.nodes[node].knows] == Phase::Between;
    return lags ? has(plan(scope_.read, Phase::Before).up, node) : admits(state, node, phase);
  }
  bool is_enough(const Request& request, LevelKind level) const {
    return static_cast<std::size_t>(std::popcount(request.answered)) >=
           plan(level, static_cast<Phase>(request.planned)).required;
  }

  static void to_disk(State& state, std::size_t node) {
    add(state.nodes[node].saving == kNone ? state.first : state.second, node);
  }
  void admit(const State& state, std::size_t node) {
    for (const Phase phase : kPhases) {
      if (!admits(state, node, phase)) continue;
      State next = state;
      if (state.write.planned != at(phase)) {
        // Only what somebody has is written again.
        const bool again = scope_.repeats && state.holds != 0;
        if (state.write.planned != kNone && !again) continue;
        next.write = {static_cast<std::uint8_t>(phase), 0};
        next.forget_copies();
      }
      if (has(next.write.answered | next.first | next.second | next.delayed, node)) continue;
      if (lacks(Without::CheckAfterDelay)) {
        State waits = next;
        add(waits.delayed, node);
        visit(waits, {Act::Delay, node, at(phase)});
      }
      to_disk(next, node);
      visit(next, {Act::Admit, node, at(phase)});
    }
  }
  void store(const State& state, std::size_t node) {
    State next = state;
    if (has(state.delayed, node)) {
      drop(next.delayed, node);
      to_disk(next, node);
      visit(next, {Act::GoOn, node});
      next = state;
    }
    if (!has(state.first, node)) return;
    drop(next.first, node);
    add(next.holds, node);
    add(next.write.answered, node);
    if (is_enough(next.write, scope_.write)) {
      next.write = {Request::kAcknowledged, 0};
      next.forget_copies();
    }
    visit(next, {Act::Store, node});
  }
  void read(const State& state, std::size_t node) {
    for (const Phase phase : kPhases) {
      if (!admits_read(state, node, phase)) continue;
      if (state.read.planned != kNone && state.read.planned != at(phase)) continue;
      State next = state;
      next.read.planned = static_cast<std::uint8_t>(phase);
      add(next.read.answered, node);
      const Event event{Act::Read, node, at(phase)};
      if (is_enough(next.read, scope_.read)) return lose(event);
      visit(next, event);
    }
  }

  const Scope scope_;
  const RingDeciders deciders_;
  SeenPrints seen_;
  std::deque<std::pair<State, std::uint32_t>> open_;
  std::vector<Trail> trail_;
  std::uint32_t from_ = 0;
  bool lost_ = false;
};

}  // namespace parley::sim::ring_explorer
