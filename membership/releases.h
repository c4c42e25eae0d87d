// The table of releases whose formats a cluster can keep to, so that an upgrade can be taken back
// (docs/internals/membership.md). All that is said or stored about them follows from this table.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "membership/features.h"

namespace parley::membership {

// The index of a row in kReleases.
enum class Release : std::uint8_t { V0_4, V0_5, V0_6 };

// These numbers are sent and stored, so a row never changes.
struct ReleaseRow {
  Release release;
  std::string_view name;     // as in --compatible-with, the status and the log
  Feature feature;           // the highest bit that its nodes have
  std::uint8_t layout_code;  // in the flags of a layout, once its formats are on
  std::uint16_t state_form;  // of the saved state from then on, which earlier releases refuse
};

// The last row is this version. The first has no code of its own in the layout: its formats are in
// use once all members have its feature.
inline constexpr std::array kReleases = {
    ReleaseRow{Release::V0_4, "0.4", Feature::Release4, 0, 4},
    ReleaseRow{Release::V0_5, "0.5", Feature::Release5, 1, 5},
    ReleaseRow{Release::V0_6, "0.6", Feature{5}, 2, 6},
};
inline constexpr Release kOldestRelease = kReleases.front().release;
inline constexpr Release kNewestRelease = kReleases.back().release;

constexpr const ReleaseRow& row_of(Release release) {
  return kReleases.at(static_cast<std::size_t>(release));
}

std::string name_of(Release release);
// It takes "0.5" and "0.5.0".
std::optional<Release> parse_release(std::string_view text);
// All of them, for a message: "0.4, 0.5 or 0.6".
std::string release_names();

// The features of a node that runs this release, or keeps to it by --compatible-with.
constexpr Features features_of(Release release) {
  return static_cast<Features>((2U << static_cast<unsigned>(row_of(release).feature)) - 1);
}

// The newest formats that a node with these features lets a layout have. Nodes from before the
// table get its first row, since that is what every layout begins with.
constexpr Release newest_formats(Features features) {
  Release newest = kOldestRelease;
  for (const ReleaseRow& row : kReleases) {
    if (has_feature(features, row.feature)) newest = row.release;
  }
  return newest;
}

// Of this version of Parley.
inline constexpr Features kFeatures = features_of(kNewestRelease);
inline constexpr Features kFeaturesOfRelease4 = features_of(Release::V0_4);

}  // namespace parley::membership
