#include "replication/latency/slow_owners.h"

#include <algorithm>

#include "replication/dc_levels.h"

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

void SlowOwners::crossed(ring::DcId dc, Duration round_trip) {
  const Duration trip = std::clamp(round_trip, Duration{}, kMaxWanRoundTrip);
  const Duration mean = round_trips_.at(dc).value_or(trip);
  round_trips_.at(dc) = mean + (trip - mean) / 8;
}

Duration SlowOwners::round_trip(const PlannedOwner& owner) const {
  return owner.is_remote ? round_trips_.at(owner.dc).value_or(kMaxWanRoundTrip) : Duration{};
}

Duration SlowOwners::round_trip(const ReplicaPlan& plan) const {
  Duration longest{};
  for (const PlannedOwner& owner : plan.owners) {
    if (owner.counts && owner.up) longest = std::max(longest, round_trip(owner));
  }
  return longest;
}

std::vector<std::size_t> SlowOwners::reading_order(const ReplicaPlan& plan, Instant now) {
  std::vector<std::size_t> order = plan.asking_order();
  if (plan.crosses_wan()) {
    std::ranges::stable_sort(order, {}, [&](std::size_t i) {
      const PlannedOwner& owner = plan.owners[i];
      return std::pair(!owner.self && (owner.suspect || owner.gains), round_trip(owner));
    });
  }
  put_last(writes_, order, plan, Probe::No, now);
  put_last(reads_, order, plan, Probe::Yes, now);
  return order;
}

std::vector<std::size_t> SlowOwners::uncounted_order(const ReplicaPlan& plan) const {
  std::vector<std::size_t> owners;
  for (std::size_t i = 0; i < plan.owners.size(); ++i) {
    if (plan.owners[i].up && !plan.owners[i].counts) owners.push_back(i);
  }
  std::ranges::stable_sort(owners, {}, [&](std::size_t i) {
    const PlannedOwner& owner = plan.owners[i];
    return std::tuple(!owner.self, owner.suspect, round_trip(owner));
  });
  return owners;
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
