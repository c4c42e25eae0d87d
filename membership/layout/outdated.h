// Members whose version is too early for the cluster, as after a rollback. Such a node cannot know
// why it gets nowhere, so whatever waits for it has to say so. Pure.
#pragma once

#include <string>

#include "membership/view.h"

namespace parley::membership {

// It is up, and cannot read the cluster's layout.
bool is_too_old(const View& view, const Member& member);
// The cause and its cure, to follow the member's address or "it". Empty if its version is no
// obstacle.
std::string version_obstacle(const View& view, const Member& member);
// The same of all members, to be appended to the state of a change or a rebuild.
std::string version_obstacles(const View& view);

}  // namespace parley::membership
