// Which requests fail if some owners are of no use to the sender, although they are up. Pure.
#pragma once

#include <algorithm>

#include "api/doctor/cluster.h"
#include "api/doctor/placement.h"
#include "replication/dc_levels.h"
#include "replication/dc_plan.h"
#include "replication/default_levels.h"

namespace parley::api::doctor {

// A write that needs a time is stamped by an owner, which refuses while its clock is far off.
inline bool needs_stamps(const client::KeyspaceInfo& keyspace) {
  return keyspace.conflict_rule == "lww" || keyspace.ttl_ms != 0;
}
inline bool refuses_stamps(const Member& member) {
  return std::ranges::count(member.conditions, "clock_off", &client::NodeCondition::id) > 0;
}

// Only an owner that the level counts may carry out a write.
inline bool has_writer(const replication::Level& level, const membership::Distribution& copies,
                       ring::DcId at, const Placement::Absence& owners) {
  std::size_t reached = 0;
  for (const ring::DcId dc : counted_dcs(level, copies, at, owners.down))
    reached += copies.factors.of(dc) - owners.absent.of(dc);
  return reached > 0;
}

// The result is that of failing_defaults(), but only the owners count that a plan would ask.
inline std::string failing_requests(replication::DefaultLevels levels,
                                    const membership::Distribution& copies, ring::DcId at,
                                    const Placement::Absence& owners) {
  const auto fails = [&](const replication::Level& level) {
    ring::Factors usable;
    for (const ring::DcId dc : counted_dcs(level, copies, at, owners.down))
      usable.set(dc, copies.factors.of(dc) - owners.absent.of(dc));
    return !is_level_met(level, copies, at, usable);
  };
  const replication::Level any{replication::Level::Kind::Any};  // a hint is enough for it
  if (!fails(levels.write)) levels.write = any;
  if (fails(levels.read)) return failing_defaults(levels, copies, at, copies.factors);
  return levels.write == any ? "" : "writes at the default level " + to_text(levels.write);
}

}  // namespace parley::api::doctor
