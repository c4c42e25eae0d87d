// A read at `any` that hears only the earlier owners of its key, and so searches the hints too.
#include "tests/sim/cases/one_key.h"

namespace parley::sim {
namespace {

TEST_CASE("hand-over: a read at any shows a replica's answer beside hints") {
  using runtime::Verb;
  DirectedCluster cluster("ABCD");
  const std::string key = cluster.key_of("BCD", "A");
  cluster.hold_hand_over();
  cluster['D'].leave([] {});
  REQUIRE(cluster.comes_true([&] { return cluster.hands_over("ABCD"); }));
  cluster.pass(1s);
  // D, the leaver, gets no copy and no answer of another owner.
  std::size_t searches = 0;
  cluster.is_lost = [&](const DirectedCluster::Request& request) {
    if (request.verb == Verb::FindHints) ++searches;
    return is_repair(request.verb) || request.verb == Verb::ReadCopy ||
           (request.verb == Verb::StoreCopy && request.to == 'D');
  };
  REQUIRE(cluster.write('C', key, "one", "hinted"));
  cluster.pass(2s);
  REQUIRE(cluster.write('D', key, "one", "stored"));

  std::set<Bytes> shown;
  for (const auto& one : cluster.door('D').read(key, "any").values) shown.insert(one.value);
  REQUIRE(cluster.hands_over("ABCD"));
  REQUIRE(searches > 0);
  CHECK(shown == std::set<Bytes>{"hinted", "stored"});
}

}  // namespace
}  // namespace parley::sim
