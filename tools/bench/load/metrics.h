// The metrics of a running parleyd.
#pragma once

#include <string>

#include "base/ids.h"
#include "base/result.h"

namespace parley::bench {

// The page /metrics of this HTTP port.
Result<std::string> metrics_of(const Endpoint& http);
// The sum of those samples of `name` whose labels contain `label`.
double metric_in(const std::string& text, const std::string& name, const std::string& label = "");

}  // namespace parley::bench
