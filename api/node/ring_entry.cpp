#include "api/node/ring_entry.h"

#include "membership/node_address.h"

namespace parley::api {
namespace {

constexpr Duration kLogInterval = 5s;

void warn_of_damage(const repair::Comparisons& compared, const Logger& log) {
  if (compared.damaged_there == 0) return;
  log.warn("node.new_epochs_only", {{"damaged_copies", compared.damaged_there}});
}

}  // namespace

bool trusts_earlier_lives(const repair::Comparisons& compared, const Logger& log) {
  warn_of_damage(compared, log);
  return compared.vouch_for_earlier_lives();
}

bool copies_again(ring::RingStatus status, Duration took, Duration took_before) {
  constexpr Duration kShort = 1s;
  return status == ring::RingStatus::Joining && took > kShort && took + took / 3 < took_before;
}

RingEntry::RingEntry(RingEntryWorld world)
    : world_(std::move(world)),
      log_timer_(world_.loop),
      consent_({world_.loop, world_.gossiper, world_.self, world_.log, [this] { await_copies(); },
                [this] { end(); }, [this] { return state(); }}) {}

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
    if (stopping_) return;  // the next life rebuilds anew
    const Duration took = world_.loop.now() - begun;
    if (copies_again(world_.gossiper.ring_status(), took, took_before)) {
      return world_.repair.when_compared_anew(after_copying(took));
    }
    consent_.on_copied();
  });
}

// Every write that was acked with this node's word is on another owner too, or was asked for at a
// level that one lost disk may lose; what all co-owners had is here now, but for copies that are
// damaged there (those met are counted): a write that only such copies hold is missing here too.
void RingEntry::end() {
  if (!trusts_) warn_of_damage(world_.repair.comparisons(), world_.log);
  world_.mark.end([this] {
    log_timer_.cancel();
    world_.serves();
  });
}

void RingEntry::stop() {
  stopping_ = true;
  consent_.stop();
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
    text += before + node_address(member->record) + (member->is_up() ? "" : " (down)");
    if (member->is_link_broken)
      text += " (no connection to its port " + std::to_string(member->record.peer_port) + ")";
    before = ", ";
  }
  return text;
}

}  // namespace parley::api
