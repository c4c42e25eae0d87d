// The one rule for whether a member can store writes. One that cannot is named by the doctor, and
// counts as absent for `can-stop` and for the probe for writes. Pure.
#pragma once

#include <string>

#include "api/schema/admin_rows.h"

namespace parley::client {

inline constexpr const char* kUnwritableCondition = "disk_unwritable";
// A write waits for the commit before its own too, so from here on it misses the default timeout.
// The alert in docs/monitoring has the same limit.
inline constexpr std::uint64_t kMaxCommitMs = 1000;

inline bool is_disk_full(const StatusRow& node) {
  return node.capacity_bytes > 0 && node.free_bytes == 0;
}

// Why it cannot; empty if nothing is known against it.
inline std::string why_unwritable(const StatusRow& node) {
  if (is_disk_full(node)) return "its disk is full";
  for (const NodeCondition& one : node.conditions) {
    if (one.id == kUnwritableCondition) return one.detail.empty() ? "its disk fails" : one.detail;
    if (one.id == "disk_slow" && one.count >= kMaxCommitMs)
      return "a commit takes " + std::to_string(one.count) + " ms";
  }
  return "";
}
inline bool is_unwritable(const StatusRow& node) { return !why_unwritable(node).empty(); }

}  // namespace parley::client
