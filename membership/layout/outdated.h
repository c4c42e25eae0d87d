// Members whose version is too early for the cluster, as after a rollback. Such a node cannot know
// why it gets nowhere, so whatever waits for it has to say so. Pure.
#pragma once

#include <string>

#include "base/result.h"
#include "membership/messages.h"
#include "membership/view.h"

namespace parley::membership {

// A node without this feature can neither join nor return, and gets the error below.
Feature feature_to_read(const Layout& layout);
Error too_old_for_layout(const Layout& layout, const std::string& at);
// Refused if a member with these features finds newer formats on than it keeps to.
Status check_formats(Features own, Release in_use);
// Whether the member that gave this answer stores and sends the formats of a release in kReleases.
// A node of this version serves beside no other, and tells why with the second function.
bool uses_known_formats(const JoinAskReply& shown);
std::string awaits_upgrade_of(const std::string& members);
// It is up, and cannot read the cluster's layout.
bool is_too_old(const View& view, const Member& member);
// The cause and its cure, to follow the member's address or "it". Empty if its version is no
// obstacle.
std::string version_obstacle(const View& view, const Member& member);
// The same of all members, to be appended to the state of a change or a rebuild.
std::string version_obstacles(const View& view);

}  // namespace parley::membership
