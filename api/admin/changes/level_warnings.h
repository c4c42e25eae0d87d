// What a change means for the requests that name no level. Pure.
//
// Each keyspace gets the gravest warning that holds: its default levels fail afterwards; they fail
// for some keys meanwhile; or they will no longer survive one node, or one rack, that is down.
#pragma once

#include "api/schema/admin_rows.h"
#include "membership/view.h"

namespace parley::api {

// Fills `level_warning` and `levels_fail` of a plan that is otherwise complete. A plan for
// several centres gets the warnings of each.
void add_level_warnings(const membership::View& view, client::RingPlan& plan);

}  // namespace parley::api
