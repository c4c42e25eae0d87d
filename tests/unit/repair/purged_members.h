// A view and the members' reports, for the decisions of a purge.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "membership/layout/layout.h"
#include "membership/placement.h"
#include "repair/purge/purge_plan.h"
#include "replication/version/purgeable.h"

namespace parley::repair::purge_test {

inline constexpr std::uint64_t kFence = 86;

// Members n0, n1, ... in that order on the ring, as n0 sees them. All have finished a purge.
struct Members {
  const std::shared_ptr<membership::Layout> layout = std::make_shared<membership::Layout>();
  membership::View view;
  PurgeReports reports;

  explicit Members(std::size_t count) {
    view.keyspaces.emplace_back().name = "default";
    for (std::size_t i = 0; i < count; ++i) {
      membership::NodeRecord& one = view.members.emplace_back().record;
      one.node.octets[0] = static_cast<std::uint8_t>(i + 1);
      one.version = membership::NodeRecord::kFirstVersion;
      one.address = "n" + std::to_string(i);
      one.ring = {
          one.node, 1, ring::RingStatus::Normal, "default", {static_cast<Slot>(1000 * i + 1)}};
      reports[one.node] = {.numbers = {kFence, kFence, {1000}, {1000}},
                           .max_horizon = {5000},
                           .oldest_tombstone = replication::kNeverPurged,
                           .erased_to = {1000},
                           .serves = true};
    }
    view.self = record(0).node;
    layout->next_keyspace_number = 8;
    view.layout = layout;
    set_status(0, ring::RingStatus::Normal);
  }

  void set_status(std::size_t i, ring::RingStatus status) {
    record(i).ring.status = status;
    layout->members.clear();
    for (const auto& member : view.members) layout->members.push_back({.record = member.record});
    const std::vector<ring::RingRecord> records = layout->ring_records();
    view.ring = ring::Ring::build(records);
    view.change = layout->is_changing() ? ring::Change::of_all(records, false, 1) : nullptr;
    for (auto& [node, one] : reports) one.ring = stage_of(view);
  }
  membership::NodeRecord& record(std::size_t i) { return view.members.at(i).record; }
  PurgeReport& report(std::size_t i) { return reports.at(record(i).node); }
  void silence(std::size_t i) { reports.erase(record(i).node); }
  PurgeSurvey survey() const { return survey_of(view, reports); }
  OldDiskVerdict verdict() const { return judge_old_disk(view, reports, kFence); }
};

}  // namespace parley::repair::purge_test
