// Nodes with names lose their disks and addresses. A letter is a machine, whose node is at first
// called "pod-" and that letter.
#include "membership/layout/names.h"
#include "tests/catch.h"
#include "tests/sim/cases/directed_cluster.h"

namespace parley::sim {
namespace {

class NamedCluster : public DirectedCluster {
 public:
  explicit NamedCluster(Names members, Names unnamed = "")
      : DirectedCluster(members, 3, [unnamed](SimProcess& node) {
          const char letter = name_at(node.address());
          if (unnamed.find(letter) == Names::npos) node.config().node_name = pod(letter);
        }) {
    for (const char letter : members) first_ids_[letter] = (*this)[letter].view()->self;
    REQUIRE(write('A', "key", "all"));
  }
  static std::string pod(char letter) { return std::string("pod-") + letter; }

  void start_as(char machine, const std::string& name, const std::string& replaces = "") {
    (*this)[machine].config().node_name = name;
    (*this)[machine].config().replace = replaces;
    (*this)[machine].start();
  }
  void restart_as(char machine, const std::string& name) {
    stop(machine);
    start_as(machine, name);
    REQUIRE(serves(machine));
  }
  void lose(Names machines) {
    kill(machines);
    for (const char machine : machines) (*this)[machine].disk().wipe();
  }

  bool serves(char machine, Duration limit = 40s) {
    const bool is_ready = comes_true([&] { return (*this)[machine].ready(); }, limit);
    UNSCOPED_INFO((*this)[machine].not_ready().value_or("ready"));
    pass(3s);
    return is_ready;
  }
  // It serves as the member that was on that machine at first.
  bool becomes(char machine, char first, Duration limit = 40s) {
    return serves(machine, limit) && (*this)[machine].view()->self == first_ids_.at(first);
  }
  // Why it is no member, after all verdicts have had their time.
  std::string waits_for(char machine) {
    pass(40s);
    return (*this)[machine].view() ? "nothing" : (*this)[machine].not_ready().value_or("");
  }
  // The names of all members, with "-" for none.
  std::string names_at(char machine) {
    const auto view = (*this)[machine].view();
    std::multiset<std::string> names;
    for (const auto& member : view->members) names.insert(name_of(*view, member.record.node));
    std::string text;
    for (const auto& name : names) text += (text.empty() ? "" : " ") + (name.empty() ? "-" : name);
    return text;
  }
  std::string own_name(char machine) {
    const auto view = (*this)[machine].view();
    return name_of(*view, view->self);
  }
  bool agree(Names machines) {
    return comes_true([&] {
      return std::ranges::all_of(machines, [&](char machine) {
        return (*this)[machine].view()->view_digest == (*this)[machines[0]].view()->view_digest;
      });
    });
  }

