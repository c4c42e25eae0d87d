#include "membership/driver/clock_witnesses.h"

#include <algorithm>
#include <set>
#include <span>
#include <utility>

#include "membership/peer_calls.h"

namespace parley::membership {
namespace {

constexpr std::size_t kSpareWitnesses = 2;
// The majority is sought among so many members. Further ones are asked a few at a time, for the one
// answer that a request may need.
constexpr std::size_t kNearWitnesses = 2 * PeerClocks::kSamplesMost;
// A node asks about one question in this time at most, unless it needs only a few answers.
constexpr Duration kQuestionInterval = 250us;
constexpr std::size_t kUnpacedWitnesses = 2;
// A member that was slow or silent this long ago is waited for again.
constexpr Duration kWitnessMemory = 2s;
// After this pause a failed question is repeated, and a silent member is joined by another one.
constexpr Duration kWitnessPause = 20ms;
constexpr Duration kMaxWitnessWait = 250ms, kWitnessTimeout = 10s;

}  // namespace

void visit_peers(const View& view, const PeerClocks& clocks,
                 const std::function<bool(const NodeRecord&)>& visit) {
  const Member* const self = view.find(view.self);
  const auto first = self == nullptr ? 0 : static_cast<std::size_t>(self - view.members.data());
  std::set<std::uint64_t> machines;
  for (std::size_t i = 0; i < view.members.size(); ++i) {
    const Member& member = view.members[(first + i) % view.members.size()];
    if (&member != self && !member.is_up()) continue;
    if (clocks.shares_machines() && !machines.insert(member.record.ring.machine_id()).second)
      continue;
    if (&member != self && !visit(member.record)) return;
  }
}

std::size_t ClockWitnesses::seats() const {
  return clocks_.seats(world_.local.records.member_count(), scope_ == Scope::OwnDc);
}

bool ClockWitnesses::wait(ClockComparison request) {
  if (scope_ == Scope::Cluster && seats() < 2) answered_until_ = world_.loop.now();
  if (views_.latest() == nullptr || views_.latest()->members.size() < 2) return false;
  if (seats() < 2) return false;
  const Instant now = world_.loop.now();
  const Instant impatient_at =
      now + std::min(request.timeout.value_or(kMaxWitnessWait), (request.deadline - now) / 2);
  waiters_.push_back({++last_number_, impatient_at, std::move(request)});
  step_soon();
  return true;
}

void ClockWitnesses::step_soon() {
  if (std::exchange(is_step_posted_, true)) return;
  world_.loop.post(alive_.guard([this] {
    is_step_posted_ = false;
    step();
  }));
}

void ClockWitnesses::step() {
  if (waiters_.empty()) return;
  const Instant now = world_.loop.now();
  Instant next = now + kWitnessPause;
  const std::size_t wanted = seats() / 2;
  const auto asked = ask_enough(wanted, next);
  const std::uint64_t by_one = answered_by(1), by_majority = answered_by(wanted),
                      by_enough = asked.size() < wanted ? answered_by(asked.size()) : by_majority;
  std::map<Duration, std::uint64_t> by_quick;  // for each timeout, of which there are few
  const bool is_settling = is_settling_();
  std::vector<std::pair<std::function<void(bool)>, bool>> ended;
  for (Waiter& waiter : waiters_) {
    bool has_waited = waiter.number <= by_enough || now >= waiter.impatient_at;
    if (const auto& timeout = waiter.request.timeout; timeout && !has_waited) {
      const auto [known, is_new] = by_quick.try_emplace(*timeout);
      if (is_new) known->second = answered_by_quick(asked, *timeout);
      has_waited = waiter.number <= known->second;
    }
    const bool needs_majority = waiter.request.needs_majority;
    const bool has_min = needs_majority ? waiter.number <= by_majority
                                        : waiter.number <= by_one || !waiter.request.needs_peer;
    const bool has_too_few = asked.size() < (needs_majority ? wanted : 1);
    const bool has_failed = now >= waiter.request.deadline || (!has_min && has_too_few);
    const bool is_overdue = waiter.request.timeout && now >= waiter.impatient_at;
    if (has_failed || (has_min && has_waited && (!is_settling || is_overdue))) {
      ended.emplace_back(std::exchange(waiter.request.done, nullptr), !has_failed);
    } else {
      next =
          std::min(next, now < waiter.impatient_at ? waiter.impatient_at : waiter.request.deadline);
    }
  }
  std::erase_if(waiters_, [](const Waiter& one) { return !one.request.done; });
  if (waiters_.empty()) {
    timer_.cancel();
    std::erase_if(witnesses_, [now](const auto& one) {
      return !one.second.is_asked && now - one.second.ended > kWitnessMemory;
    });
  } else {
    timer_.at(next, [this] { step(); });
  }
  // Any of them may destroy this object.
  for (const auto& [done, is_compared] : ended) done(is_compared);
}

void ClockWitnesses::note_majority() {
  const std::size_t wanted = seats() / 2;
  std::vector<Instant> times;
  for (const auto& [node, witness] : witnesses_) {
    if (witness.answered_until > answered_until_) times.push_back(witness.answered_until);
  }
  if (wanted == 0 || times.size() < wanted) return;
  std::ranges::sort(times, std::greater());
  answered_until_ = times[wanted - 1];
}

// This and the next one return the number of the last waiter that has these answers.
std::uint64_t ClockWitnesses::answered_by(std::size_t count) const {
  if (count == 0) return last_number_;
  std::vector<std::uint64_t> numbers;
  numbers.reserve(witnesses_.size());
  for (const auto& [node, witness] : witnesses_) numbers.push_back(witness.answered);
  std::ranges::sort(numbers, std::greater());
  return count <= numbers.size() ? numbers[count - 1] : 0;
}

std::uint64_t ClockWitnesses::answered_by_quick(const std::vector<const Witness*>& asked,
                                                Duration timeout) const {
  const Instant now = world_.loop.now();
  std::uint64_t number = last_number_;
  for (const Witness* one : std::span(asked).first(std::min(asked.size(), kNearWitnesses))) {
    if (std::ranges::min(one->round_trips) < timeout &&
        now - one->silent_since.value_or(now) < timeout)
      number = std::min(number, one->answered);
  }
  return number;
}

// Returns the members that it counts on, and lowers `next` to when another question is due.
std::vector<const ClockWitnesses::Witness*> ClockWitnesses::ask_enough(std::size_t wanted,
                                                                       Instant& next) {
  const Instant now = world_.loop.now();
  const Duration interval =
      kQuestionInterval * static_cast<int>(wanted - std::min(wanted, kUnpacedWitnesses));
  std::vector<const Witness*> all;
  std::size_t prompt = 0;
  if (views_.latest() == nullptr) return all;
  visit_peers(*views_.latest(), clocks_, [&](const NodeRecord& peer) {
    if (scope_ == Scope::OwnDc && peer.ring.dc != views_.latest()->self_dc) return true;
    Witness& witness = witnesses_[peer.node];
    all.push_back(&witness);
    if (!witness.has_failed && !(witness.is_asked && now - witness.asked >= kWitnessPause))
      ++prompt;
    if (!witness.is_asked && witness.answered < last_number_) {
      const Instant due = witness.asked + (witness.has_failed ? kWitnessPause : interval);
      if (now >= due) {
        ask(peer, witness);
      } else {
        next = std::min(next, due);
      }
    }
    return prompt < (all.size() < kNearWitnesses ? wanted : kUnpacedWitnesses) + kSpareWitnesses;
  });
  return all;
}

void ClockWitnesses::ask(const NodeRecord& peer, Witness& witness) {
  witness.is_asked = true;
  witness.asked = world_.loop.now();
  const bool is_forgotten = witness.asked - witness.ended > kWitnessMemory;
  if (is_forgotten) witness.round_trips = {};
  if (is_forgotten || !witness.silent_since) witness.silent_since = witness.asked;
  auto done = [this, &witness, number = last_number_](const Status& answer) {
    witness.is_asked = false;
    witness.has_failed = !answer;
    witness.ended = world_.loop.now();
    if (!witness.has_failed) {
      witness.answered = number;
      witness.answered_until = witness.asked;
      note_majority();
      witness.silent_since.reset();
      witness.round_trips = {witness.round_trips[1], witness.ended - witness.asked};
    }
    // Failures come in crowds, and a step looks at every witness.
    witness.has_failed ? step_soon() : step();
  };
  world_.rpc.call(kClock, {peer.peer(), {}, kWitnessTimeout}, {}, alive_.guard(done));
}

}  // namespace parley::membership
