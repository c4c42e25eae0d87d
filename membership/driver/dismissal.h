// The two ways in which a boot ends when it learns that its cluster has let its node go.
#pragma once

#include "membership/driver/world.h"

namespace parley::membership {

// This node's join was aborted. An id that is out stays out, so the next boot joins under a new
// one. The directory stays bound to its cluster: with a part of that one's data, it must neither
// found nor join another.
void rejoin_under_new_id(const GossipWorld& world);

// Tells the operator that this node has left or was removed, and how it can join again.
Refusal dismissal(ring::RingStatus status, bool has_joined);
// Gives the same error if an earlier boot was dismissed for good.
Status check_not_dismissed(const GossiperStart& start);
// Whether that is the error of a member that has left or was removed, whose directory is done with.
bool is_final_dismissal(const Error& error);

}  // namespace parley::membership
