#include "membership/layout/outdated.h"

#include "membership/layout/layout.h"

namespace parley::membership {
namespace {

// A record whose age was forgotten has the version 0, and tells nothing of its features.
bool lags_in(const View& view, const Member& member, Feature feature) {
  const Member* self = view.find(view.self);
  return member.is_up() && member.record.version != 0 && !member.record.has(feature) &&
         self != nullptr && self->record.has(feature);
}

}  // namespace

bool is_too_old(const View& view, const Member& member) {
  if (view.layout == nullptr) return false;
  return lags_in(view, member, Feature::Layout) ||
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
    if (!obstacle.empty()) text += "; " + member.record.address + " " + obstacle;
  }
  return text;
}

}  // namespace parley::membership
