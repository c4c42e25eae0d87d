// What operators are told of purges. Pure.
#pragma once

#include "api/schema/admin_rows.h"
#include "repair/purge/purge_plan.h"

namespace parley::api {

// A member holds nothing up unless there is something to purge, or somebody has asked for it.
inline client::PurgeStatus purge_status(const repair::PurgeSurvey& survey, bool is_asked_for) {
  client::PurgeStatus out{.erased_to_ms = survey.erased_to.millis,
                          .running = survey.is_running || survey.erased_to < survey.horizon,
                          .old_disks = survey.kept_old_disks};
  const auto& holdup = survey.holdup ? survey.holdup : survey.slowest;
  if (holdup && (is_asked_for || survey.is_running || survey.has_old_tombstones)) {
    out.held_up_by = holdup->address;
    out.reason = holdup->reason;
  } else if (is_asked_for && !survey.erasing.empty()) {
    out.held_up_by = survey.erasing;
    out.reason = "it is still erasing";
  }
  return out;
}

}  // namespace parley::api
