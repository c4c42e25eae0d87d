// What replication needs of the floors below it.
#pragma once

#include <functional>

#include "base/ids.h"
#include "base/log.h"
#include "base/metric.h"
#include "membership/view.h"
#include "replication/options.h"
#include "replication/time/timekeeper.h"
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
  Timekeeper time;
  // False at the end of a leave: a hint that is kept now would go with this node.
  std::function<bool()> keeps_hints = [] { return true; };
};

}  // namespace parley::replication
