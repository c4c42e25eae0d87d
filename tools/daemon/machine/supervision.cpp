#include "tools/daemon/machine/supervision.h"

#include <algorithm>
#include <utility>

#include "tools/daemon/exit_code.h"

namespace parley::daemon {

Supervision::Supervision(const Start& start)
    : machine_(start.folders.empty() ? 0 : start.machine),
      wanted_(start.wanted),
      watchdog_(start.watchdog),
      is_excluded_(start.is_excluded) {
  children_.emplace(kFirstNode, Child{});
  on_folders(start.folders);
}

void Supervision::on_folders(const std::set<NodeNumber>& folders) {
  for (const NodeNumber number : folders) add_node(number);
}

void Supervision::add_node(NodeNumber number) {
  if (!leavers_.contains(number)) children_.emplace(number, Child{});
}

void Supervision::on_report(NodeNumber number, const NodeReport& report) {
  Child& child = children_.at(number);
  if (report.at < child.starts_at) return;  // an earlier process wrote it
  const bool was_silent = child.report.machine == 0 || report.at - child.report.at > kMaxSilence;
  child.report = report;
  child.was_ready = child.was_ready || report.not_ready.empty();
  if (number != kFirstNode || report.machine == 0) return;
  if (children_.size() > 1 && has_joined_ && machine_ != report.machine) {
    is_mismatched_ = true;
    return stop(kRefused);
  }
  has_joined_ = !report.is_joining || joined_machine() == report.machine;
  machine_ = report.machine;
  is_excluded_ = false;
  review_leavers(report, was_silent);
  add_nodes(report);
}

void Supervision::set_aside(NodeNumber number, Leaver& leaver) {
  if (!std::exchange(leaver.is_set_aside, true)) steps_.push_back({Step::Kind::SetAside, number});
}

void Supervision::review_leavers(const NodeReport& first, bool was_silent) {
  for (auto at = leavers_.begin(); at != leavers_.end();) {
    auto& [number, leaver] = *at;
    const bool is_listed = first.members.contains(number);
    if (!is_listed || was_silent) leaver.listed_since = first.at;
    const bool has_other_member = first.at - leaver.listed_since > kMaxLayoutLag;
    if (has_other_member || (first.can_grow && !is_listed)) set_aside(number, leaver);
    at = has_other_member ? leavers_.erase(at) : std::next(at);
  }
}

void Supervision::add_nodes(const NodeReport& first) {
  for (const NodeNumber number : first.members) add_node(number);
  if (!first.can_grow || std::exchange(has_grown_, true)) return;
  for (NodeNumber number = kFirstNode;
       number <= kMaxNodes && children_.size() + leavers_.size() < wanted_; ++number)
    add_node(number);
}

void Supervision::on_exit(NodeNumber number, int code, Instant now) {
  Child& child = children_.at(number);
  child.is_running = false;
  if (child.report.has_left && number != kFirstNode) {
    children_.erase(number);
    leavers_[number] = {now};
    // A machine that has not joined has no last copies of keys.
    if (!has_joined_) set_aside(number, leavers_[number]);
    return;
  }
  const bool cannot_begin =
      number == kFirstNode && !child.was_ready && (code == kRefused || code == kMisconfigured);
  // A first node that was started again would take its place back when its successor is down.
  const bool is_replaced = number == kFirstNode && child.report.is_replaced;
  if (child.report.has_left || is_replaced) is_excluded_ = true;
  // All nodes share the disk, so none may go on if it has failed.
  if (child.report.has_left || is_replaced || cannot_begin || code == kFailStop) stop(code);
  if (code != kStopped && !child.stopped_at) {
    const bool was_stable = now - std::exchange(child.crashed_at, now) > kStableTime;
    child.crashes = {number, was_stable ? 1 : child.crashes.crashes + 1,
                     static_cast<std::uint32_t>(code)};
  }
  const bool ran_long = now - child.starts_at > kMaxPause;
  child.pause = ran_long ? kMinPause : std::clamp(2 * child.pause, kMinPause, kMaxPause);
  child.starts_at = now + child.pause;
  child.report.not_ready =
      "it has ended with code " + std::to_string(code) + ", and is started again";
}

void Supervision::stop(int code) { exit_code_ = std::max(exit_code_.value_or(code), code); }

std::vector<Supervision::Step> Supervision::take_steps(Instant now) {
  for (auto& [number, child] : children_) {
    const bool has_seat = number == kFirstNode || (machine_ != 0 && !is_excluded_);
    if (!child.is_running) {
      if (is_stopping() || now < child.starts_at || !has_seat) continue;
      child.is_running = true;
      child.was_killed = false;
      child.stopped_at.reset();
      child.machine = machine_;
      child.starts_at = now;
      child.report = {now, "it is starting"};
      steps_.push_back({Step::Kind::Start, number});
    } else if (!child.stopped_at &&
               (is_stopping() || (number != kFirstNode && child.machine != machine_))) {
      child.stopped_at = now;
      steps_.push_back({Step::Kind::Stop, number});
    } else if (hangs(child, now)) {
      if (!std::exchange(child.was_killed, true)) steps_.push_back({Step::Kind::Kill, number});
    }
  }
  return std::exchange(steps_, {});
}

// Other nodes answer a container's liveness probe, so that cannot end a node that hangs.
bool Supervision::hangs(const Child& child, Instant now) const {
  const Instant heard_at = std::max(child.report.at, resumed_at_);
  if (child.stopped_at) return now - std::max(heard_at, *child.stopped_at) > kStopTimeout;
  return (watchdog_ || child.report.is_periodic) &&
         now - heard_at > watchdog_.value_or(kDefaultWatchdog);
}

NodeNumber Supervision::sharers() const {
  return std::max(wanted_, static_cast<NodeNumber>(children_.size()));
}

std::optional<std::string> Supervision::not_ready(Instant now) const {
  const auto& owners = children_.at(kFirstNode).report.owners;
  for (const auto& [number, child] : children_) {
    if (number != kFirstNode && !owners.contains(number)) continue;
    const std::string who = "node " + std::to_string(number) + " of this machine: ";
    if (!child.report.not_ready.empty()) return who + child.report.not_ready;
    if (now - child.report.at > kMaxSilence) return who + "it does not answer";
  }
  for (const auto& [number, leaver] : leavers_) {
    if (owners.contains(number))
      return "node " + std::to_string(number) +
             " of this machine: its folder is of one that has left";
  }
  return std::nullopt;
}

std::vector<node::CrashingNode> Supervision::crashing(Instant now) const {
  std::vector<node::CrashingNode> out;
  for (const auto& [number, child] : children_) {
    if (child.crashes.crashes >= kMinCrashes && now - child.crashed_at <= kStableTime)
      out.push_back(child.crashes);
  }
  return out;
}

std::optional<int> Supervision::exit_code() const {
  const auto runs = [](const auto& one) { return one.second.is_running; };
  return std::ranges::any_of(children_, runs) ? std::nullopt : exit_code_;
}

}  // namespace parley::daemon
