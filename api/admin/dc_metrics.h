// The metrics of data centres, whose series come and go with the layout. Pure.
#pragma once

#include <string>
#include <vector>

#include "membership/view.h"
#include "repair/anti_entropy/comparisons.h"

namespace parley::api {

// As MetricRegistry::render() writes them. No label is called `dc`, which operators give to
// targets.
std::string dc_metrics(const membership::View& view, const std::vector<repair::SyncRow>& peers);

}  // namespace parley::api