 private:
  std::map<char, NodeId> first_ids_;
};

constexpr const char* kThreePods = "pod-A pod-B pod-C";

TEST_CASE("names: an empty node takes the place of its name (at a new address)") {
  NamedCluster cluster("ABC");
  GENERATE(true, false) ? cluster.stop('C') : cluster.kill("C", Death::PowerCut);
  cluster.start_as('D', "pod-C");
  REQUIRE(cluster.becomes('D', 'C'));
  CHECK(cluster.names_at('A') == kThreePods);
  CHECK(cluster.agree("ABD"));
  cluster.start("C");
  CHECK(cluster.comes_true([&] { return cluster['C'].failed().has_value(); }));
  cluster.kill("AB");
  CHECK(cluster.read('D', "key", "one") == "value");
}

TEST_CASE("names: a founder that has lost its disk founds no second cluster") {
  NamedCluster cluster(GENERATE("AB", "ABC"));
  cluster.lose("A");
  cluster['D'].config().seeds.front().address = cluster.address('D');
  cluster['D'].config().found = GENERATE(false, true);
  cluster.start_as('D', "POD-a");
  REQUIRE(cluster.becomes('D', 'A'));
  CHECK(cluster.read('D', "key", "all") == "value");
  CHECK(cluster.own_name('D') == "POD-a");
}

TEST_CASE("names: an empty node evicts nobody (at the address of a crashed member)") {
  const bool is_named = GENERATE(true, false);
  NamedCluster cluster("ABC", is_named ? "" : "C");
  cluster.kill("C");
  cluster['D'].move(cluster.address('C'));
  cluster.start_as('D', "pod-D");
  REQUIRE(cluster.serves('D'));
  REQUIRE(cluster.names_at('A') == (is_named ? "pod-A pod-B pod-C pod-D" : "- pod-A pod-B pod-D"));
  cluster['C'].move(cluster.address('E'));
  cluster.start("C");
  CHECK(cluster.becomes('C', 'C'));
}

TEST_CASE("names: a node without one replaces by address, or by the name that it is told") {
  NamedCluster cluster("ABC");
  cluster.lose("C");
  const char machine = GENERATE('C', 'D');
  cluster.start_as(machine, "", machine == 'C' ? "" : "pod-C");
  REQUIRE(cluster.becomes(machine, 'C'));
  CHECK(cluster.names_at('A') == kThreePods);
}

TEST_CASE("names: all nodes get each other's addresses (one has lost its disk)") {
  NamedCluster cluster("ABC");
  const bool crashes = GENERATE(false, true);
  for (const char machine : {'A', 'B'})
    crashes ? cluster.kill({&machine, 1}) : cluster.stop(machine);
  cluster.lose("C");
  cluster['A'].move(cluster.address('B'));
  cluster['B'].move(cluster.address('C'));
  cluster['C'].move(cluster.address('A'));
  cluster.start("ABC");
  for (const char machine : {'A', 'B', 'C'}) REQUIRE(cluster.becomes(machine, machine, 120s));
  CHECK(cluster.read('C', "key", "all") == "value");
}

TEST_CASE("names: an empty node waits while its member is up (a seed is cut off from that one)") {
  NamedCluster cluster("ABC");
  for (const char other : {'B', 'C'})
    cluster.world().cut(cluster.address('A'), cluster.address(other));
  for (const char other : {'B', 'C'})
    cluster.world().cut(cluster.address('D'), cluster.address(other));
  cluster.start_as('D', "pod-C");
  CHECK(cluster.waits_for('D').starts_with("it waits for a majority to see the member pod-C at"));
  cluster.heal();
  CHECK(cluster.waits_for('D').starts_with(
      "it waits for the member pod-C at 127.0.0.3:7401 to be down"));
  CHECK_FALSE(cluster['C'].failed());
}

TEST_CASE("names: a member that was cut off from all ends when it meets its successor") {
  NamedCluster cluster("ABC");
  cluster.start_as('D', "pod-C");
  cluster.cut_off('C');
  REQUIRE(cluster.becomes('D', 'C'));
  CHECK_FALSE(cluster.write('C', "other", "quorum"));
  cluster.heal();
  CHECK(cluster.comes_true([&] { return cluster['C'].failed().has_value(); }));
  CHECK(cluster.read('D', "key", "all") == "value");
}

TEST_CASE("names: a clone evicts nobody at a restart (whenever it starts)") {
  NamedCluster cluster("ABC");
  const bool is_early = GENERATE(true, false);
  if (is_early) cluster.start_as('D', "pod-C");
  cluster.pass(3s);
  GENERATE(true, false) ? cluster.stop('C') : cluster.kill("C");
  if (!is_early) cluster.start_as('D', "pod-C");
  cluster.pass(is_early ? 50s : 8s);
  cluster.start("C");
  CHECK(cluster.becomes('C', 'C'));
  CHECK(cluster['D'].view() == nullptr);
}

TEST_CASE("names: a clone needs --replace, however long its member is away") {
  NamedCluster cluster("ABC");
  cluster.start_as('D', "pod-C");
  SECTION("it has run beside it for long") { cluster.pass(65s); }
  SECTION("it has only heard of it for long") {
    cluster.part("C", "D");
    cluster.pass(150s);
  }
  SECTION("it has seen it restart, and restarts too") {
    cluster.pass(3s);
    cluster.restart_as('C', "pod-C");
    cluster.kill("D", Death::PowerCut);
  }
  cluster.stop('C');
  if (!cluster['D'].running()) cluster.start("D");
  cluster.pass(40s);
  REQUIRE(cluster.waits_for('D').starts_with("it waits for its operator"));
  cluster.stop('D');
  cluster.start_as('D', "pod-C", "pod-C");
  CHECK(cluster.becomes('D', 'C'));
}

TEST_CASE("names: a pod without a volume heals (it starts before the old one has ended)") {
  NamedCluster cluster("ABC");
  cluster.start_as('D', "pod-C");
  cluster.pass(30s);
  cluster.lose("C");
  if (GENERATE(false, true)) {
    cluster.kill("D");
    cluster.start("D");
  }
  CHECK(cluster.waits_for('D').find("to stay down") != std::string::npos);
  CHECK(cluster.becomes('D', 'C'));
}

TEST_CASE("names: a replaced member serves again only if the others take it back") {
  NamedCluster cluster("ABC");
  cluster.alter_factor('A', 1);  // so no co-owner holds up a rebuild
  REQUIRE(cluster.settles("ABC"));
  cluster.start_as('D', "pod-C");
  GENERATE(true, false) ? cluster.cut_off('C') : cluster.kill("C");
  REQUIRE(cluster.becomes('D', 'C'));
  cluster.heal();
  if (!cluster['C'].running()) cluster.start("C");
  REQUIRE(cluster.comes_true([&] { return cluster['C'].failed().has_value(); }));
  cluster.kill("C", Death::PowerCut);
  cluster.cut_off('C');
  cluster.start("C");
  CHECK_FALSE(cluster.serves('C', 90s));
  cluster.stop('D');
  cluster.heal();
  REQUIRE(cluster.becomes('C', 'C', 120s));
  cluster.cut_off('C');
  cluster.restart_as('C', "pod-C");
}

TEST_CASE("names: only one of two empty namesakes serves") {
  const std::string name = GENERATE("pod-C", "pod-D");
  NamedCluster cluster("ABC");
  if (name == "pod-C") cluster.lose("C");
  cluster.pass(10s);
  // Each is heard first by another member.
  cluster['D'].config().seeds = {{cluster.address('A'), 7401}};
  cluster['E'].config().seeds = {{cluster.address(GENERATE('A', 'B')), 7401}};
  cluster.start_as('D', name);
  cluster.start_as('E', name);
  cluster.pass(30s);
  const auto d = cluster['D'].not_ready(), e = cluster['E'].not_ready();
  INFO(name << ": " << d.value_or("ready") << "; " << e.value_or("ready"));
  REQUIRE(d.has_value() != e.has_value());
  CHECK(cluster.names_at('A') == (name == "pod-C" ? kThreePods : "pod-A pod-B pod-C pod-D"));
  CHECK(cluster.read(d ? 'E' : 'D', "key", "all") == "value");
}

TEST_CASE("names: a node that still copies its data comes back at another address") {
  const std::string name = GENERATE("pod-C", "pod-D");
  NamedCluster cluster("ABC");
  if (name == "pod-C") cluster.lose("C");
  cluster.is_lost = [](const auto& request) { return request.verb == runtime::Verb::SyncCompare; };
  cluster.start_as('D', name);
  REQUIRE(cluster.comes_true([&] { return cluster['D'].view() != nullptr; }));
  const NodeId id = cluster['D'].view()->self;
  cluster.pass(1s);
  GENERATE(true, false) ? cluster.lose("D") : cluster.kill("D");
  cluster.heal();
  cluster['D'].move(cluster.address('E'));
  cluster.start("D");
  REQUIRE(cluster.serves('D'));
  CHECK(cluster['D'].view()->self == id);
}

TEST_CASE("names: all members count on a replacement as soon as it is ready") {
  NamedCluster cluster("ABC");
  cluster.lose("C");
  cluster.start_as('D', "pod-C");
  REQUIRE(cluster.comes_true([&] { return cluster['D'].ready(); }));
  cluster.pass(20ms);
  for (const char machine : {'A', 'B'}) {
    const membership::ViewPtr view = cluster[machine].view();
    for (const membership::Member& member : view->members) CHECK(member.serves());
  }
}

TEST_CASE("names: two lost disks wait for the operator") {
  NamedCluster cluster(GENERATE("ABC", "ABCDE"));
  cluster.lose("BC");
  cluster.start_as('F', "pod-B");
  cluster.start_as('G', "pod-C");
  CHECK(cluster.waits_for('F').ends_with("--replace pod-B)"));
  cluster.kill("FG");
  cluster.start_as('F', "pod-B", "pod-B");
  cluster.start_as('G', "pod-C", "pod-C");
  CHECK(cluster.becomes('F', 'B'));
  CHECK(cluster.becomes('G', 'C'));
  CHECK(cluster.read('G', "key", "all") == "value");
}

TEST_CASE("names: a replacement gives its own name to the member that it is told") {
  NamedCluster cluster("ABC");
  cluster.lose("C");
  cluster.start_as('D', "pod-D", GENERATE("pod-C", "127.0.0.3"));
  REQUIRE(cluster.becomes('D', 'C'));
  CHECK(cluster.names_at('A') == "pod-A pod-B pod-D");
}

TEST_CASE("names: that of a member which is gone is free for an empty node") {
  NamedCluster cluster("ABCD");
  if (GENERATE(true, false)) {
    cluster['D'].leave([] {});
  } else {
    cluster.stop('D');
    cluster['A'].remove("pod-D", false);
  }
  REQUIRE(cluster.comes_true(
      [&] { return !cluster['D'].running() && cluster['A'].view()->members.size() == 3; }));
  cluster.start("D");
  CHECK(cluster.comes_true([&] { return cluster['D'].failed().has_value(); }));
  cluster.lose("D");
  cluster.start("D");
  CHECK_FALSE(cluster.becomes('D', 'D'));
  CHECK(cluster['D'].ready());
  CHECK(cluster.names_at('A') == "pod-A pod-B pod-C pod-D");
}

TEST_CASE("names: members take, keep and swap them at restarts") {
  NamedCluster cluster("ABC", "ABC");
  cluster.kill("BC");
  cluster.restart_as('A', "one");
  CHECK(cluster.names_at('A') == "- - -");
  cluster.start_as('B', "two");
  cluster.start("C");
  REQUIRE(cluster.serves('B'));
  CHECK(cluster.names_at('C') == "- one two");
  cluster.restart_as('A', "");
  CHECK(cluster.own_name('A') == "one");
  cluster.restart_as('A', "TWO");
  CHECK(cluster.names_at('C') == "- - two");
  cluster.restart_as('B', "one");
  CHECK(cluster.own_name('A') == "TWO");
  CHECK(cluster.own_name('B') == "one");
  CHECK(cluster.agree("ABC"));
}

}  // namespace
}  // namespace parley::sim
