#include "membership/layout/outdated.h"

#include <algorithm>

#include "membership/layout/layout.h"
#include "membership/node_address.h"

namespace parley::membership {

Feature feature_to_read(const Layout& layout) { return row_of(layout.formats).feature; }

Error too_old_for_layout(const Layout& layout, const std::string& at) {
  return {ErrorCode::Refused, "the cluster uses the formats of " + name_of(layout.formats) +
                                  ", which the earlier version at " + at +
                                  " does not know: start a newer version, without "
                                  "--compatible-with"};
}

Status check_formats(Features own, Release in_use) {
  if (in_use <= newest_formats(own)) return Done{};
  return Error{ErrorCode::Refused,
               "--compatible-with " + name_of(newest_formats(own)) +
                   " comes too late: this data directory's cluster uses the formats of " +
                   name_of(in_use) +
                   ", since all its members have run without that flag, and no node can go back "
                   "to an earlier release; start without it"};
}

bool uses_known_formats(const JoinAskReply& shown) {
  const LayoutPtr& layout = shown.layout.layout;
  if (layout == nullptr) return false;
  const auto sender = std::ranges::find(shown.nodes, shown.node, &NodeRecord::node);
  return !layout->earlier_formats ||
         (sender != shown.nodes.end() && newest_formats(sender->features()) > kOldestRelease);
}

std::string awaits_upgrade_of(const std::string& members) {
  return "the upgrade of members that run an earlier release, or keep to one by "
         "--compatible-with: " +
         members + ". Either run " + name_of(kOldestRelease) +
         " on all members, without that flag, until its formats are on, or stop them all and "
         "start them with " +
         name_of(kNewestRelease) + ", also without it";
}

bool is_too_old(const View& view, const Member& member) {
  return member.is_up() && !member.record.has(feature_to_read(*view.layout));
}

std::string version_obstacle(const View& view, const Member& member) {
  if (!is_too_old(view, member)) return {};
  return "runs an earlier version of Parley, which cannot follow this cluster, so upgrade it again";
}

std::string version_obstacles(const View& view) {
  std::string text;
  for (const Member& member : view.members) {
    const std::string obstacle = version_obstacle(view, member);
    if (!obstacle.empty()) text += "; " + node_address(member.record) + " " + obstacle;
  }
  return text;
}

}  // namespace parley::membership
