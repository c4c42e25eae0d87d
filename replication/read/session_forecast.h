// What a read with at-least would do, given what each owner has just said. It takes the steps of
// session_read.cpp, and unlike a read it repairs nothing. Pure.
#pragma once

#include <optional>
#include <span>
#include <vector>

#include "replication/replica_plan.h"
#include "replication/requests.h"
#include "replication/version/version.h"

namespace parley::replication {

// The owners are named by their place in the plan.
struct KeyCopies {
  std::vector<std::optional<VersionSet>> sets;  // nullopt: the owner has not answered
  Quorum::Mask late = 0;  // These took longer than a read waits for owners beyond its level.
  VersionSet hinted = {};
  Quorum::Mask damaged = 0;  // These have answered that their record is damaged.
};

// `order` has the owners that are up, as the read would ask them.
SessionForecast forecast_session_read(const ReplicaPlan& plan, std::span<const std::size_t> order,
                                      const KeyCopies& copies,
                                      std::span<const CausalContext> tokens);

}  // namespace parley::replication
