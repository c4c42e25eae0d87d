// What the status, the doctor and the console make of machines with several nodes.
#include "api/console/console_facts.h"
#include "api/json/cluster_json.h"
#include "api/schema/machine_rows.h"
#include "tests/unit/api/patient.h"

namespace parley::api::doctor {
namespace {

// Each letter of `machines` is a node of the machine of that name, and "a" is at 10.0.0.1. `racks`
// has a letter for each machine, and `dcs` a digit.
Patient patient_with_machines(const std::string& machines, const std::string& racks = "rrrrrrr",
                              const std::string& dcs = "") {
  Patient p(machines);
  if (!dcs.empty()) {
    p.status.dcs = {"east", "west"};
    p.carts().factors = {{"east", 3}};
    p.carts().homes = {"east"};
  }
  std::vector<ring::RingRecord> records;
  for (const ring::Ring::Vnode& vnode : p.ring->vnodes()) {
    const std::size_t i = records.size(), first = machines.find(machines[i]);
    const auto machine = static_cast<std::size_t>(machines[i] - 'a');
    client::StatusRow& row = p.at(i);
    row.address = "10.0.0." + std::to_string(machine + 1);
    row.rack = racks.substr(machine, 1);
    row.asked_name.clear();
    row.name = machines.substr(i, 1);
    if (i != first) row.name.append(".").append(std::to_string(i - first + 1));
    records.push_back({vnode.node, 1, ring::RingStatus::Normal, row.rack, {vnode.slot}, true});
    if (!dcs.empty()) {
      records[i].dc = static_cast<ring::DcId>(dcs[machine] - '0');
      row.dc = p.status.dcs[records[i].dc];
    }
    if (machines.rfind(machines[i]) == first) continue;
    row.machine = records[first].machine_id();
    row.seat = static_cast<std::uint32_t>(i - first + 1);
    row.peer_port = static_cast<std::uint16_t>(7401 + 10 * (i - first));
    if (i != first) records[i].machine = row.machine;
  }
  p.ring = ring::Ring::build(records);
  p.self.node = p.at(0).node;
  return p;
}

TEST_CASE("status: a machine has the sums of its nodes, and the current room of one disk",
          "[api]") {
  Patient p = patient_with_machines("abbb");
  for (client::StatusRow& row : p.status.nodes) {
    row.owns = 0.25;
    row.hints_for = 2;
  }
  p.stop({1});
  p.status.no_answer = {"10.0.0.2:7411"};
  p.at(1).free_bytes = p.at(2).free_bytes = 0;
  std::swap(p.at(1), p.at(3));
  const Json json = status_json(p.status);
  CHECK(json.at("nodes").size() == 4);
  CHECK(json.at("nodes").at(1).at("seat") == 3);
  REQUIRE(json.at("machines").size() == 2);
  const Json expected = {{"name", "b"},
                         {"address", "10.0.0.2"},
                         {"status", "UN"},
                         {"rack", "r"},
                         {"load_bytes", 1500_MiB},
                         {"owns", 0.75},
                         {"hints_for", 6},
                         {"faults", 0},
                         {"free_bytes", 500_MiB},
                         {"capacity_bytes", 1000_MiB},
                         {"nodes", {p.at(3).node, p.at(2).node, p.at(1).node}},
                         {"nodes_up", 2}};
  CHECK(json.at("machines").at(1).dump() == expected.dump());
}

TEST_CASE("status: the JSON of lone nodes says nothing of machines", "[api]") {
  const Patient p("abc");
  const std::string json = status_json(p.status).dump() + diagnosis_json(diagnose(p)).dump();
  for (const char* word : {"machine", "seat", "_port"}) CHECK(json.find(word) == json.npos);
}

TEST_CASE("diagnosis: a machine is named once, and a single node by its number", "[api][doctor]") {
  check_symptoms(
      {
          {"ok", "", [](Patient&) {}},
          {"warning member_down", "c is down\nStart it",
           [](Patient& p) {
             p.stop({2, 3, 4});
           }},
          {"warning member_down", "c.1 is down\nIts machine restarts it",
           [](Patient& p) { p.stop({2}); }},
          {"warning member_down", "process=3 in the log of c, and check that port 7421",
           [](Patient& p) { p.stop({4}); }},
          {"warning member_down", "--replace 10.0.0.3, or run `parley remove 10.0.0.3`",
           [](Patient& p) {
             p.stop({2, 3, 4});
             p.at(2).name = "";
           }},
          {"warning member_refused", "c and the node asked",
           [](Patient& p) {
             p.stop({2, 3, 4});
             p.at(3).refusal = "another secret";
           }},
          {"warning member_silent", "c.1 counts as up, but did not answer, so it was not checked\n",
           [](Patient& p) { p.status.no_answer = {"10.0.0.3"}; }},
          {"warning member_not_ready", "c.2 is not ready: it waits for c.3\n",
           [](Patient& p) { p.at(3).not_ready = "it waits for 10.0.0.3:7421"; }},
          {"warning change_missed", "c has missed a change, and has yet to catch up\n",
           [](Patient& p) {
             p.status.missed_change = {"10.0.0.3", "10.0.0.3:7411", "10.0.0.3:7421"};
           }},
          {"warning member_down hints_waiting", "10 hints for c,",
           [](Patient& p) {
             p.stop({2, 3, 4});
             p.hint(3, 0, 1);
             p.hint(4, 0, 1);
           }},
          {"warning member_down hints_waiting", "5 hints for c.2,",
           [](Patient& p) {
             p.stop({3});
             p.hint(3, 0, 1);
             p.hint(4, 0, 1);
             p.repair.rows.push_back({"10.0.0.1", "10.0.0.3:7411", kDayMs});
           }},
          {"ok change_running", "the decommission of c.3 is",
           [](Patient& p) {
             p.moves(4, RingChangeKind::Leave, "UL");
             p.at(2).status = p.at(3).status = "UM";
             p.change.node = p.at(2).node;
           }},
          {"ok change_running", "the decommission of c is",
           [](Patient& p) {
             p.moves(2, RingChangeKind::Leave, "UL");
             p.at(3).status = p.at(4).status = "UL";
           }},
      },
      patient_with_machines("abccc"));
}

TEST_CASE("diagnosis: a large machine has one vote, one clock and one disk", "[api][doctor]") {
  check_symptoms(
      {
          {"critical majority_down keys_unavailable member_down", "1 of 3 machines",
           [](Patient& p) {
             p.stop({0, 1});
           }},
          {"critical majority_down keys_unavailable member_down",
           "b is down (likewise c.2 and c.3)",
           [](Patient& p) {
             p.stop({1, 3, 4});
           }},
          {"warning clock_off", "the clock of c is 9.0 s ahead of that of b\n",
           [](Patient& p) {
             for (const std::size_t i : {2U, 3U, 4U}) p.at(i).clock_ahead_ms = 9000;
           }},
          {"warning clock_off", "the clock of c.2 is",
           [](Patient& p) { p.at(3).clock_ahead_ms = 9000; }},
          {"warning disk_low",
           "the disk of c has room for only 50.0 MiB\nEnlarge the disk, add machines",
           [](Patient& p) {
             for (client::StatusRow& row : p.status.nodes) {
               row.load_bytes = 2_MiB;
               row.free_bytes = 50_MiB;
             }
           }},
      },
      patient_with_machines("abccc"));
}

TEST_CASE("diagnosis: copies, racks and centres count machines", "[api][doctor]") {
  check_diagnosis(patient_with_machines("aaa"), "ok single_node", "add two machines");
  check_diagnosis(patient_with_machines("aabb"), "warning node_loss", "Add a third machine");
  check_diagnosis(patient_with_machines("aabbcc", "xyz"), "ok", "");
  check_diagnosis(patient_with_machines("abccc", "xxy"), "warning rack_loss",
                  "rack x, which has 2");
  Patient p = patient_with_machines("abcdddd", "rrrr", "0001");
  check_diagnosis(p, "ok dc_majority", "without the data centre east");
  p.stop({3, 4, 5, 6});
  check_diagnosis(p, "warning dc_unreachable dc_majority", "west is cut off");
  CHECK(diagnose(p).findings.at(0).nodes == std::vector<std::string>{"west/d"});
}

TEST_CASE("console json: the nodes of a machine are told apart, and summed", "[api][console]") {
  ConsoleFacts facts;
  facts.status = patient_with_machines("abb").status;
  facts.hints.rows = {{"10.0.0.2", "10.0.0.1", "", 1}, {"10.0.0.2:7411", "10.0.0.1", "", 2}};
  client::FaultRow cut;
  cut.spec.cut = true;
  cut.text = "cut";
  NodeWord &first = facts.words["10.0.0.2"], &second = facts.words["10.0.0.2:7411"];
  first.info.hints = 1;
  second.info.hints = 2;
  first.faults.emplace();
  second.faults = {cut};
  const Json json = Json::parse(cluster_json(facts));
  CHECK(json.at("nodes").at(2).at("hintsKept") == 2);
  CHECK(json.at("machines").at(1).at("total").at("hintsKept") == 3);
  CHECK(json.at("hints").at(0).at("hints") == 3);
  const std::string ends = R"([{"a":"10.0.0.1","b":"10.0.0.2",)";
  CHECK(json.at("links").dump() ==
        ends + R"-("toB":"bad","toA":"bad","because":["10.0.0.2: cut (node 2)"]}])-");
  first.faults = {cut};
  CHECK(Json::parse(cluster_json(facts)).at("links").dump() ==
        ends + R"("toB":"cut","toA":"cut","because":["10.0.0.2: cut"]}])");
}

}  // namespace
}  // namespace parley::api::doctor
