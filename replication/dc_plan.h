// The part of a ReplicaPlan that depends on data centres: which owners count for the level, and
// what a refusal says. Pure.
#pragma once

#include <string>

#include "membership/placement.h"
#include "replication/replica_plan.h"

namespace parley::replication {

// Completes a plan that lists `owners`, for a request in the centre `at`.
void count_by_dc(const membership::View& view, const membership::KeyspaceRecord& keyspace,
                 const membership::Owners& owners, Slot slot, ring::DcId at, ReplicaPlan& plan);

// The centres whose owners count in such a plan, if so many owners are `down` and none moves.
ring::DcSet counted_dcs(const Level& level, const membership::Distribution& copies, ring::DcId at,
                        ring::Factors down);

// The refusal of such a plan if too few owners are up.
Error too_few_in_dcs(const membership::View& view, const ReplicaPlan& plan);

// Names the centres where the level needs more than `have`, as in "; too few in east (1 of 3)".
// Empty without centres.
std::string lacking_dcs(const membership::View& view, const ReplicaPlan& plan, Quorum::Mask have);

}  // namespace parley::replication
