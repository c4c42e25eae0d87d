// Members whose version is too early for the cluster, as after a rollback. Such a node cannot know
// why it gets nowhere, so whatever waits for it has to say so. Pure.
#pragma once

#include <string>

#include "base/result.h"
#include "membership/view.h"

namespace parley::membership {

// A node without this feature can neither join nor return, and gets the error below.
Feature feature_to_read(const Layout& layout);
Error too_old_for_layout(const Layout& layout, const std::string& at);
// Refused if a member with these features finds newer formats on than it keeps to.
Status check_formats(Features own, Release in_use);
// Unsupported, with their addresses, if members could not read the layout that an edit has made.
// The view knows their versions best, but the layout may have members that are newer than the view.
Status check_members_can_read(const View& view, const Layout& layout);
// It is up, and cannot read the cluster's layout.
bool is_too_old(const View& view, const Member& member);
// The cause and its cure, to follow the member's address or "it". Empty if its version is no
// obstacle.
std::string version_obstacle(const View& view, const Member& member);
// The same of all members, to be appended to the state of a change or a rebuild.
std::string version_obstacles(const View& view);

}  // namespace parley::membership
