// Which requests fail if some owners are of no use to the sender, although they are up. Pure.
#pragma once

#include "api/doctor/placement.h"
#include "replication/dc_levels.h"
#include "replication/dc_plan.h"
#include "replication/default_levels.h"

namespace parley::api::doctor {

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
