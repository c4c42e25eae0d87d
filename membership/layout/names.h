// The names of members. A name is part of the layout, so a majority has agreed on it, no two
// members have the same one, and it outlasts the member's disk and address. One that has left keeps
// its name for the history, and another node may take it. Case does not count. Pure.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "membership/layout/layout.h"

namespace parley::membership {

// InvalidArgument: it is no name, or a command would take it for something else.
Status check_node_name(std::string_view text);

// Of a record in a layout. Empty: it has none.
std::string name_of(const NodeRecord& record);
std::string name_of(const View& view, const NodeId& node);
// The record as a layout holds it for a member of that name, or of none.
NodeRecord with_name(NodeRecord record, std::string_view name);

// Neither finds a member that has left, or one by the empty name.
const LayoutMember* find_named(const Layout& layout, std::string_view name);
std::optional<NodeId> find_named(const View& view, std::string_view name);

// What a member that runs with `--name asked` is to be called. If another one has that name, it is
// none: its former name would give its place to an empty node that is not its successor, and two
// members could never swap their names.
std::string due_name(const Layout& layout, const NodeId& node, const std::string& asked);
// The edit that gives it that name.
Status claim_name(Layout& layout, const NodeId& node, const std::string& asked);

}  // namespace parley::membership
