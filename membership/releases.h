// The table of releases whose formats a cluster can keep to, so that an upgrade can be taken back
// (docs/internals/membership.md). All that is said or stored about them follows from this table.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace parley::membership {

// Each release adds a bit to the features that its nodes tell each other, and sets all below it.
enum class Feature : std::uint8_t {};
using Features = std::uint16_t;

constexpr bool has_feature(Features features, Feature feature) {
  return (features >> static_cast<unsigned>(feature) & 1U) != 0;
}

// The index of a row in kReleases.
enum class Release : std::uint8_t { V0_6, V0_7 };

// These numbers are sent and stored, so a row never changes.
struct ReleaseRow {
  Release release;
  std::string_view name;     // as in --compatible-with, the status and the log
  Feature feature;           // the highest bit that its nodes have
  std::uint8_t layout_code;  // in the flags of a layout, once its formats are on
  std::uint16_t state_form;  // of the saved state from then on, which earlier releases refuse
};

// The last row is this version. The formats of the first are always in use.
inline constexpr std::array kReleases = {
    ReleaseRow{Release::V0_6, "0.6", Feature{5}, 2, 6},
    ReleaseRow{Release::V0_7, "0.7", Feature{6}, 3, 7},
};
inline constexpr Release kOldestRelease = kReleases.front().release;
inline constexpr Release kNewestRelease = kReleases.back().release;

constexpr const ReleaseRow& row_of(Release release) {
  return kReleases.at(static_cast<std::size_t>(release));
}

std::string name_of(Release release);
// It takes "0.6" and "0.6.0".
std::optional<Release> parse_release(std::string_view text);
// All of them, for a message: "0.6 or 0.7".
std::string release_names();

// The features of a node that runs this release, or keeps to it by --compatible-with.
constexpr Features features_of(Release release) {
  return static_cast<Features>((2U << static_cast<unsigned>(row_of(release).feature)) - 1);
}

// The newest formats that a node with these features lets a layout have. A node from before the
// table gets its first row, although it is refused (layout/outdated.h).
constexpr Release newest_formats(Features features) {
  Release newest = kOldestRelease;
  for (const ReleaseRow& row : kReleases) {
    if (has_feature(features, row.feature)) newest = row.release;
  }
  return newest;
}

// Of this version of Parley.
inline constexpr Features kFeatures = features_of(kNewestRelease);

}  // namespace parley::membership
