// The machines of a layout. Each has a first node, whose record is like that of any lone node, and
// which stands for the whole machine: further nodes take its centre and rack, and go when it goes.
// Pure.
#pragma once

#include <string>
#include <vector>

#include "membership/layout/layout.h"
#include "membership/machine_seat.h"
#include "ring/shift.h"

namespace parley::membership {

// The seat in the record of an applicant or of a layout. A first node has the default one.
MachineSeat seat_of(const NodeRecord& record);
NodeRecord with_seat(NodeRecord record, const MachineSeat& seat);
bool is_further_node_of(const NodeId& first, const NodeRecord& record);

// True for the view's own node too.
bool on_own_machine(const View& view, const NodeId& node);

// Neither finds a member that has left. The second is null for a first node.
const LayoutMember* find_seated(const Layout& layout, const MachineSeat& seat);
const LayoutMember* first_beside(const Layout& layout, const NodeRecord& record);

// These nodes, followed by the further nodes of those that are first ones.
std::vector<NodeId> with_further_nodes(const Layout& layout, std::vector<NodeId> nodes);

// The seats of that node's further nodes, apart from those that are being removed.
std::vector<std::uint32_t> further_seats(const Layout& layout, const NodeId& first);
// The arguments that name these nodes in a command, each after a space. A first node stands for its
// further ones.
std::string command_arguments(const View& view, const std::vector<NodeId>& nodes);

// The later stand of each of these nodes, which are one node or all of a machine.
std::vector<ring::Stand> plan_stands(std::vector<ring::RingRecord> records,
                                     const std::vector<NodeId>& nodes, const ring::ShiftWish& wish);
// Refused: a further node would be in another rack than its machine.
Status check_own_rack(const NodeRecord& record, const std::string& rack);
Error rack_of_further_node(const NodeRecord& record);

// The centre that an applicant joins. Refused: there is no such centre, or its seat is not free.
Result<ring::DcId> dc_of_applicant(const Layout& layout, const NodeRecord& record);

}  // namespace parley::membership
