// Nodes that have learned that they are no members any more, and start again.
#include "tests/catch.h"
#include "tests/sim/cases/directed_cluster.h"

namespace parley::sim {
namespace {

// One of three is removed, and two take a recovery.
void remove_absent(DirectedCluster& cluster, char at, std::string_view lost) {
  cluster.pass(40s);
  const std::size_t remaining = cluster[at].view()->members.size() - lost.size();
  std::vector<std::string> addresses;
  for (const char name : lost) addresses.push_back(DirectedCluster::address(name));
  lost.size() == 1 ? cluster[at].remove(addresses.front(), false) : cluster[at].recover(addresses);
  REQUIRE(cluster.comes_true([&] { return cluster[at].view()->members.size() == remaining; }));
}

std::string refusal_of_former(DirectedCluster& cluster, char name) {
  if (!cluster[name].running()) cluster[name].start();
  REQUIRE(cluster.comes_true([&] { return cluster[name].failed().has_value(); }));
  std::string message = cluster[name].failed()->message;
  cluster[name].die(Death::PowerCut);
  return message;
}

TEST_CASE("former members: one that was told of its removal stays out (it reaches nobody)") {
  DirectedCluster cluster("ABC");
  const bool recovers = GENERATE(false, true);
  if (recovers) cluster.kill("B");
  GENERATE(false, true) ? cluster.cut_off('C') : cluster.kill("C");
  remove_absent(cluster, 'A', recovers ? "BC" : "C");
  cluster.heal();
  const std::string told = refusal_of_former(cluster, 'C');
  CHECK(told.starts_with("this node was removed from its cluster"));
  cluster.cut_off('C');
  CHECK(refusal_of_former(cluster, 'C') == told);
}

TEST_CASE("former members: a leaver ends and stays out (the others have forgotten it)") {
  DirectedCluster cluster("ABC");
  cluster.is_lost = [&cluster](const auto& request) {
    return request.from == 'C' && request.verb == runtime::Verb::LayoutLearn &&
           cluster.status('C', 'C') == ring::RingStatus::Left;
  };
  cluster['C'].leave({});
  REQUIRE(cluster.comes_true([&] { return cluster['A'].view()->members.size() == 2; }));
  cluster.pass(2s);
  cluster.kill("AB");
  cluster.start("AB");
  REQUIRE(cluster.settles("AB"));
  REQUIRE(cluster['C'].running());
  CHECK(cluster['C'].not_ready());
  cluster.heal();
  REQUIRE(cluster.comes_true([&] { return !cluster['C'].running(); }));
  cluster.cut_off('C');
  CHECK(refusal_of_former(cluster, 'C').starts_with("this node has left its cluster"));
}

TEST_CASE("former members: one cannot end for good the cluster that has removed it") {
  DirectedCluster cluster("ABC");
  cluster.cut_off('C');
  remove_absent(cluster, 'A', "C");
  remove_absent(cluster, 'C', "AB");
  cluster.kill("B");  // so A asks its seeds
  cluster.heal();
  CHECK(refusal_of_former(cluster, 'A').find("two clusters") != std::string::npos);
  cluster.kill("C");
  cluster.start("AB");
  CHECK(cluster.settles("AB"));
}

}  // namespace
}  // namespace parley::sim
