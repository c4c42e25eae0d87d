// What the name of a file says about its content. Pure.
#pragma once

#include <optional>
#include <string_view>

#include "api/rows/formats.h"

namespace parley::cli {

bool is_gzip_name(std::string_view name);
// JSON Lines if it says nothing. nullopt: it names a format that Parley does not write.
std::optional<api::RowFormat> format_by_name(std::string_view name);

}  // namespace parley::cli
