// Whether a keyspace serves the requests that name no level. Plans of changes, the verbs that set
// levels and `parley doctor` all ask here. Pure.
#pragma once

#include <cstddef>
#include <string>

#include "replication/level.h"

namespace parley::replication {

struct DefaultLevels {
  Level read, write;
};

DefaultLevels default_levels(const membership::KeyspaceRecord& keyspace);

// The requests that fail for a key with `copies` replicas of which `down` are down, as in "writes
// at the default level 3". Empty if none do.
std::string failing_defaults(const DefaultLevels& levels, std::size_t copies, std::size_t down = 0);
// The same with centres, for requests in the centre `at`.
std::string failing_defaults(const DefaultLevels& levels, const membership::Distribution& copies,
                             ring::DcId at, ring::Factors down = {});

}  // namespace parley::replication
