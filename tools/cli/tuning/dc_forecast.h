// The forecast of level_forecast.h for a cluster with data centres. Pure.
#pragma once

#include "tools/cli/tuning/level_forecast.h"

namespace parley::cli {

// For requests in the centre `dc`: all, each_quorum, quorum, local_quorum, one, any, each number up
// to the replicas there, and serial.
std::vector<Forecast> forecast_in_dc(const std::vector<ReplicaNow>& replicas,
                                     const client::KeyspaceInfo& keyspace, const std::string& dc);

}  // namespace parley::cli
