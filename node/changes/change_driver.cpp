#include "node/changes/change_driver.h"

#include <algorithm>

#include "membership/layout/change_leader.h"
#include "membership/layout/keyspace_edits.h"
#include "membership/node_address.h"
#include "membership/peer_calls.h"
#include "membership/placement.h"

namespace parley::node {
namespace {

using membership::Layout;
using membership::View;

// Without data a stage takes a few milliseconds. The longer it has lasted, the rarer the looks.
constexpr Duration kMinInterval = 10ms, kMaxInterval = 200ms;
constexpr Duration kTrashInterval = 1s;
constexpr Duration kWatchTime = 10s;
// After this, a hand-over that waits for a full disk, a silent node or a source steps back.
constexpr Duration kHandOverTimeout = 30s;

bool leads(const View& view) { return change_leader(view) == view.find(view.self); }

}  // namespace

ChangeDriver::ChangeDriver(const ChangeWorld& world, OwnPart& own)
    : world_(world), own_(own), steps_(world), calls_(world.loop, world.rpc), timer_(world.loop) {}

void ChangeDriver::view_changed() {
  if (world_.view() != nullptr) timer_.after(Duration{0}, [this] { look(); });
}

void ChangeDriver::look() {
  const auto view = world_.view();
  const Instant now = world_.loop.now();
  if (view == nullptr || (!leads(*view) && now >= watched_until_)) return;
  empty_trash(*view);
  if (view->change == nullptr) return;
  judge(view);
  timer_.after(std::clamp((now - begun_) / 4, kMinInterval, kMaxInterval), [this] { look(); });
  step(*view);
  ask(*view);
}

void ChangeDriver::enter_stage(const View& view) {
  if (std::exchange(stage_, stage_of(view)) == stage_of(view)) return;
  begun_ = world_.loop.now();
  ranges_ = moved_ranges(view);
  reports_.clear();
  asked_.clear();
  stage_lifetime_.reset();
}

void ChangeDriver::judge(const membership::ViewPtr& view) {
  enter_stage(*view);
  if (view == judged_view_ && reports_ == judged_reports_) return;
  if (std::exchange(judged_view_, view) != view) blocked_ = blocked_by(*view, ranges_);
  judged_reports_ = reports_;
  verdict_ = judge_change(*view, ranges_, reports_);
}

void ChangeDriver::ask(const View& view) {
  for (const membership::Member& member : view.members) {
    const NodeId node = member.record.node;
    const membership::ProgressRequest request{stage_, verdict_.awaited.contains(node)};
    if (!is_present(view, node)) reports_.erase(node);
    // Whoever hears a lost node again takes its word back.
    const bool is_asked =
        is_present(view, node) && (request.is_awaited || view.change->is_removal());
    if (!is_asked || !asked_.insert(node).second) continue;
    const auto heard = [this, node](const Result<membership::Progress>& report) {
      asked_.erase(node);
      reports_.erase(node);
      if (report) reports_[node] = *report;
    };
    if (node == view.self) {
      heard(own_.progress(request));
      continue;
    }
    calls_.call(membership::kPeerProgress, {member.record.peer(), node}, request,
                stage_lifetime_.guard(heard));
  }
}

void ChangeDriver::step(const View& view) {
  const bool is_blocked = !blocked_.empty();
  const bool is_due = !is_blocked && verdict_.awaited.empty();
  if (!hands_over(view)) {
    if (is_due) steps_.propose(view, membership::hand_over);
    return;
  }
  if (is_due) {
    return steps_.propose(
        view, [missed = verdict_.missed](Layout& layout) { end_change(layout, missed); });
  }
  const auto is_stuck = [this](const NodeId& node) {
    return !reports_.contains(node) || reports_.at(node).is_full;
  };
  const bool is_overdue =
      world_.loop.now() - begun_ > kHandOverTimeout &&
      (std::ranges::any_of(verdict_.awaited, is_stuck) || !verdict_.lacks_sources.empty());
  if (is_blocked || is_overdue) steps_.propose(view, membership::step_back);
}

void ChangeDriver::empty_trash(const View& view) {
  if (std::ranges::none_of(view.keyspaces, &membership::KeyspaceRecord::is_dropped)) return;
  timer_.after(kTrashInterval, [this] { look(); });
  const WallTime limit = world_.trash_limit();
  const auto is_due = [limit](const auto& one) {
    return one.is_dropped() && one.dropped_at < limit;
  };
  if (std::ranges::none_of(view.keyspaces, is_due)) return;
  steps_.propose(view, [limit](Layout& layout) { erase_dropped_before(layout, limit); });
}

ChangeState ChangeDriver::state() {
  const auto view = world_.view();
  if (view == nullptr || view->change == nullptr) return {};
  watched_until_ = world_.loop.now() + kWatchTime;
  if (!timer_.pending()) view_changed();
  judge(view);
  if (!blocked_.empty()) return {blocked_};
  if (!verdict_.lacks_sources.empty()) return {verdict_.lacks_sources};
  std::string copying, other;
  std::vector<std::string> full;
  for (const NodeId& node : verdict_.awaited) {
    const membership::NodeRecord& record = view->find(node)->record;
    const membership::Progress report =
        reports_.contains(node) ? reports_.at(node) : membership::Progress{};
    if (report.reaches_lost)
      return {node_address(record) + " still reaches a node that is to be removed"};
    if (record.ring.goes()) {
      other = report.holds_hints ? "it delivers the hints that it keeps for others"
                                 : "it waits for " + node_address(record);
      continue;
    }
    copying += (copying.empty() ? "" : ", ") + node_address(record);
    if (report.is_full) full.push_back(node_address(record));
  }
  if (!copying.empty()) {
    const char* what =
        hands_over(*view) ? "the last changes are still to come to " : "data is copied to ";
    return {what + copying, full};
  }
  if (!other.empty()) return {other};
  return {steps_.trouble().empty() ? "all data is copied" : steps_.trouble()};
}

}  // namespace parley::node
