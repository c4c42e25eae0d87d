#include "replication/slow_owners.h"

namespace parley::replication {
namespace {

using Probe = Laggards<NodeId>::Probe;

void put_last(Laggards<NodeId>& laggards, std::vector<std::size_t>& order, const ReplicaPlan& plan,
              Probe probe, Instant now) {
  const auto node_of = [&plan](std::size_t owner) {
    return owner == plan.self ? SlowOwners::kHere : plan.owners[owner].node;
  };
  laggards.put_last(order, plan.required, node_of, probe, now);
}

}  // namespace

std::vector<std::size_t> SlowOwners::reading_order(const ReplicaPlan& plan, Instant now) {
  std::vector<std::size_t> order = plan.asking_order();
  put_last(writes_, order, plan, Probe::No, now);
  put_last(reads_, order, plan, Probe::Yes, now);
  return order;
}

std::vector<std::size_t> SlowOwners::minting_order(const ReplicaPlan& plan, Instant now) {
  std::vector<std::size_t> order = plan.asking_order();
  if (plan.self) std::erase(order, *plan.self);
  // The copies of other keys show how quick a laggard is now.
  put_last(writes_, order, plan, Probe::No, now);
  return order;
}

bool SlowOwners::lags_here(const ReplicaPlan& plan, Instant now) {
  if (plan.required < 2 || !writes_.has_any(now) || now < passes_from_) return false;
  std::vector<std::size_t> order = plan.asking_order();
  // The copy of each write that it passes on comes back, and shows how quick its disk is now.
  put_last(writes_, order, plan, Probe::No, now);
  return order.front() != plan.self;
}

}  // namespace parley::replication
