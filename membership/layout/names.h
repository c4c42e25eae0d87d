// The names of members. A name is part of the layout, so a majority has agreed on it, no two
// members of a data centre have the same one, and it outlasts the member's disk and address. One
// that has left keeps its name for the history, and another node may take it. Case does not count.
// Pure.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "membership/layout/layout.h"

namespace parley::membership {

// InvalidArgument: it is no name, or a command would take it for something else.
Status check_node_name(std::string_view text);
// Is it such a name, plain or qualified?
bool is_node_name(std::string_view text);

// Of a record in a layout. Empty: it has none.
std::string name_of(const NodeRecord& record);
std::string name_of(const View& view, const NodeId& node);
// As operators say it: "west/parley-0", or without centres "parley-0". Empty: it has no name.
std::string qualified_name(const View& view, const NodeId& node);
// Gossip begins with the layout's copy of a record. Once that is edited, it has to be older than
// all records which the node writes itself, or its bytes would decide between two of one version.
void make_oldest(NodeRecord& record);
// The record as a layout holds it for a member of that name, or of none.
NodeRecord with_name(NodeRecord record, std::string_view name);

// These find no member that has left, and none by the empty name.
const LayoutMember* find_named(const Layout& layout, ring::DcId dc, std::string_view name);
// `text` is a qualified name, or a plain one that only one member has.
const LayoutMember* find_named(const Layout& layout, std::string_view text);
std::optional<NodeId> find_named(const View& view, std::string_view text);
// InvalidArgument, with the qualified names, if members of several centres have this name.
Status check_unambiguous(const View& view, std::string_view text);

// What a member that runs with `--name asked` is to be called. If another one has that name, it is
// none: its former name would give its place to an empty node that is not its successor, and two
// members could never swap their names.
std::string due_name(const Layout& layout, const NodeId& node, const std::string& asked);
// The edit that gives it that name.
Status claim_name(Layout& layout, const NodeId& node, const std::string& asked);

}  // namespace parley::membership
