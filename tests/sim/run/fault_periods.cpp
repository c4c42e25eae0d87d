#include "tests/sim/run/fault_periods.h"

#include <algorithm>
#include <cmath>

#include "api/admin/fault_desk.h"
#include "tests/sim/dcs/dcs.h"
#include "tests/sim/run/scene.h"

namespace parley::sim {
namespace {

// No run has a membership.max_clock_offset below 4 s, and two clocks may err in opposite ways.
constexpr Duration kMaxHarmlessOffset = 1500ms;
// A sample of a clock, or a client's comparison with it, is used for ten seconds.
constexpr Duration kMaxSampleAge = 10s;
// The mark of a purge may be a little ahead of all clocks.
constexpr Duration kMaxMarkLead = 1s;

}  // namespace

void FaultPeriods::look() {
  for (const auto& node : scene_.nodes) names_at_[node->address()].insert(node->name());
  look_at_views();
  look_at_clocks();
}

void FaultPeriods::look_at_views() {
  if (!scene_.dcs) return;
  const Instant now = scene_.world.now();
  for (const auto& node : scene_.nodes) {
    NodeState& state = nodes_[node->name()];
    LastView& last = state.view;
    // Another disk may have brought any earlier view.
    const bool is_unknown = scene_.history.losses().reach(node->name(), last.seen);
    if (const auto view = node->view()) {
      last = {now, view->dc_name(view->self_dc).empty() ||
                       view->layout->leaving_dcs.contains(view->self_dc)};
    }
    const bool may_lack = scene_.dcs->changes_amid_calls() && !scene_.is_lost(*node);
    state.no_dc.set(may_lack && (is_unknown || last.lacks_dc), now);
  }
}

void FaultPeriods::look_at_clocks() {
  const Instant now = scene_.world.now();
  const WallTime right = fake::wall_at(now);
  std::set<std::string> wrong;
  for (const auto& node : scene_.nodes) {
    NodeState& state = nodes_[node->name()];
    const Duration lead = 1ms * (node->wall().millis - right.millis);
    const Duration last_lead = std::exchange(state.lead, lead);
    state.max_shown = std::max(state.max_shown, fake::wall_at(now + std::max(last_lead, lead)));
    state.has_shown_future.set(state.max_shown > right, now);
    if (std::chrono::abs(lead) > kMaxHarmlessOffset) wrong.insert(node->name());
    // An operator's fault may slow down the trips by which clocks are compared.
    const api::FaultDesk* desk = node->fault_desk();
    const bool has_fault = desk != nullptr && !desk->faults().empty();
    state.inexact_clock.set(lead != 0ms || node->host().frozen() || has_fault, now);
  }
  once_wrong_.insert(wrong.begin(), wrong.end());
  for (const auto& node : scene_.nodes) {
    // Two wrong clocks may be the majority of those that a node has heard.
    nodes_[node->name()].wrong_clock.set(
        wrong.size() > 1 || wrong.contains(node->name()) || has_stale_samples(*node), now);
  }
}

// docs/internals/membership.md: old samples count while their members are silent. To outvote a
// right clock takes two of them, or a standstill of the node that keeps them.
bool FaultPeriods::has_stale_samples(SimProcess& node) const {
  if (!node.ready() || (once_wrong_.size() < 2 && node.host().frozen_for({}) == 0ms)) return false;
  const double off = node.metrics().total("membership_clock_off_seconds").value_or(0);
  return std::abs(off) > to_seconds(kMaxHarmlessOffset);
}

// An address that no node has had may be that of any node's copy.
bool FaultPeriods::was_asked(const std::string& node, const CallRoute& call) const {
  return call.asked.empty() || std::ranges::any_of(call.asked, [&](const std::string& address) {
           const auto names = names_at_.find(address);
           return names == names_at_.end() || names->second.contains(node);
         });
}

bool FaultPeriods::takes_part(const std::string& node, const CallRoute& call) const {
  return was_asked(node, call) || scene_.history.may_hold(node, call.key);
}

// A stamp follows the earlier ones of its key, and the mark of a purge, which any node may set.
// Only at `any` does a node stamp a key that it does not own.
bool FaultPeriods::may_have_dated(const std::string& node, const std::string& key) const {
  const History& history = scene_.history;
  if (scene_.has(Feature::Purges) || history.may_hold(node, key)) return true;
  return std::ranges::any_of(history.writes(), [&](const WriteRecord& write) {
    return write.key == key && (write.at_default || write.level == "any") &&
           was_asked(node, history.route_of(write));
  });
}

bool FaultPeriods::may_lack_dc(const CallRoute& call) {
  look_at_views();
  return std::ranges::any_of(nodes_, [&](const auto& node) {
    return call.begun <= node.second.no_dc.until && was_asked(node.first, call);
  });
}

bool FaultPeriods::may_refuse_stamp(const CallRoute& call) {
  look();
  return std::ranges::any_of(nodes_, [&](const auto& node) {
    return call.begun - kMaxSampleAge <= node.second.wrong_clock.until &&
           takes_part(node.first, call);
  });
}

bool FaultPeriods::may_be_dated(const CallRoute& call, WallTime date) {
  look();
  const Instant since = call.begun - kMaxSampleAge;
  const WallTime shown{date.millis - to_millis(kMaxMarkLead)};
  const bool is_past = shown <= fake::wall_at(scene_.world.now());
  return std::ranges::any_of(nodes_, [&](const auto& node) {
    const NodeState& state = node.second;
    if (!is_past && shown > state.max_shown) return false;
    return (since <= state.inexact_clock.until && takes_part(node.first, call)) ||
           (since <= state.has_shown_future.until && may_have_dated(node.first, call.key));
  });
}

}  // namespace parley::sim
