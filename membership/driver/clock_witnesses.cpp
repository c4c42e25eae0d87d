#include "membership/driver/clock_witnesses.h"

#include <algorithm>
#include <utility>

namespace parley::membership {
namespace {

constexpr std::size_t kMaxWitnesses = 2, kAskedWitnesses = 4;
// After this pause a failed question is repeated, and a silent member is joined by another one.
constexpr Duration kWitnessPause = 20ms;
constexpr Duration kMaxWitnessWait = 250ms, kWitnessTimeout = 10s;

}  // namespace

void visit_peers(const View& view, const std::function<bool(const NodeRecord&)>& visit) {
  const Member* const self = view.find(view.self);
  const auto first = self == nullptr ? 0 : static_cast<std::size_t>(self - view.members.data());
  for (std::size_t i = 0; i < view.members.size(); ++i) {
    const Member& member = view.members[(first + i) % view.members.size()];
    if (&member != self && member.is_up() && !visit(member.record)) return;
  }
}

bool ClockWitnesses::wait(ClockComparison request) {
  if (views_.latest() == nullptr || views_.latest()->members.size() < 2) return false;
  const Instant now = world_.loop.now();
  const Instant impatient_at = now + std::min(kMaxWitnessWait, (request.deadline - now) / 2);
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
  const std::size_t peers = ask_enough();
  const std::size_t wanted =
      std::min({kMaxWitnesses, world_.local.records.member_count() / 2, peers});
  const bool is_settling = is_settling_();
  std::vector<std::pair<std::function<void(bool)>, bool>> ended;
  Instant next = now + kWitnessPause;
  for (Waiter& waiter : waiters_) {
    const auto answers = static_cast<std::size_t>(std::ranges::count_if(
        witnesses_, [&](const auto& one) { return one.second.answered >= waiter.number; }));
    const bool has_min = answers > 0 || !waiter.request.needs_peer;
    const bool has_failed = now >= waiter.request.deadline || (!has_min && peers == 0);
    if (has_failed ||
        (has_min && !is_settling && (answers >= wanted || now >= waiter.impatient_at))) {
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
      return !one.second.is_asked && now - one.second.asked > kWitnessTimeout;
    });
  } else {
    timer_.at(next, [this] { step(); });
  }
  // Any of them may destroy this object.
  for (const auto& [done, is_compared] : ended) done(is_compared);
}

// Returns how many members it counts on.
std::size_t ClockWitnesses::ask_enough() {
  const Instant now = world_.loop.now();
  std::size_t all = 0, prompt = 0;
  if (views_.latest() == nullptr) return 0;
  visit_peers(*views_.latest(), [&](const NodeRecord& peer) {
    Witness& witness = witnesses_[peer.node];
    const bool is_overdue = now - witness.asked >= kWitnessPause;
    ++all;
    if (!witness.has_failed && !(witness.is_asked && is_overdue)) ++prompt;
    if (!witness.is_asked && witness.answered < last_number_ && (!witness.has_failed || is_overdue))
      ask(peer, witness);
    return prompt < kAskedWitnesses;
  });
  return all;
}

void ClockWitnesses::ask(const NodeRecord& peer, Witness& witness) {
  witness.is_asked = true;
  witness.asked = world_.loop.now();
  auto done = [this, &witness, number = last_number_](const Result<Bytes>& answer) {
    witness.is_asked = false;
    // The refusal of a release without this verb has its monotonic clock too.
    witness.has_failed = !answer && answer.error().code != ErrorCode::Unsupported;
    if (!witness.has_failed) witness.answered = number;
    step();
  };
  world_.rpc.call(peer.peer(), runtime::Verb::Clock, {}, kWitnessTimeout, alive_.guard(done));
}

}  // namespace parley::membership
