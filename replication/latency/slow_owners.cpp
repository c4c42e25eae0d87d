#include "replication/latency/slow_owners.h"

#include <algorithm>

namespace parley::replication {
namespace {

using Probe = Laggards<NodeId>::Probe;

NodeId node_of(const ReplicaPlan& plan, std::size_t owner) {
  return owner == plan.self ? SlowOwners::kHere : plan.owners[owner].node;
}

void put_last(Laggards<NodeId>& laggards, std::vector<std::size_t>& order, const ReplicaPlan& plan,
              Probe probe, Instant now) {
  const auto node = [&plan](std::size_t owner) { return node_of(plan, owner); };
  laggards.put_last(order, plan.required, node, probe, now);
}

}  // namespace

std::vector<std::size_t> SlowOwners::reading_order(const ReplicaPlan& plan, Instant now) {
  std::vector<std::size_t> order = plan.asking_order();
  put_last(writes_, order, plan, Probe::No, now);
  put_last(reads_, order, plan, Probe::Yes, now);
  return order;
}

bool SlowOwners::hedge_waits(const ReplicaPlan& plan, const LateRead& read, Instant now) {
  if (read.open_calls < kBusyCalls) return false;
  const Duration patience =
      std::min(2 * reads_.recent_mean(node_of(plan, read.next), now), read.timeout / 4);
  return read.waited < patience && std::ranges::all_of(read.awaited, [&](std::size_t owner) {
           return reads_.silence(node_of(plan, owner), now) < patience;
         });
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
