// Data centres and their numbers, as people type them. Pure.
#pragma once

#include <string>
#include <vector>

#include "api/schema/admin_rows.h"
#include "base/result.h"

namespace parley::cli {

// Takes "east=3,west=3", also with colons, blanks, or the braces and quotes of CQL. The caller
// judges the numbers.
Result<std::vector<client::DcFactor>> parse_dc_factors(const std::string& text);
// Each text is a list such as "east,west".
Result<std::vector<std::string>> parse_dc_names(const std::vector<std::string>& texts);
Status check_dc_name(const std::string& name);

}  // namespace parley::cli
