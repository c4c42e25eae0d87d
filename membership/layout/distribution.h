// Which distribution a keyspace gets from the centres, factors and homes that an operator names.
// Pure.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "membership/layout/keyspace_edits.h"

namespace parley::membership {

// NotFound, with the names of those that exist.
Result<ring::DcId> find_dc(const Layout& layout, std::string_view name);
// The same for a centre that is to hold replicas. Errors: InvalidArgument.
Result<ring::DcId> find_usable_dc(const Layout& layout, std::string_view name);
// The centre of an empty node that runs with `--dc label`. Errors: Refused.
Result<ring::DcId> dc_of_joiner(const Layout& layout, std::string_view label);
std::string dc_name(const Layout& layout, ring::DcId dc);
// The centres with a member that owns slots both before and after the change under way.
ring::DcSet populated_dcs(const Layout& layout);
// The centres that are to have replicas after that change, but are not populated.
ring::DcSet emptied_dcs(const Layout& layout);
Status check_none_emptied(const Layout& layout);  // Refused

// Those of `dcs` that have a factor.
ring::DcSet with_replicas(ring::DcSet dcs, ring::Factors factors);
// The homes that a keyspace keeps with these factors, if the operator names none.
ring::DcSet remaining_homes(const KeyspaceRecord& keyspace, ring::Factors factors);

// All errors are InvalidArgument.
Status check_distribution(const Distribution& distribution);
Result<Distribution> new_distribution(const Layout& layout, const KeyspaceSettings& settings);
Result<Distribution> altered_distribution(const Layout& layout, const KeyspaceRecord& keyspace,
                                          const KeyspaceSettings& settings);
// The keyspace `system` has the centres and homes of `default`, with factors of its own.
Distribution system_distribution(const Distribution& of_default, ring::Factors own);

// Sets the distribution that goes with the layout's ring.
void set_distribution(const Layout& layout, KeyspaceRecord& keyspace, const Distribution& now);
// Begins the keyspace's change, or ends it if `later` is what it has.
void set_later_distribution(const Layout& layout, KeyspaceRecord& keyspace,
                            const Distribution& later);
// Gives `system` the change that goes with that of `default`. Not for a hand-over.
void let_system_follow(Layout& layout);

}  // namespace parley::membership
