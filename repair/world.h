// What repair needs of the floors below it.
#pragma once

#include <functional>

#include "base/log.h"
#include "base/metric.h"
#include "membership/view.h"
#include "repair/options.h"
#include "replication/hints/hint_log.h"
#include "replication/replica/replica.h"
#include "runtime/loop.h"
#include "runtime/pacer.h"
#include "runtime/rpc/rpc.h"
#include "storage/store.h"

namespace parley::repair {

struct RepairWorld {
  const RepairOptions& options;
  runtime::Loop& loop;
  runtime::Rpc& rpc;
  storage::Store& store;
  replication::Replica& replica;
  replication::HintLog& hints;
  std::function<membership::ViewPtr()> view;
  Logger log;
  MetricRegistry& metrics;
  runtime::Pacer& pacer;
};

}  // namespace parley::repair
