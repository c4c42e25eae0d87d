// Racks are turned on in a cluster that was founded without them. A, B and C share one, so their
// common keys get two new owners at once.
#include "tests/sim/cases/directed_cluster.h"
#include "tests/sim/history/key_names.h"

namespace parley::sim {
namespace {

using runtime::Verb;

struct RacklessCluster : DirectedCluster {
  RacklessCluster() : DirectedCluster("ABCDE") {}

  void enable(char at) {
    std::vector<std::string> nodes;
    for (const char name : Names("ABCDE")) nodes.push_back(address(name));
    (*this)[at].enable_racks(nodes, {"r1", "r1", "r1", "r2", "r3"});
    REQUIRE(comes_true([&] { return (*this)[at].layout()->is_enabling_racks(); }));
  }
  bool has_racks(char at) { return member(at, at).record.ring.binds_rack(); }
};

// Writes new keys in two keyspaces and counts on serial keys, and remembers what was acknowledged.
struct RacksLoad {
  explicit RacksLoad(RacklessCluster& a_cluster) : cluster(a_cluster) {
    const auto create = [](auto& layout) {
      return create_keyspace(layout, keyspace_name(2), KeyspaceId{{2}},
                             {4, membership::ConflictRule::LastWriterWins});
    };
    REQUIRE(cluster.propose('A', create).ok());
    for (const char* owners : {"ABC", "ABD", "BCE"}) counters[cluster.key_of(owners)] = 0;
    cluster.pass(1s);
  }

  void step(std::string_view through) {
    for (auto& [counter, count] : counters) {
      const char at = through[++turn % through.size()];
      // A leader that has just failed makes the outcome unknown, and a retry settles it.
      const OpId op = cluster.door(at).mint_op();
      auto sum = cluster.door(at).apply(counter, {{"INCRBY", "1"}}, op);
      if (sum.error) sum = cluster.door(at).apply(counter, {{"INCRBY", "1"}}, op);
      REQUIRE_FALSE(sum.error);
      REQUIRE(sum.replies.at(0).integer == ++count);
      for (const std::uint32_t keyspace : {1U, 2U}) {
        keys.push_back(full_key(keyspace, "plain" + std::to_string(turn)));
        REQUIRE(cluster.write(at, keys.back(), "quorum"));
      }
    }
    for (const std::string& key : keys)
      REQUIRE(cluster.read(through[++turn % through.size()], key, "quorum") == "value");
  }

  RacklessCluster& cluster;
  std::map<std::string, std::int64_t> counters;
  std::vector<std::string> keys;
  std::size_t turn = 0;
};

TEST_CASE("enabling racks: quorums meet where most owners change") {
  RacklessCluster cluster;
  const std::string key = cluster.key_of("ABC");
  REQUIRE(cluster.write('A', key, "all"));
  cluster.is_lost = [](const auto& request) {
    return request.verb == Verb::SyncCompare || request.verb == Verb::SyncStore;
  };
  cluster.enable('A');
  cluster.pass(5s);
  CHECK_FALSE(cluster.has_racks('D'));
  CHECK(cluster.read('D', key, "one") == "value");
  cluster.heal();
  REQUIRE(cluster.comes_true([&] { return cluster.has_racks('D') && cluster.has_racks('E'); }));
  cluster.kill("ABC", Death::PowerCut);
  CHECK(cluster.read('D', key, "quorum") == "value");
}

TEST_CASE("enabling racks: quorum and serial keys go on (faults in the hand-over)") {
  const std::string fault =
      GENERATE("giver dies", "gainer is cut off", "all crash", "abort", "removal");
  CAPTURE(fault);
  RacklessCluster cluster;
  RacksLoad load(cluster);
  load.step("ABCDE");
  cluster.hold_hand_over();
  cluster.enable('A');
  load.step("ABCDE");
  REQUIRE(cluster.comes_true([&] { return cluster.hands_over("ABCDE"); }));
  load.step("ABCDE");

  if (fault == "giver dies" || fault == "removal") cluster.kill("A", Death::PowerCut);
  if (fault == "gainer is cut off") cluster.cut_off('E');
  if (fault == "abort") cluster['C'].abort_racks();
  if (fault == "all crash") {
    cluster.kill("ABCDE", Death::PowerCut);
    cluster.start("ABCDE");
  }
  cluster.pass(15s);
  load.step("BCD");
  if (fault == "removal") {
    cluster['B'].remove(DirectedCluster::address('A'), false);
    REQUIRE(cluster.comes_true([&] { return cluster.member('B', 'A').record.ring.is_removed(); }));
  }
  cluster.is_lost = nullptr;
  load.step("BCD");
  REQUIRE(cluster.settles("BCD"));
  CHECK(cluster.has_racks('B') == (fault != "abort"));
  load.step("BCD");

  cluster.heal();
  if (fault == "giver dies") cluster.start("A");
  const std::string members = fault == "removal" ? "BCDE" : "ABCDE";
  REQUIRE(cluster.settles(members));
  load.step(members);
}

}  // namespace
}  // namespace parley::sim
