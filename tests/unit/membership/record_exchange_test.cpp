// What two members make of each other's records where a copy of a disk ran.
#include "membership/records/record_exchange.h"

#include "membership/records/record_codec.h"
#include "tests/catch.h"
#include "tests/unit/membership/test_cluster.h"

namespace parley::membership {
namespace {

NodeId id(std::uint8_t n) {
  NodeId out;
  out.octets[0] = n;
  return out;
}

TEST_CASE("records: who holds with a later life is not taken back by an older record of it",
          "[membership]") {
  NodeRecord self;
  self.node = id(1);
  self.generation = 9;
  Records records;
  records.merge(self);
  Swim swim(SwimOptions{}, self.node, BootHistory{9, 77, 0}, Random(1));
  const RecordExchange exchange(self, records, swim, [] { return std::uint64_t{0}; });
  MemberSync message;
  message.sender = id(2);
  NodeRecord earlier = self;
  earlier.generation = 2;
  message.node_records = {earlier};
  const Claim copy{self.node, 8, 0, Liveness::Dead, {}, 55};
  message.nodes = {{copy, 2, 1, 0}};
  SwimOutbox out;
  exchange.take_own(message, true, out);
  REQUIRE(out.other_boots.size() == 1);
  CHECK(out.other_boots[0].generation == 8);
  CHECK(out.other_boots[0].mark.nonce == 55);
  CHECK(out.other_boots[0].liveness == Liveness::Dead);
  CHECK(out.other_boots[0].at == self.peer());  // where it was at last, as far as is known
}

// The copy lived elsewhere in a boot of the same number, and wrote its record more often.
TEST_CASE("records: a copy's record does not outlast it", "[membership][cluster]") {
  TestCluster cluster(2);
  cluster.boot_all(1);
  REQUIRE(cluster.world.run_until([&] { return cluster.whole(); }, 5s));
  cluster.world.run_for(1s);
  cluster[0].kill();
  auto state = decode_state(*cluster[0].keeper.kept);
  REQUIRE(state.ok());
  for (NodeRecord& record : state->nodes) {
    if (record.node != cluster[1].id) continue;
    record.address = "127.0.0.9";
    record.version += 5;
  }
  state->marks.clear();
  cluster[0].keeper.kept = encode_state(*state);
  REQUIRE(cluster[0].boot(cluster.seeds(2)).ok());
  const auto finds_it = [&] {
    const auto view = cluster[0].gossiper->view();
    return view && view->find(cluster[1].id)->record.address == cluster[1].address;
  };
  CHECK(cluster.world.run_until(finds_it, 20s));
  CHECK(cluster.world.run_until([&] { return cluster.whole(); }, 20s));
}

}  // namespace
}  // namespace parley::membership
