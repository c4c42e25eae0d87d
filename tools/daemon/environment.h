// PARLEYD_* variables.
#pragma once

#include <string>
#include <vector>

#include "base/result.h"
#include "tools/daemon/settings.h"

namespace parley::daemon {

struct Environment {
  Told told;
  std::string config_file;  // PARLEYD_CONFIG
};

// `variables`: "NAME=value"; those of others are passed over, also what Kubernetes sets for a
// service that is called parleyd. `options`: the names of the tuning options, "group.name".
// InvalidArgument: a variable is unknown or empty.
Result<Environment> read_environment(const std::vector<std::string>& variables,
                                     const std::vector<std::string>& options);

}  // namespace parley::daemon
