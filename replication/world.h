// What replication needs of the floors below it.
#pragma once

#include <functional>
#include <optional>

#include "base/ids.h"
#include "base/log.h"
#include "base/metric.h"
#include "base/result.h"
#include "membership/peer_clocks.h"
#include "membership/view.h"
#include "replication/options.h"
#include "runtime/loop.h"
#include "runtime/rpc/rpc.h"
#include "storage/store.h"

namespace parley::replication {

struct ReplicationWorld {
  const ReplicationOptions& options;
  runtime::Loop& loop;
  runtime::Rpc& rpc;
  storage::Store& store;
  // nullptr while this node serves nothing: no member yet, or rebuilding itself
  std::function<membership::ViewPtr()> view;
  std::function<bool()> accepts_writes;
  std::function<void(const NodeId&)> call_failed;  // evidence for the failure detector
  Logger log;
  MetricRegistry& metrics;
  // Why this node's clock may stamp no write where the last writer wins: ClockSkew.
  std::function<std::optional<Error>()> clock_trouble = nullptr;
  // False at the end of a leave: a hint that is kept now would go with this node.
  std::function<bool()> keeps_hints = [] { return true; };
  // By which values expire.
  std::function<membership::ClusterTime()> cluster_time = [&clock = loop] {
    return membership::ClusterTime{clock.wall()};
  };
  // As in Gossiper. Null: there is nobody to compare with.
  std::function<bool(membership::ClockComparison)> compare_clocks = nullptr;
  std::function<void(Instant since)> refresh_clocks = [](Instant) {};
};

}  // namespace parley::replication
