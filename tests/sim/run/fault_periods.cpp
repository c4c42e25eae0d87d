#include "tests/sim/run/fault_periods.h"

#include <algorithm>
#include <cmath>

#include "api/server/admin/fault_desk.h"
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
  look_at_views();
  look_at_clocks();
}

void FaultPeriods::look_at_views() {
  const bool begins_old = scene_.first_features() != membership::kFeatures;
  if (!begins_old && !scene_.dcs) return;
  const Instant now = scene_.world.now();
  bool is_any_old = false, any_lacks_dc = false;
  for (const auto& node : scene_.nodes) {
    if (scene_.is_lost(*node)) continue;
    LastView& last = views_[node->name()];
    // Another disk may have brought any earlier view.
    const bool is_unknown = scene_.history.losses().reach(node->name(), last.seen);
    if (const auto view = node->view()) {
      last = {now, !view->layout || !view->lacking(membership::Feature::Release4).empty(),
              !view->layout || view->dc_name(view->self_dc).empty() ||
                  view->layout->leaving_dcs.contains(view->self_dc)};
    }
    is_any_old = is_any_old || is_unknown || last.is_old;
    any_lacks_dc = any_lacks_dc || is_unknown || last.lacks_dc;
  }
  old_release_.set(begins_old && is_any_old, now);
  no_dc_.set(scene_.dcs && scene_.dcs->changes_amid_calls() && any_lacks_dc, now);
}

void FaultPeriods::look_at_clocks() {
  const Instant now = scene_.world.now();
  const WallTime right = fake::wall_at(now);
  const Duration last_lead = std::exchange(max_lead_, {});
  bool is_wrong = false, is_inexact = false;
  for (const auto& node : scene_.nodes) {
    const Duration lead = 1ms * (node->wall().millis - right.millis);
    max_lead_ = std::max(max_lead_, lead);
    if (std::chrono::abs(lead) > kMaxHarmlessOffset) {
      is_wrong = true;
      once_wrong_.insert(node->name());
    }
    // An operator's fault may slow down the trips by which clocks are compared.
    const api::FaultDesk* desk = node->fault_desk();
    is_inexact = is_inexact || lead != 0ms || node->host().frozen() ||
                 (desk != nullptr && !desk->faults().empty());
  }
  // Stamps and the marks of purges pass on what a clock has shown.
  max_shown_ = std::max(max_shown_, fake::wall_at(now + std::max(last_lead, max_lead_)));
  inexact_time_.set(is_inexact || max_shown_ > right, now);
  wrong_clock_.set(is_wrong || has_stale_samples(), now);
}

// docs/internals/membership.md: old samples count while their members are silent. To outvote a
// right clock takes two of them, or a standstill of the node that keeps them.
bool FaultPeriods::has_stale_samples() const {
  return std::ranges::any_of(scene_.nodes, [this](const auto& node) {
    if (!node->ready() || (once_wrong_.size() < 2 && node->host().frozen_for({}) == 0ms))
      return false;
    const double off = node->metrics().total("membership_clock_off_seconds").value_or(0);
    return std::abs(off) > to_seconds(kMaxHarmlessOffset);
  });
}

bool FaultPeriods::may_be_unlogged(Instant begun) {
  look_at_views();
  return begun <= old_release_.until;
}

bool FaultPeriods::may_lack_dc(Instant begun) {
  look_at_views();
  return begun <= no_dc_.until;
}

bool FaultPeriods::may_refuse_stamp(Instant begun) {
  look_at_clocks();
  return begun - kMaxSampleAge <= wrong_clock_.until;
}

bool FaultPeriods::may_be_dated(Instant begun, WallTime date) {
  look_at_clocks();
  return begun - kMaxSampleAge <= inexact_time_.until &&
         date.millis <= max_shown_.millis + to_millis(kMaxMarkLead);
}

}  // namespace parley::sim
