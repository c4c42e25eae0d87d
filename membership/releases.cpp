#include "membership/releases.h"

namespace parley::membership {

std::string name_of(Release release) { return std::string(row_of(release).name); }

std::optional<Release> parse_release(std::string_view text) {
  for (const ReleaseRow& row : kReleases) {
    if (text == row.name || text == name_of(row.release) + ".0") return row.release;
  }
  return std::nullopt;
}

std::string release_names() {
  std::string names;
  for (const ReleaseRow& row : kReleases) {
    if (!names.empty()) names += row.release == kNewestRelease ? " or " : ", ";
    names += row.name;
  }
  return names;
}

}  // namespace parley::membership
