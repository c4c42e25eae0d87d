// Operators deal with machines, so a plan that was made node by node is shown by machines. Pure.
#pragma once

#include "api/schema/admin_rows.h"
#include "membership/view.h"

namespace parley::api {

// Adds the row of each further node to that of its first one. A further node that changes alone
// keeps its row, and is named with its port.
void sum_by_machine(const membership::View& view, client::RingPlan& plan);

}  // namespace parley::api
