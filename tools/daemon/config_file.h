// parleyd's configuration file: TOML, with the flags' names as keys and the option groups as
// tables.
#pragma once

#include <string>
#include <vector>

#include "base/result.h"
#include "tools/daemon/settings.h"

namespace parley::daemon {

// `groups`: the names of the option groups; `options`: those of their options, for advice.
// The error names the file and what is wrong in it.
Result<Told> read_config_file(const std::string& path, const std::vector<std::string>& groups,
                              const std::vector<std::string>& options = {});

}  // namespace parley::daemon
