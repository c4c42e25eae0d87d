// What verbs make of machines with several nodes.
#include "tests/catch.h"

#include <algorithm>
#include "base/text.h"
#include "tools/cli/backup/majority_node.h"
#include "tools/cli/tuning/latency_survey.h"
#include "tools/cli/verbs/fault_plan.h"
#include "tools/cli/verbs/machine_counts.h"
#include "tools/cli/verbs/machine_lists.h"
#include "tools/cli/verbs/own_dc.h"
#include "tools/cli/verbs/real_copies.h"

namespace parley::cli {
namespace {

// The machine a has one node, b has two, and c has four.
client::ClusterStatus three_machines() {
  client::ClusterStatus status;
  for (std::uint32_t machine = 0; machine < 3; ++machine) {
    for (std::uint32_t seat = 1; seat <= 1U << machine; ++seat) {
      client::StatusRow& row = status.nodes.emplace_back();
      row.address = "127.0.0." + std::to_string(machine + 1);
      row.name.push_back(static_cast<char>('a' + machine));
      row.node = "id-" + row.name + std::to_string(seat);
      if (seat > 1) row.name.append(".").append(std::to_string(seat));
      row.status = "UN";
      row.tokens = 1;
      row.machine = machine;
      row.seat = machine == 0 ? 0 : seat;
      row.peer_port = static_cast<std::uint16_t>(7391 + 10 * seat);
    }
  }
  return status;
}

// Each fault as its node, its direction, and the row of its peer.
std::string faults_for(FaultKind kind, std::vector<std::string> words) {
  const NamedNodes nodes = nodes_of(three_machines());
  const auto orders = plan_faults({kind, "verb", std::move(words)}, nodes);
  if (!orders) return orders.error().message;
  std::string text;
  for (const FaultOrder& one : *orders)
    text += nodes[one.node].name + " " + one.spec.direction + " " + one.spec.peer.back() + ";";
  return text;
}

TEST_CASE("named nodes: a name, address or row is a machine, and with a number one node") {
  const NamedNodes nodes = nodes_of(three_machines());
  for (const char* word : {"b", "B", "2", "n2", "127.0.0.2"})
    CHECK(*find_nodes(nodes, word) == NodeIndexes{1, 2});
  for (const char* word : {"c.2", "3.2", "127.0.0.3:7411", "id-c2"})
    CHECK(*find_nodes(nodes, word) == NodeIndexes{4});
  CHECK(*find_nodes(nodes, "a.1,c.1") == NodeIndexes{0, 3});
  for (const char* word : {"4", "b.3", "b.0", "b.", ".", "n", "127.0.0.2:7421", "id-c"})
    CHECK_FALSE(find_nodes(nodes, word));
}

// Each row is an address, or ADDRESS=NAME. It returns the address that the word means, or why not.
std::string meant_among(const std::string& rows, const std::string& word, const char* dc = "") {
  NamedNodes nodes;
  for (const std::string& row : split_list(rows)) {
    const auto mark = row.find('=');
    nodes.push_back({row.substr(0, mark), "", 0, mark == row.npos ? "" : row.substr(mark + 1), dc});
  }
  const auto found = find_nodes(nodes, word);
  return found ? nodes.at(found->front()).address : found.error().message;
}

TEST_CASE("named nodes: n4 stays n4 when n2 has left, and a row that is another node is refused") {
  const std::string rows = GENERATE("127.1.2.1 127.1.2.3 127.1.2.4 127.1.2.5",
                                    "127.1.2.1=n1 127.1.2.3=n3 127.1.2.4=n4 127.1.2.5=n5");
  for (const char* word : {"n4", "N4", "n4.1", "west/n4"})
    CHECK(meant_among(rows, word, "west") == "127.1.2.4");
  CHECK(meant_among(rows, "n5") == "127.1.2.5");
  CHECK(meant_among(rows, "1") == "127.1.2.1");
  for (const char* word : {"4", "4.1"}) {
    CHECK(meant_among(rows, word) ==
          "'4' is ambiguous, since row 4 of the status is n5: give the node's name or address");
  }
  CHECK(meant_among(rows, "2").starts_with("'2' is ambiguous"));
  CHECK(meant_among("127.1.2.2", "n1").starts_with("there is no node"));
  CHECK(meant_among(rows, "n2") ==
        "there is no node 'n2'; there are: 1 = 127.1.2.1, n3 = 127.1.2.3, n4 = 127.1.2.4, "
        "n5 = 127.1.2.5");
}

TEST_CASE("named nodes: a number is a row wherever no node is known by another") {
  for (const char* word : {"2", "n2"}) {
    CHECK(meant_among("10.0.0.1 10.0.0.3", word) == "10.0.0.3");
    CHECK(meant_among("127.0.1.1 127.0.2.1", word) == "127.0.2.1");
    CHECK(meant_among("127.1.2.1=db1 127.1.2.3=db3", word) == "127.1.2.3");
  }
  const std::string added_by_hand = "127.0.0.1 127.1.2.1 127.1.2.2 127.1.2.9=db";
  CHECK(meant_among(added_by_hand, "n1") == "127.1.2.1");
  CHECK(meant_among(added_by_hand, "1").starts_with("'1' is ambiguous"));
  CHECK(meant_among(added_by_hand, "4") == "127.1.2.9");
  CHECK(meant_among(added_by_hand, "n4").starts_with("there is no node"));
  CHECK(meant_among("127.1.2.1=n2 127.1.2.2", "n2") == "127.1.2.1");
  CHECK(meant_among("127.1.2.1=n2 127.1.2.2", "2").starts_with("'2' is ambiguous"));
  CHECK(meant_among("127.1.2.1 127.1.2.2 127.1.3.1 127.1.3.2", "n2") ==
        "'n2' is more than one node");
}

TEST_CASE("real copies: machines count, and the levels that fail are named") {
  using Texts = std::vector<std::string>;
  client::ClusterStatus status = three_machines();
  CHECK(copy_warnings(status, {3}).empty());
  status.nodes[0].status = "UL";
  CHECK(copy_warnings(status, {3}) == Texts{"each key has 2 of its 3 copies until more machines "
                                            "join, so levels that are a number above 2 fail",
                                            "with two copies, requests at quorum need both"});

  status = three_machines();
  status.dcs = {"east", "west"};
  for (client::StatusRow& row : status.nodes) row.dc = status.dcs[row.machine / 2];
  client::KeyspaceSettings keyspace{.read_level = "one",
                                    .write_level = "2",
                                    .factors = {{"east", 3}, {"west", 3}},
                                    .homes = {"west"}};
  CHECK(factors_text(real_copies(status, keyspace)) == "east=2,west=1");
  CHECK(
      copy_warnings(status, keyspace).back().starts_with("each key has one copy in its home west"));
  CHECK(default_level_warnings(status, keyspace) ==
        Texts{"writes at the default level 2 fail in east whenever a replica is down",
              "writes at the default level 2 fail in west until more machines join"});
  keyspace.factors = {{"west", 1}};
  keyspace.write_level = "local_quorum";
  CHECK(default_level_warnings(status, keyspace) ==
        Texts{"writes at the default level local_quorum fail in east, which has no replicas"});
}

TEST_CASE("machine lists: a pair of machines has the sums and the worst of its nodes") {
  const auto hints =
      by_machine(std::vector<client::HintRow>{{"::1", "::2", "", 1, 0, 10, 5},
                                              {"::1", "::3", "", 1},
                                              {"[::1]:7411", "[::2]:7411", "", 2, 1, 20, 9}});
  REQUIRE(hints.size() == 2);
  CHECK((hints[0].target == "::2" && hints[0].hints == 3 && hints[0].sole_hints == 1 &&
         hints[0].bytes == 30 && hints[0].oldest_ms == 9));
  const std::int64_t age = GENERATE(-1, 9);
  const auto pairs = by_machine(std::vector<client::RepairRow>{
      {"::1", "::2", 5, 1, 2, false, true}, {"::1", "[::2]:7411", age, 1, 2, true, false}});
  REQUIRE(pairs.size() == 1);
  CHECK((pairs[0].last_sync_ms == age && pairs[0].keys_total == 4 && pairs[0].running &&
         !pairs[0].equal));
}

TEST_CASE("machine lists: a node that leaves is not shown as its machine") {
  using enum client::RingEventKind;
  std::vector<client::RingEvent> events;
  for (const auto what : {Joined, Shifted, Shifted, Left}) {
    for (const char* node : {"[::1]:7411", "::1"})
      events.push_back({0, what, node, node, "", 8, 2, "ring"});
  }
  events.pop_back();
  std::string text;
  for (const auto& one : by_machine(events))
    text += one.address + " " + std::to_string(one.vnodes) + ";";
  CHECK(text == "::1 16;::1 16;::1 16;::1 (1 node) 8;");
}

TEST_CASE("fault: each named link is broken once, and no other (machines)") {
  using enum FaultKind;
  CHECK(faults_for(Partition, {"a/b"}) == "a both 2;b both 1;b.2 both 1;");
  CHECK(faults_for(Partition, {"a", "/", "b.2"}) == "b.2 both 1;");
  CHECK(faults_for(Delay, {"a", "b", "5ms"}) == "a out 2;b out 1;b.2 out 1;");
  CHECK(faults_for(Delay, {"a,b", "b", "5ms"}) == "a out 2;b out 1;b.2 out 1;");
  CHECK(faults_for(Delay, {"b", "c.2", "5ms"}) == "c.2 in 2;c.2 out 2;");
  CHECK(faults_for(OneWay, {"c.2", "c"}) == "c.2 out 3;");
  CHECK(faults_for(Drop, {"b", "b"}).ends_with("has no link to itself"));
  CHECK(faults_for(Drop, {"b.2", "c.2"}).ends_with("a whole machine at one end"));
  CHECK(faults_for(Partition, {"b.2/c.2"}).ends_with("a whole machine at one end"));
}

TEST_CASE("backup: a machine with most nodes is no majority") {
  client::ClusterStatus status = three_machines();
  status.no_answer = {"127.0.0.1", "127.0.0.2", "127.0.0.2:7411"};
  CHECK_FALSE(backup::reaches_majority(status));
  status.no_answer = {"127.0.0.3", "127.0.0.3:7411", "127.0.0.3:7421", "127.0.0.3:7431"};
  CHECK(backup::reaches_majority(status));
}

TEST_CASE("machine counts: a bare address means all nodes of a machine") {
  const auto is_meant = [](const auto& node) { return node.name == "b" || node.machine == 2; };
  CHECK(addresses_where(three_machines(), is_meant) ==
        std::vector<std::string>{"127.0.0.2:7401", "127.0.0.3"});
}

TEST_CASE("machine counts: verbs that need any node use the configured port of each machine") {
  client::ClusterStatus status = three_machines();
  for (client::StatusRow& row : status.nodes)
    row.client_port = static_cast<std::uint16_t>(row.seat == 1 ? 7405 : row.peer_port - 1);
  status.nodes[0].status = status.nodes[1].status = "DN";
  CHECK(endpoints_in_dc(status, "") ==
        std::vector<std::string>{"127.0.0.2:7400", "127.0.0.3:7400", "127.0.0.1:7400"});
}

TEST_CASE("latency survey: no range has two owners on a machine") {
  LatencySurvey survey;
  survey.replication_factor = 3;
  survey.nodes.resize(3);
  survey.nodes[0].machine = survey.nodes[1].machine = 7;
  survey.vnodes = {{10, 0}, {20, 1}, {30, 2}};
  REQUIRE(survey.n() == 2);
  for (const auto& range : model_of(survey, 2).ranges)
    CHECK(std::ranges::count(range.owners, 2U) == 1);
}

}  // namespace
}  // namespace parley::cli
