// The metrics of each keyspace. They are made for each scrape, so they come and go with it. Pure.
#pragma once

#include <string>

#include "api/kv/access.h"
#include "replication/keyspace_counts.h"

namespace parley::api::kv {

// As MetricRegistry::render() writes them.
std::string keyspace_metrics(const membership::View& view,
                             const replication::KeyspaceCounts& counts);
std::string keyspace_metrics(const membership::View& view, const KvWorld& world);

}  // namespace parley::api::kv
