#include "api/node/ring_entry.h"

#include "api/node/consent/arrival.h"
#include "membership/consent/steps.h"

namespace parley::api {
namespace {

constexpr Duration kLogInterval = 5s;
constexpr Duration kRingPoll = 200ms;

void warn_of_damage(const repair::Comparisons& compared, const Logger& log) {
  if (compared.damaged_there == 0) return;
  log.warn("node.new_epochs_only", {{"damaged_copies", compared.damaged_there}});
}

}  // namespace

bool trusts_earlier_lives(const repair::Comparisons& compared, const Logger& log) {
  warn_of_damage(compared, log);
  return compared.vouch_for_earlier_lives();
}

RingEntry::RingEntry(RingEntryWorld world)
    : world_(std::move(world)), log_timer_(world_.loop), ring_timer_(world_.loop) {}

void RingEntry::start() {
  log_state();
  await_copies();
}

void RingEntry::await_copies() { world_.repair.when_compared(after_copying(Duration::max())); }

std::function<void()> RingEntry::after_copying(Duration took_before) {
  return lifetime_.guard([this, took_before, begun = world_.loop.now()] {
    if (world_.repair.comparisons().vouch_for_earlier_lives()) {
      trusts_ = true;
      world_.replication.trust_earlier_lives();
    }
    const Duration took = world_.loop.now() - begun;
    if (!stopping_ && Arrival::copies_again(world_.gossiper.ring_status(), took, took_before)) {
      return world_.repair.when_compared_anew(after_copying(took));
    }
    advance(true);
  });
}

void RingEntry::advance(bool has_all) {
  if (stopping_) return;  // the next life rebuilds anew
  const auto view = world_.gossiper.view();
  // Under a layout it serves first, and then the change goes on.
  if (view && view->layout && has_all) return end();
  const Arrival arrival{world_.gossiper.ring_status(), view && view->others_serve(), has_all};
  switch (arrival.next()) {
    case Arrival::Step::Wait: return look_again(has_all);
    case Arrival::Step::Enter: return enter();
    case Arrival::Step::StepBack: return step_back();
    case Arrival::Step::Serve: return end();
  }
}

// What was copied counts for the present step only.
void RingEntry::look_again(bool has_all) {
  ring_timer_.after(kRingPoll, [this, has_all, status = world_.gossiper.ring_status()] {
    if (world_.gossiper.ring_status() == status) advance(has_all);
  });
}

void RingEntry::enter() {
  world_.gossiper.consent().enter_ring();
  if (world_.gossiper.ring_status() != ring::RingStatus::Entering) return look_again(true);
  world_.log.info("node.enters_ring", {{"node", world_.self}});
  await_copies();
  look_again(false);
}

void RingEntry::step_back() {
  world_.gossiper.consent().step_back();
  world_.log.warn("node.steps_back", {{"node", world_.self}, {"state", state()}});
  await_copies();
}

// Every write that was acked with this node's word is on another owner too, or was asked for at a
// level that one lost disk may lose; what all co-owners had is here now, but for copies that are
// damaged there (those met are counted): a write that only such copies hold is missing here too.
void RingEntry::end() {
  ring_timer_.cancel();  // from here on nothing is missing, whoever goes away
  has_all_ = true;
  if (!trusts_) warn_of_damage(world_.repair.comparisons(), world_.log);
  world_.mark.end([this] {
    log_timer_.cancel();
    world_.serves();
  });
}

void RingEntry::stop() {
  stopping_ = true;
  const bool enters = world_.gossiper.ring_status() == ring::RingStatus::Entering;
  if (enters && !has_all_) world_.gossiper.consent().step_back();
}

void RingEntry::log_state() {
  const std::string now = state();
  if (now != logged_) world_.log.info("node.rebuilding", {{"state", now}});
  logged_ = now;
  log_timer_.after(kLogInterval, [this] { log_state(); });
}

std::string RingEntry::state() const {
  return "rebuilding: " + describe(world_.repair.comparisons(), world_.gossiper.view());
}

std::string describe(const repair::Comparisons& compared, const membership::ViewPtr& view) {
  if (!compared.known) return "no ring yet";
  std::string text = std::to_string(compared.co_owners - compared.missing.size()) + " of " +
                     std::to_string(compared.co_owners) + " co-owners compared";
  const char* before = "; missing: ";
  for (const NodeId& node : compared.missing) {
    const auto* member = view ? view->find(node) : nullptr;
    if (member == nullptr) continue;
    text += before + member->record.address + (member->is_up() ? "" : " (down)");
    before = ", ";
  }
  return text;
}

}  // namespace parley::api
