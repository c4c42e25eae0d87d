// With whom a node compares itself under one view, whom it prefers, and whom it waits for. Pure.
#pragma once

#include <vector>

#include "membership/view.h"

namespace parley::repair {

// These speak of the node whose view it is.
bool is_rebuilding(const membership::View& view);
bool only_joins(const membership::View& view);
// The change under way may give it keys, although it does not join.
bool may_gain(const membership::View& view);
bool copies_in_bulk(const membership::View& view);
std::vector<NodeId> peers_of(const membership::View& view, bool rebuilds);

bool is_joining(const membership::View& view, const NodeId& node);
// Nothing can be had from a lost node.
bool is_lost(const membership::View& view, const NodeId& node);
// The peer is in another data centre, and the change under way needs nothing from there. A rebuild
// does: a remote leader or origin may be the only one to know what this node has promised.
bool is_outside_change(const membership::View& view, const NodeId& peer);
// This node may begin to serve without having compared itself with the peer.
bool can_do_without(const membership::View& view, const NodeId& peer);

// Steps to another node: none within a rack, two to another data centre.
int steps_to(const membership::View& view, const NodeId& node);
std::size_t rank_in_dc(const membership::View& view, const NodeId& node);
// A short delay, by which the nodes of a centre begin with different remote peers.
Duration stagger(const membership::View& view, const NodeId& peer);

}  // namespace parley::repair
