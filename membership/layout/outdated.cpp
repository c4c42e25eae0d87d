#include "membership/layout/outdated.h"

#include <algorithm>

#include "membership/layout/layout.h"
#include "membership/node_address.h"

namespace parley::membership {
namespace {

// A record whose age was forgotten has the version 0, and tells nothing of its features.
bool lags_in(const View& view, const Member& member, Feature feature) {
  const Member* self = view.find(view.self);
  return member.is_up() && member.record.version != 0 && !member.record.has(feature) &&
         self != nullptr && self->record.has(feature);
}

}  // namespace

Feature feature_to_read(const Layout& layout) {
  if (layout.formats > kOldestRelease) return row_of(layout.formats).feature;
  return layout.has_new_settings() ? Feature::Release4 : Feature::Layout;
}

Error too_old_for_layout(const Layout& layout, const std::string& at) {
  const std::string formats = layout.formats > kOldestRelease
                                  ? "the formats of " + name_of(layout.formats) + ", which"
                                  : "formats that";
  return {ErrorCode::Refused, "the cluster uses " + formats + " the earlier version at " + at +
                                  " does not know: start a newer version, without "
                                  "--compatible-with"};
}

Status check_formats(Features own, Release in_use) {
  if (in_use <= newest_formats(own)) return Done{};
  // Without the flag this node might end the way back that is still open.
  const std::string other_flag =
      in_use < kNewestRelease ? ", or with --compatible-with " + name_of(in_use) : "";
  return Error{ErrorCode::Refused,
               "--compatible-with " + name_of(newest_formats(own)) +
                   " comes too late: this data directory's cluster uses the formats of " +
                   name_of(in_use) +
                   ", since all its members have run without that flag, and no node can go back "
                   "to an earlier release; start without it" +
                   other_flag};
}

Status check_members_can_read(const View& view, const Layout& layout) {
  if (!layout.has_new_settings()) return Done{};
  std::vector<std::string> older;
  for (const LayoutMember& member : layout.members) {
    const Member* known = view.find(member.record.node);
    const NodeRecord& record = known != nullptr ? known->record : member.record;
    if (!member.record.ring.has_left() && !record.has(Feature::Release4))
      older.push_back(node_address(record));
  }
  if (older.empty()) return Done{};
  std::ranges::sort(older);
  std::string addresses;
  for (const std::string& address : older) addresses += (addresses.empty() ? "" : ", ") + address;
  const bool has_separator = std::ranges::any_of(
      layout.keyspaces, [](const auto& one) { return one.partitioner != kWholeKeys; });
  const std::string cause =
      has_separator ? "nothing was created, since an earlier version of Parley knows no separators"
                    : "nothing was changed, since an earlier version of Parley knows neither data "
                      "centres nor their levels";
  return Error{ErrorCode::Unsupported, cause + ": first upgrade or remove " + addresses};
}

bool is_too_old(const View& view, const Member& member) {
  if (view.layout == nullptr) return false;
  return lags_in(view, member, feature_to_read(*view.layout)) ||
         (lags_in(view, member, Feature::Release4) && view.layout->is_enabling_racks());
}

std::string version_obstacle(const View& view, const Member& member) {
  if (is_too_old(view, member))
    return "runs an earlier version of Parley, which cannot follow this cluster, so upgrade it "
           "again";
  // Amid an upgrade it has no trouble, and the view does not tell whether that was ever finished.
  if (member.record.serves || !lags_in(view, member, Feature::Release4)) return {};
  return "rebuilds itself with an earlier version of Parley, which cannot read all that a later "
         "one "
         "has written, so upgrade it if it stands still";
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
