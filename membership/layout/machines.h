// The machines of a layout. Each has a first node, whose record is like that of any lone node, and
// which stands for the whole machine: further nodes take its centre and rack, and go when it goes.
// Pure.
#pragma once

#include <vector>

#include "membership/layout/layout.h"
#include "membership/machine_seat.h"

namespace parley::membership {

// The seat in the record of an applicant or of a layout. A first node has the default one.
MachineSeat seat_of(const NodeRecord& record);
NodeRecord with_seat(NodeRecord record, const MachineSeat& seat);

// Neither finds a member that has left. The second is null for a first node.
const LayoutMember* find_seated(const Layout& layout, const MachineSeat& seat);
const LayoutMember* first_beside(const Layout& layout, const NodeRecord& record);

// These nodes, followed by the further nodes of those that are first ones.
std::vector<NodeId> with_further_nodes(const Layout& layout, std::vector<NodeId> nodes);

// The centre that an applicant joins. Refused: there is no such centre, or its seat is not free.
Result<ring::DcId> dc_of_applicant(const Layout& layout, const NodeRecord& record);

}  // namespace parley::membership
