#include "repair/purge/purge_plan.h"

#include <algorithm>
#include <map>
#include <set>

#include "membership/layout/layout.h"
#include "membership/layout/outdated.h"
#include "membership/node_address.h"
#include "membership/placement.h"

namespace parley::repair {
namespace {

constexpr std::chrono::hours kMaxHorizonLag{1};

// The member whose clock or option alone keeps a tombstone of the time `oldest`.
std::optional<PurgeHoldup> lagging_member(const membership::View& view, const PurgeReports& reports,
                                          WallTime oldest) {
  std::vector<std::pair<WallTime, NodeId>> all;
  for (const auto& [node, report] : reports) all.emplace_back(report.max_horizon, node);
  if (all.empty()) return std::nullopt;
  std::ranges::sort(all);
  std::set<std::uint64_t> machines;  // each has one clock
  std::erase_if(all, [&](const auto& one) {
    const auto* found = view.find(one.second);
    return found != nullptr && !machines.insert(found->record.ring.machine_id()).second;
  });
  const WallTime earliest = all.front().first, median = all[all.size() / 2].first;
  const auto* member = view.find(all.front().second);
  if (member == nullptr || oldest <= earliest || oldest > median ||
      median.millis - earliest.millis < to_millis(kMaxHorizonLag)) {
    return std::nullopt;
  }
  return PurgeHoldup{node_address(member->record),
                     "its clock is behind, or its purge.after is longer"};
}

// Empty: nothing is wrong with it.
std::string trouble_of(const PurgeReport& report, std::uint64_t fence, std::uint64_t ring) {
  if (report.numbers.stage < fence) return "its disk is from before an earlier purge";
  if (!report.serves) return "it does not serve";
  if (report.ring != ring) return "it knows another ring";
  return "";
}

PurgeHoldup holdup_by(const membership::View& view, const NodeId& node, std::string reason) {
  const auto* member = view.find(node);
  return {member != nullptr ? node_address(member->record) : to_text(node), std::move(reason)};
}

PurgeHoldup holdup_by_change(const membership::View& view) {
  if (view.change->is_of_racks()) return holdup_by(view, view.self, "racks are being turned on");
  for (const membership::KeyspaceRecord& keyspace : view.keyspaces) {
    if (!view.change->is_of_factor() || keyspace.later_factor == 0) continue;
    return holdup_by(view, view.self,
                     "it changes the replication factor of the keyspace '" + keyspace.name + "'");
  }
  return holdup_by(view, view.change->node(), "it joins, leaves or changes its share");
}

const ring::Ring& ring_before(const membership::View& view) {
  return view.change != nullptr ? view.change->before() : *view.ring;
}

bool owns_keys(const membership::View& view) {
  return std::ranges::count(ring_before(view).nodes(), view.self) > 0;
}

// The verdict on the keyspaces that have this replication factor.
OldDiskVerdict judge_factor(const membership::View& view, const PurgeReports& reports,
                            std::uint64_t fence, ring::Factors factor) {
  using What = OldDiskVerdict::What;
  const ring::Ring& ring = ring_before(view);
  const bool is_owner = owns_keys(view);
  // In a centre that has given up its replicas, the disk may have keys of any owner.
  const auto shares_keys = [&](const NodeId& node) {
    return !ring.common_slots(factor.of(view.self_dc) > 0 ? view.self : node, node, factor).empty();
  };
  OldDiskVerdict verdict{What::Keep};  // unless another node shares its keys
  std::optional<OldDiskVerdict> keep;
  for (const NodeId& node : ring.nodes()) {
    if (node == view.self || (is_owner && !shares_keys(node))) continue;
    const auto* member = view.find(node);
    const std::string address = member != nullptr ? node_address(member->record) : to_text(node);
    const auto found = reports.find(node);
    const bool is_lost = member == nullptr || member->record.ring.is_removed();
    if (!is_lost && (found == reports.end() || found->second.ring != stage_of(view))) {
      return {What::Wait, address};
    }
    if (is_lost || found->second.numbers.stage < fence || !found->second.serves)
      keep = {What::Keep, address};
    verdict = {What::SetAside};
  }
  // A node that only began to join has nothing of its own.
  return is_owner ? keep.value_or(verdict) : OldDiskVerdict{What::SetAside};
}

// The slots that have an owner with all records from before the last purge.
SlotSet slots_of_current_owners(const membership::View& view, const PurgeReports& reports,
                                std::uint64_t fence, ring::Factors factor) {
  SlotSet slots;
  for (const auto& [node, report] : reports) {
    const auto* member = view.layout->find(node);
    if (member == nullptr || member->record.ring.is_removed() || !member->missed.empty()) continue;
    if (trouble_of(report, fence, stage_of(view)).empty() && !report.may_lack_records)
      slots |= ring_before(view).common_slots(node, node, factor);
  }
  return slots;
}

// A node without replicas of a keyspace may still hold its keys, as a former owner or in hints.
SlotSet slots_on_disk(const membership::View& view, ring::Factors factor) {
  SlotSet own = ring_before(view).common_slots(view.self, view.self, factor);
  if (own.empty()) own.add_range(0, kSlotCount);
  return own;
}

// Each node that is not current may have written to this disk since its restore. Its slots stay as
// they are unless it can tell which writes those are.
SlotSet slots_with_unknown_writes(const membership::View& view, const std::set<NodeId>& unknown,
                                  ring::Factors factor) {
  SlotSet slots;
  if (unknown.contains(view.self)) slots.add_range(0, kSlotCount);
  for (const NodeId& node : unknown) slots |= ring_before(view).common_slots(node, node, factor);
  return slots;
}

// A purge among copies of the disks has never seen what the originals have stored since. So some
// member has to confirm that this node took part in it with a later state of this very disk. This
// gives the start of the run in which that disk was copied.
std::optional<replication::NodeStart> start_seen_by_purge(const membership::View& view,
                                                          const PurgeReports& reports,
                                                          WallTime horizon) {
  const auto own = reports.find(view.self);
  for (const auto& [node, report] : reports) {
    if (own == reports.end() || report.numbers.horizon < horizon) continue;
    if (const auto start = copied_in(own->second.history, report.compared_history)) return start;
  }
  return std::nullopt;
}

// Gives the starts in which a node may have written to this disk since the restore. nullopt: nobody
// can tell them.
std::optional<replication::NodeStarts> starts_since_restore(const PurgeReport& report,
                                                            bool is_current, bool was_met,
                                                            WallTime horizon) {
  // Only a node that took part in the purge has a note of it. It was met on another disk then.
  const bool has_note =
      report.numbers.horizon >= horizon && !report.compared_history.starts.empty();
  if (was_met && (is_current || has_note)) return std::nullopt;
  return is_current ? replication::NodeStarts() : starts_after(report.history.starts, horizon);
}

void add_covered_slots(const membership::View& view, const PurgeReports& reports,
                       std::uint64_t fence, const MissedPurge& purge, OldDiskVerdict& verdict) {
  const auto copied = start_seen_by_purge(view, reports, purge.horizon);
  if (!copied) return;
  std::set<NodeId> unknown(ring_before(view).nodes().begin(), ring_before(view).nodes().end());
  for (const auto& [node, report] : reports) {
    const bool is_current = trouble_of(report, fence, stage_of(view)).empty();
    const auto met = purge.meetings.find(node);
    const bool was_met = met != purge.meetings.end() && met->second > copied->first_number;
    const auto starts = starts_since_restore(report, is_current, was_met, purge.horizon);
    if (!starts) continue;
    verdict.new_starts.insert(verdict.new_starts.end(), starts->begin(), starts->end());
    unknown.erase(node);
  }
  std::map<ring::Factors, std::set<storage::KeyspaceNumber>> by_factor;
  for (const membership::KeyspaceRecord& keyspace : view.keyspaces) {
    if (verdict.kept.contains(keyspace.number))
      by_factor[keyspace.before().factors].insert(keyspace.number);
  }
  for (const auto& [factor, keyspaces] : by_factor) {
    const SlotSet current = slots_of_current_owners(view, reports, fence, factor);
    const SlotSet doubted = slots_with_unknown_writes(view, unknown, factor);
    SlotSet slots;
    for (std::size_t at = 0; at < kSlotCount; ++at) {
      if (current.contains(Slot(at)) && !doubted.contains(Slot(at))) slots.add(Slot(at));
    }
    const SlotSet own = slots_on_disk(view, factor);
    SlotSet shared = own;
    shared &= slots;
    if (shared.empty()) continue;
    verdict.covered.push_back({keyspaces, slots});
    if (shared == own) verdict.all_covered.insert(keyspaces.begin(), keyspaces.end());
  }
  if (verdict.covered.empty()) verdict.new_starts.clear();
}

}  // namespace

std::optional<PurgeHoldup> purge_holdup(const membership::View& view) {
  for (const membership::Member& member : view.members) {
    if (!member.is_up())
      return PurgeHoldup{node_address(member.record),
                         "it is down or cut off, so start it or repair the link; replace or remove "
                         "it only if it is stopped for good"};
    if (const std::string obstacle = version_obstacle(view, member); !obstacle.empty())
      return PurgeHoldup{node_address(member.record), "it " + obstacle};
  }
  if (view.change != nullptr) return holdup_by_change(view);
  if (view.has_missed_changes) {
    for (const membership::LayoutMember& member : view.layout->members) {
      if (member.missed.empty()) continue;
      return holdup_by(view, member.record.node, "it catches up on a change that it has missed");
    }
  }
  for (const membership::Member& member : view.members) {
    if (!member.serves()) return PurgeHoldup{node_address(member.record), "it rebuilds itself"};
  }
  return std::nullopt;
}

PurgeSurvey survey_of(const membership::View& view, const PurgeReports& reports) {
  constexpr WallTime kLatest{INT64_MAX};
  PurgeSurvey out{kLatest, kLatest, kLatest};
  std::uint64_t fence = 0, last = 0;
  WallTime oldest = kLatest;
  for (const auto& [node, report] : reports) {
    out.max_horizon = std::min(out.max_horizon, report.max_horizon);
    out.horizon = std::min(out.horizon, report.numbers.horizon);
    out.erased_to = std::min(out.erased_to, report.erased_to);
    out.is_short_of_room = out.is_short_of_room || report.is_short_of_room;
    out.is_running = out.is_running || report.drives;
    oldest = std::min(oldest, report.oldest_tombstone);
    fence = std::max(fence, report.numbers.fence);
    last = std::max({last, report.numbers.stage, report.last_id});
  }
  out.has_old_tombstones = oldest <= out.max_horizon;
  // By the clock, so that a cluster that was restored as a whole does not use an id again.
  const auto time = static_cast<std::uint64_t>(std::max<std::int64_t>(out.max_horizon.millis, 0));
  out.next_id = std::max(last / kPurgeSteps + 1, time) * kPurgeSteps;
  out.holdup = purge_holdup(view);
  if (const auto lagging = lagging_member(view, reports, oldest); lagging && !out.holdup) {
    out.holdup = lagging;
    out.has_old_tombstones = true;
  }
  for (const membership::Member& member : view.members) {
    const std::string address = node_address(member.record);
    const auto found = reports.find(member.record.node);
    const std::string trouble = found == reports.end()
                                    ? "it does not answer"
                                    : trouble_of(found->second, fence, stage_of(view));
    if (!out.holdup && !trouble.empty()) out.holdup = {address, trouble};
    if (found == reports.end()) continue;
    const PurgeReport& report = found->second;
    if (report.erased_to < out.horizon) out.erasing = address;
    if (report.has_kept_old_disk) out.kept_old_disks.push_back(address);
    if (out.is_running && !report.waits_for.empty()) out.slowest = {address, report.waits_for};
  }
  return out;
}

bool PurgeSurvey::is_due(Duration after) const {
  const Duration pause =
      is_short_of_room ? std::min<Duration>(after, 60s) : 6 * std::min<Duration>(after, 600s);
  return has_old_tombstones && max_horizon.millis - horizon.millis >= to_millis(pause);
}

bool has_finished(const PurgeReport& report, const PurgeOrder& order) {
  if (order.step == PurgeStep::Begin) return true;
  if (order.step == PurgeStep::Erase) return report.numbers.horizon >= order.horizon;
  return report.numbers.stage >= order.stage();
}

// A disk that was copied during that purge counts if its node had not let the last comparison
// begin. A later copy has the purge's tombstones itself. A salvaged disk has no stage.
bool has_compared_since(const runtime::PurgeNumbers& own, const runtime::PurgeNumbers& missed) {
  const auto step = static_cast<PurgeStep>(own.stage % kPurgeSteps);
  return missed.horizon > own.mark ||
         (missed.horizon > own.horizon && own.stage > 0 && step < PurgeStep::DeliverAgain);
}

OldDiskVerdict judge_old_disk(const membership::View& view, const PurgeReports& reports,
                              std::uint64_t fence, const storage::Inventory& disk,
                              const std::optional<MissedPurge>& compared) {
  using What = OldDiskVerdict::What;
  std::map<ring::Factors, OldDiskVerdict> by_factor;
  OldDiskVerdict verdict;
  bool keeps_all = true;
  for (const membership::KeyspaceRecord& keyspace : view.keyspaces) {
    const ring::Factors factor = keyspace.before().factors;
    if (!by_factor.contains(factor)) by_factor[factor] = judge_factor(view, reports, fence, factor);
    const OldDiskVerdict& one = by_factor[factor];
    if (one.what == What::Wait) return one;
    const bool has_records = disk.with_records.contains(keyspace.number);
    if (!has_records && !disk.with_hints.contains(keyspace.number)) continue;
    // The purge has delivered the hints, so they matter only if their targets may have forgotten.
    const bool is_only_copy = one.because_of.empty();
    if (one.what == What::SetAside || (is_only_copy && !has_records)) {
      keeps_all = false;
      continue;
    }
    verdict.kept.insert(keyspace.number);
    if (is_only_copy) verdict.keyspace = keyspace.name;
    if (!is_only_copy) verdict.because_of = one.because_of;
  }
  // A keyspace of which this node has yet to hear may have one copy.
  if (owns_keys(view)) {
    verdict.kept.insert(disk.with_records.lower_bound(view.layout->next_keyspace_number),
                        disk.with_records.end());
  }
  if (compared) add_covered_slots(view, reports, fence, *compared, verdict);
  if (keeps_all && !verdict.kept.empty() && verdict.covered.empty()) verdict.what = What::Keep;
  return verdict;
}

}  // namespace parley::repair
