// What members tell each other about a purge.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "base/ids.h"
#include "base/result.h"
#include "replication/version/recent_starts.h"
#include "runtime/rpc/fence.h"

namespace parley::repair {

// The numbers travel, and a member's stage is the id of the purge plus one of them.
enum class PurgeStep : std::uint8_t {
  Begin,
  Drain,
  Deliver,
  Compare,
  DrainAgain,
  DeliverAgain,
  CompareAgain,
  Erase
};
inline constexpr std::uint64_t kPurgeSteps = 8;

struct PurgeOrder {
  std::uint64_t id = 0;  // 0: only a report is wanted
  PurgeStep step = PurgeStep::Begin;
  WallTime horizon = {};   // that the purge is to reach
  std::uint64_t ring = 0;  // membership::stage_of()
  NodeId old_disk = {};    // the node that asks, if its disk is from before a purge
  std::uint64_t stage() const { return id + static_cast<std::uint64_t>(step); }
  bool operator==(const PurgeOrder&) const = default;
};

struct PurgeReport {
  runtime::PurgeNumbers numbers = {};
  std::uint64_t last_id = 0;                       // of a purge that this process took part in
  std::uint64_t ring = 0;                          // membership::stage_of()
  WallTime max_horizon = {};                       // its clock less its purge.after
  WallTime oldest_tombstone = {}, erased_to = {};  // as the Sweeper tells them
  bool serves = false, drives = false, is_short_of_room = false;
  bool has_kept_old_disk = false;  // lately, so deleted keys may have returned
  std::string waits_for = {};      // if its step takes long
  bool may_lack_records = false;   // by damage, or by a full disk in the last purge
  // Only an order without an id is told these two.
  replication::DiskHistory history = {};
  replication::DiskHistory compared_history = {};  // of `old_disk`, as the last purge saw it
  bool operator==(const PurgeReport&) const = default;
};
// Of the members that have answered.
using PurgeReports = std::map<NodeId, PurgeReport>;

Bytes encode_purge_order(const PurgeOrder& order);
Result<PurgeOrder> decode_purge_order(ByteView bytes);
Bytes encode_purge_report(const PurgeReport& report);
Result<PurgeReport> decode_purge_report(ByteView bytes);

}  // namespace parley::repair
