// One machine has most nodes of its cluster, and still has one copy, one vote and one clock.
#include "membership/driver/clock_witnesses.h"
#include "tests/sim/cases/dc_cluster.h"

namespace parley::sim {
namespace {

using Names = DirectedCluster::Names;

// The further nodes start when the supervisor would start them.
void boot(DirectedCluster& cluster, Names nodes) {
  SimMachine& machine = cluster[nodes.front()].machine();
  machine.first().start();
  const bool has_seats = cluster.comes_true([&] {
    machine.supervise();
    return machine.has_seat_for(cluster[nodes.back()]);
  });
  REQUIRE(has_seats);
  cluster.start(nodes.substr(1));
}

// The first of `nodes` is a member, and gets the others as its further nodes.
void grow(DirectedCluster& cluster, Names nodes) {
  SimProcess& first = cluster[nodes.front()];
  for (const char name : nodes.substr(1)) cluster[name].share_machine_of(first);
  cluster.stop(nodes.front());
  boot(cluster, nodes);
  REQUIRE(cluster.settles(nodes));
}

// A key for each set of owners. Two nodes of a machine could meet only where their lanes do.
std::map<std::set<NodeId>, std::string> keys_by_owners(const ring::Ring& ring) {
  std::map<std::set<NodeId>, std::string> keys;
  for (int number = 0; number < 10'000; ++number) {
    const std::string key = std::to_string(number);
    const auto owners = ring.preference_list(slot_of(kWholeKeys.token_of(key)), kReplicas);
    keys.try_emplace({owners.begin(), owners.end()}, key);
  }
  return keys;
}

// The machines, by their first nodes, that have acknowledged a write of each of these at `all`.
std::set<std::string> machines_of_copies(DirectedCluster& cluster) {
  std::set<std::string> out;
  for (const auto& [owners, key] : keys_by_owners(*cluster['A'].view()->ring)) {
    Door& door = cluster.door('A');
    const auto result = door.write({key, "value", {}}, "all", door.mint_op());
    REQUIRE(result.outcome == client::Outcome::Ok);
    std::string machines;
    for (const auto& replica : result.replicas) {
      const SimProcess& node = cluster[DirectedCluster::name_at(replica.address)];
      machines += DirectedCluster::name_at(node.machine().name());
    }
    std::ranges::sort(machines);
    out.insert(machines);
  }
  return out;
}

// A and B are alone, and C, D and E share a machine.
struct LargeMachine : TimedKeys {
  LargeMachine() : TimedKeys("ABC", 3, false) {
    grow(*this, "CDE");
    write_level = "all";
    REQUIRE(put('A', "key", "value", Expiry::after(1h)));
    write_level = "quorum";
  }
  bool edits_layout(char at) {
    const auto edit = [at](auto& layout) {
      return create_keyspace(layout, "ks" + std::to_string(at), Random(1).id<KeyspaceId>(), {});
    };
    return propose(at, edit).ok();
  }
};

TEST_CASE("large machine: it has one copy of a key (with and without racks)") {
  const bool has_racks = GENERATE(false, true);
  DirectedCluster cluster("ABC", 3, [has_racks](SimProcess& node) {
    if (has_racks) node.config().rack = DirectedCluster::name_at(node.name()) == 'A' ? "r1" : "r2";
  });
  grow(cluster, "CDE");
  CHECK(machines_of_copies(cluster) == std::set<std::string>{"ABC"});
}

TEST_CASE("large machine: a key has fewer copies (fewer machines than its factor)") {
  const std::string machines = GENERATE("A", "AB");
  DirectedCluster cluster(machines);
  grow(cluster, "ACD");
  CHECK(machines_of_copies(cluster) == std::set{machines});
}

TEST_CASE("large machine: a key has fewer copies in a centre with too few machines") {
  DcCluster cluster({"AB", "CD"});
  grow(cluster, "DEF");
  CHECK(machines_of_copies(cluster) == std::set<std::string>{"ABCD"});
}

TEST_CASE_METHOD(LargeMachine, "large machine: it has one vote on the layout (cut off)") {
  part("AB", "CDE");
  CHECK_FALSE(edits_layout('C'));
  CHECK(edits_layout('A'));
}

TEST_CASE_METHOD(LargeMachine, "large machine: it votes as most of its nodes do") {
  part("AC", "BDE");
  CHECK_FALSE(edits_layout('A'));
  CHECK(edits_layout('B'));
}

TEST_CASE_METHOD(LargeMachine, "large machine: the others serve without it and remove it") {
  kill("CDE", Death::PowerCut);
  CHECK(read('A', "key", "quorum") == "value");
  pass(30s);
  CHECK(put('B', "session", "value", Expiry::after(1h)));
  (*this)['A'].remove(address('C'), false);
  pass(1s);
  REQUIRE(settles("AB"));
  CHECK(machines_of_copies(*this) == std::set<std::string>{"AB"});
}

TEST_CASE_METHOD(LargeMachine, "large machine: an empty one takes its place at another address") {
  REQUIRE(write('A', "plain", "all"));
  SimMachine& machine = (*this)['C'].machine();
  machine.die(Death::PowerCut);
  machine.forget(machine.first());
  char place = 'F';
  for (SimProcess* node : machine.nodes()) {
    node->disk().wipe();
    node->move(address(place++));
  }
  machine.first().config().replace = address('C');
  boot(*this, "CDE");
  REQUIRE(comes_true([&] { return std::ranges::all_of(machine.nodes(), &SimProcess::ready); }));
  pass(2s);
  CHECK((*this)['A'].layout()->members.size() == 5);
  kill("AB");
  CHECK(read('D', "plain", "one") == "value");
}

TEST_CASE_METHOD(LargeMachine, "large machine: its wrong clock lets nothing expire") {
  const bool is_cut_off = GENERATE(false, true);
  if (is_cut_off) part("AB", "CDE");
  set_clocks("CDE", 24h);
  for (int second = 0; second < 20; ++second) {
    pass(1s);
    REQUIRE(read('A', "key", "quorum") == "value");
    REQUIRE(read('D', "key", "one") != "nothing");
  }
  CHECK(total("ABCDE", "expired_values_total") == 0);
}

TEST_CASE_METHOD(LargeMachine, "large machine: each other machine has one witness of the time") {
  for (const char name : Names("ABCDE")) {
    const membership::ViewPtr view = (*this)[name].view();
    membership::PeerClocks clocks;
    clocks.set_members(view->self, view->layout->ring_records());
    std::string machines(1, std::min(name, 'C'));
    visit_peers(*view, clocks, [&machines](const membership::NodeRecord& witness) {
      machines += std::min(name_at(witness.address), 'C');
      return true;
    });
    std::ranges::sort(machines);
    CHECK(machines == "ABC");
  }
}

// No gossip tells it the time before the put does.
TEST_CASE_METHOD(LargeMachine, "large machine: a TTL counts from the true time (it stood still)") {
  const char owner = GENERATE('C', 'D', 'E');
  const std::string key = key_of(std::string("AB") + owner);
  REQUIRE(put(owner, key, "old", Expiry::after(1s)));
  part("AB", "CDE", fake::Traffic::Datagrams);
  const auto hosts = (*this)['C'].machine().hosts();
  std::ranges::for_each(hosts, &fake::Node::freeze);
  pass(20s);
  is_lost = [](const Request& request) {
    const bool is_of_client = is_about_keys(request.verb) && !is_repair(request.verb);
    return request.from >= 'C' && request.verb != runtime::Verb::Clock && !is_of_client;
  };
  std::ranges::for_each(hosts, &fake::Node::resume);
  pass(100ms);
  REQUIRE(put_or_repeat(owner, key, "value", Expiry::after(15s)));
  CHECK(read('A', key, "quorum") == "value");
}

}  // namespace
}  // namespace parley::sim
