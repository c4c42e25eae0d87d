// What a purge needs of the node.
#pragma once

#include <functional>

#include "repair/repair.h"
#include "replication/replication.h"

namespace parley::repair {

struct PurgeWorld {
  const PurgeOptions& options;
  runtime::Loop& loop;
  runtime::Rpc& rpc;
  storage::Store& store;
  replication::Replication& replication;
  Repair& repair;
  std::function<membership::ViewPtr()> view;
  std::function<bool()> serves;
  // Notes durably that the next start rebuilds, and then calls its argument.
  std::function<void(std::function<void()>)> mark_rebuild;
  std::function<void(const Error&)> restart;
  Logger log;
  MetricRegistry& metrics;
  // Its data is whole, but it waits to learn whether a copy of it runs too.
  std::function<bool()> is_in_doubt = [] { return false; };
  // The disk has turned out to be from before a purge, so the node must not serve any more.
  std::function<void()> on_missed_purge = [] {};
};

}  // namespace parley::repair
