// Two replicas of a key never share a machine.
#include <algorithm>
#include <set>

#include "base/random.h"
#include "ring/shares.h"
#include "tests/catch.h"

namespace parley::ring {
namespace {

void add_machine(Random& random, std::vector<RingRecord>& records, std::size_t nodes,
                 std::size_t vnodes, const std::string& rack = "") {
  std::uint64_t machine = 0;
  for (; nodes > 0; --nodes) {
    RingRecord record{random.id<NodeId>(), 1, RingStatus::Normal, rack, {}, !rack.empty()};
    record.machine = machine;
    record.slots = allocate_slots(*Ring::build(records), record.node, vnodes, rack, machine);
    machine = records.emplace_back(record).machine_id();
  }
}

std::vector<RingRecord> drawn(Random& random) {
  std::vector<RingRecord> records;
  const auto racks = random.below(4);
  for (auto machines = 1 + random.below(11); machines > 0; --machines)
    add_machine(random, records, 1 + random.below(3), 2,
                racks == 0 ? "" : std::to_string(random.below(racks)));
  return records;
}

// These are the steps that api/parley.capnp gives to clients.
std::vector<NodeId> obvious_walk(const std::vector<RingRecord>& records, Slot slot) {
  std::map<Slot, const RingRecord*> by_distance;
  for (const RingRecord& record : records) {
    for (const Slot own : record.slots) by_distance[static_cast<Slot>(own - slot)] = &record;
  }
  std::set<std::uint64_t> machines;
  std::map<std::string, int> rounds;
  std::multimap<int, NodeId> by_round;
  for (const auto& [distance, record] : by_distance) {
    if (machines.insert(record->machine_id()).second)
      by_round.emplace(rounds[record->rack]++, record->node);
  }
  std::vector<NodeId> nodes;
  nodes.reserve(by_round.size());
  for (const auto& [round, node] : by_round) nodes.push_back(node);
  return nodes;
}

TEST_CASE("machines: a key has one owner on each of its machines (any racks and factor)") {
  Random random(68);
  for (int round = 0; round < 40; ++round) {
    const auto records = drawn(random);
    const auto ring = Ring::build(records);
    for (const auto& vnode : ring->vnodes()) {
      auto owners = obvious_walk(records, vnode.slot);
      REQUIRE(ring->walk(vnode.slot) == owners);
      const std::size_t factor = 1 + random.below(12);
      owners.resize(std::min(factor, owners.size()));
      REQUIRE(ring->preference_list(vnode.slot, factor) == owners);
      REQUIRE(ring->copies(factor) == owners.size());
    }
  }
}

TEST_CASE("machines: only the joiner gains keys") {
  Random random(69);
  for (int round = 0; round < 40; ++round) {
    auto records = drawn(random);
    const auto after = Ring::build(records);
    RingRecord& joiner = records[random.below(records.size())];
    joiner.status = RingStatus::Joining;
    for (const auto& [node, shares] :
         compare_shares(*Ring::build(records), *after, 1 + random.below(5)))
      REQUIRE((shares.gains > 0) == (node == joiner.node));
  }
}

TEST_CASE("machines: a machine has one copy even if its nodes name different racks") {
  Random random(70);
  std::vector<RingRecord> records;
  add_machine(random, records, 2, 8, "a");
  add_machine(random, records, 1, 8, "a");
  records[1].rack = "b";
  CHECK(Ring::build(records)->owned_share(records[2].node, 2) == 1);
}

TEST_CASE("machines: no node has over 1.2 times its share") {
  Random random(71);
  std::vector<RingRecord> records;
  for (int machines = 1; machines <= 5; ++machines) {
    add_machine(random, records, 4, 64);
    const auto ring = Ring::build(records);
    const double even = std::min(machines, 3) / (4.0 * machines);
    for (const NodeId& node : ring->nodes()) CHECK(ring->owned_share(node, 3) < 1.2 * even);
  }
}

}  // namespace
}  // namespace parley::ring
