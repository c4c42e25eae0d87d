// From facts to findings.
#include "api/doctor/diagnosis.h"

#include <fstream>

#include "api/admin/member_health.h"
#include "api/doctor/dc_status.h"
#include "api/doctor/rules.h"
#include "tests/catch.h"
#include "tests/paths.h"
#include "tests/unit/api/patient.h"

namespace parley::api::doctor {
namespace {

TEST_CASE("diagnosis: members that are away", "[api][doctor]") {
  check_symptoms({
      {"ok", "", [](Patient&) {}},
      {"warning member_down", "--name pod-1, or run `parley remove pod-1`",
       [](Patient& p) { p.at(1).status = "DN"; }},
      {"warning member_down", "--replace 10.0.0.1,",
       [](Patient& p) {
         p.at(1).status = "DN";
         p.at(1).name = "";
       }},
      {"warning member_down", "parley remove 00000000-",
       [](Patient& p) {
         p.at(1).status = "DN";
         p.at(1).name = "";
         p.at(2).address = p.at(1).address;
       }},
      {"warning member_refused", "other: another secret",
       [](Patient& p) {
         p.at(1).status = "DN";
         p.at(1).refusal = "another\n\x1bsecret";
       }},
      {"critical majority_down keys_unavailable member_down", "for 100% of the keys",
       [](Patient& p) { p.at(1).status = p.at(2).status = "DN"; }},
      {"warning member_silent", "pod-1",
       [](Patient& p) {
         p.status.no_answer = {"10.0.0.1"};
         p.at(1).free_bytes = 0;
       }},
      {"warning member_not_ready", "it waits for pod-2, 10.0.0.22",
       [](Patient& p) { p.at(1).not_ready = "it waits for 10.0.0.2, 10.0.0.22"; }},
      {"critical keys_unavailable member_down member_not_ready", "back pod-1 and pod-2",
       [](Patient& p) {
         p.at(1).status = "UJ";
         p.at(2).status = "DN";
       }},
      {"critical layout_forked", "pod-0 and pod-2 have different layouts",
       [](Patient& p) { p.forked_with = p.at(2).node; }},
      {"critical no_cluster", "yet: it waits for a seed",
       [](Patient& p) {
         p.status = {};
         p.self.ready = "it waits for a seed";
       }},
  });
}

TEST_CASE("diagnosis: lost records and large folders", "[api][doctor]") {
  check_symptoms({
      {"warning records_lost", "Other replicas give back",
       [](Patient& p) {
         p.at(1).conditions = {{"records_lost", "salvage", 1}};
       }},
      {"critical records_lost", "keys of carts may have no other copy",
       [](Patient& p) {
         p.at(1).conditions = {{"records_lost", "salvage", 1}, {"copies_lost", "carts", 1}};
       }},
      {"warning folder_large", "`parley snapshot remove monday`",
       [](Patient& p) {
         p.at(1).conditions = {{"folder_large", "monday\n/d/monday", 1_MiB}};
       }},
      {"warning folder_large", "20 snapshots together hold 800.0 MiB on the disk of pod-1",
       [](Patient& p) {
         p.at(1).conditions = {{"snapshots_held", "20 monday", 800_MiB}};
       }},
      {"critical disk_full folder_large", "Remove snapshots, which hold 800.0 MiB of it",
       [](Patient& p) {
         p.at(1).free_bytes = 0;
         p.at(1).conditions = {{"snapshots_held", "20 monday", 800_MiB}};
       }},
      {"warning folder_large", "`rm -r '/my data/nodes/2.left'`",
       [](Patient& p) {
         p.at(1).conditions = {{"folder_large", "\n/my data/nodes/2.left", 1_MiB}};
       }},
  });
}

TEST_CASE("diagnosis: versions, names, disks, clocks and certificates", "[api][doctor]") {
  check_symptoms({
      {"warning versions_differ", "pod-1 runs version 0.6.0",
       [](Patient& p) { p.at(1).version = "0.6.0"; }},
      {"warning versions_differ", "Install 0.10.0", [](Patient& p) { p.at(1).version = "0.10.0"; }},
      {"ok", "", [](Patient& p) { p.at(1).version = ""; }},
      {"warning versions_differ", "0.7.0, which cannot read the formats",
       [](Patient& p) {
         p.at(0).version = "0.8.0";
         p.status.formats = "0.8";
       }},
      {"warning name_taken", "member at 10.0.0.2",
       [](Patient& p) { p.at(1).asked_name = "pod-2"; }},
      {"ok", "", [](Patient& p) { p.at(1).name = ""; }},
      {"warning faults_injected", "has 1 fault put", [](Patient& p) { p.at(1).faults = 1; }},
      {"critical disk_full", "pod-1 is full", [](Patient& p) { p.at(1).free_bytes = 0; }},
      {"critical disk_unwritable", "pod-1 cannot store writes: its disk hangs",
       [](Patient& p) {
         p.at(1).conditions = {{"disk_unwritable", "its disk hangs"}};
       }},
      {"critical disk_unwritable disk_slow", "a commit takes 1000 ms",
       [](Patient& p) {
         p.at(1).conditions = {{"disk_slow", "", 1000}};
       }},
      {"warning disk_low", "only 99.0 MiB", [](Patient& p) { p.at(1).free_bytes = 99_MiB; }},
      {"ok", "", [](Patient& p) { p.at(1).free_bytes = 100_MiB; }},
      {"ok", "", [](Patient& p) { p.at(1).free_bytes = p.at(1).capacity_bytes = 0; }},
      {"ok", "", [](Patient& p) { p.at(1).clock_ahead_ms = 1000; }},
      {"warning clock_off", "pod-1 is 1.5 s ahead",
       [](Patient& p) { p.at(1).clock_ahead_ms = 1500; }},
      {"warning clock_off", "pod-0 is 9.0 s behind that of pod-1\n",
       [](Patient& p) { p.at(1).clock_ahead_ms = p.at(2).clock_ahead_ms = 9000; }},
      {"ok", "", [](Patient& p) { p.at(1).certificate_expires_ms = kTodayMs + 14 * kDayMs; }},
      {"warning certificate_expiring", "pod-2 expires at 2024-10-05",
       [](Patient& p) {
         p.at(1).certificate_expires_ms = kTodayMs + 13 * kDayMs;
         p.at(2).certificate_expires_ms = kTodayMs + kDayMs;
       }},
      {"critical certificate_expired", "pod-1 expired",
       [](Patient& p) { p.at(1).certificate_expires_ms = kTodayMs; }},
      {"warning certificate_error", "wrong key",
       [](Patient& p) { p.at(1).certificate_error = "wrong key"; }},
  });
}

TEST_CASE("diagnosis: changes and purges", "[api][doctor]") {
  check_symptoms({
      {"ok change_running", "the join of pod-2",
       [](Patient& p) {
         p.moves(2, RingChangeKind::Join, "UJ");
         p.at(2).not_ready = "it joins";
       }},
      {"warning member_down change_running", "Keep it stopped",
       [](Patient& p) { p.moves(2, RingChangeKind::Removal, "DL"); }},
      {"warning member_down change_waits", "of pod-2 stands still: it waits for pod-1",
       [](Patient& p) {
         p.moves(2, RingChangeKind::Leave, "UL");
         p.at(1).status = "DN";
         p.change.state = "it waits for 10.0.0.1";
         p.change.waits_for = {"10.0.0.1"};
       }},
      {"warning change_missed", "pod-1", [](Patient& p) { p.status.missed_change = {"10.0.0.1"}; }},
      {"warning join_waits", "new is to join",
       [](Patient& p) {
         p.status.waiting = {{"10.0.0.9", "id", "its turn", "new"}};
       }},
      {"ok join_waits purge_waits change_running", "",
       [](Patient& p) {
         p.moves(2, RingChangeKind::Shift, "UM");
         p.status.waiting = {{"10.0.0.9", "id", "its turn"}};
         p.status.purge.held_up_by = "10.0.0.2";
       }},
      {"warning purge_waits", "waits for pod-1: why",
       [](Patient& p) {
         p.status.purge = {0, 0, false, "10.0.0.1", "why"};
       }},
      {"ok purge_waits", "",
       [](Patient& p) {
         p.status.purge = {0, 0, true, "10.0.0.1", "why"};
       }},
      {"warning old_disk_kept purge_waits", "pod-2 has kept",
       [](Patient& p) { p.status.purge = {0, 0, true, "10.0.0.1", "why", {"10.0.0.2"}}; }},
  });
}

TEST_CASE("diagnosis: hints and repair", "[api][doctor]") {
  check_symptoms({
      {"ok", "", [](Patient& p) { p.hint(1, 1, 5000); }},
      {"warning hints_stuck", "5 hints for pod-1", [](Patient& p) { p.hint(1, 0, kHourMs); }},
      {"warning member_down hints_only_copy hints_waiting", "10 hints for pod-1",
       [](Patient& p) {
         p.at(1).status = "DN";
         p.hint(1, 0, kHourMs);
         p.hint(1, 2, 0);
       }},
      {"ok", "", [](Patient& p) { p.compared(-1, 5000); }},
      {"ok", "", [](Patient& p) { p.compared(kHourMs, kDayMs); }},
      {"warning repair_behind", "pod-1 for 24.0 h", [](Patient& p) { p.compared(-1, kDayMs); }},
      {"warning repair_behind", "pod-1 for 2.0 h", [](Patient& p) { p.compared(2 * kHourMs, 0); }},
      {"warning member_down", "",
       [](Patient& p) {
         p.compared(kDayMs, kDayMs);
         p.at(1).status = "DN";
       }},
  });
}

TEST_CASE("diagnosis: default levels after the loss of a node or a rack", "[api][doctor]") {
  struct Row {
    const char* racks;
    bool spreads;
    std::uint32_t factor;
    const char *read, *write, *verdict, *words;
  };
  const char* const q = "quorum";
  for (const Row& row : std::initializer_list<Row>{
           {"a", false, 3, q, q, "ok single_node", ""},
           {"aaaaa", false, 3, q, q, "ok", ""},
           {"aabbcc", true, 5, "serial", q, "ok", ""},
           {"ab", true, 3, q, q, "warning node_loss", "third node"},
           {"ab", true, 3, "one", "any", "ok", ""},
           {"ab", true, 3, "one", "3", "critical level_too_high", "-k carts --write quorum`"},
           {"abc", true, 1, "one", "one", "warning node_loss", "Run `parley keyspace alter"},
           {"abc", true, 2, "all", q, "warning node_loss", "--read quorum` and `parley keyspace"},
           {"abc", true, 3, "one", "all", "warning node_loss", "-k carts --write quorum`."},
           {"abb", true, 3, q, q, "warning rack_loss", "rack b, which has 2 of 3"},
           {"aabb", true, 3, q, q, "warning rack_loss", "third --rack"},
           {"aabb", true, 3, "one", "one", "ok", ""},
           {"aabbcc", true, 4, q, q, "warning rack_loss", "--rf 3"},
           {"aabbcc", true, 5, "4", q, "warning rack_loss", "-k carts --read quorum`."},
           {"aabbcc", false, 3, q, q, "warning rack_loss racks_off", "keys\n`parley enable-racks`"},
           {"abcabc", false, 3, q, q, "ok racks_off", ""}}) {
    CAPTURE(row.racks, row.factor, row.read, row.write);
    Patient patient(row.racks, row.spreads);
    patient.keyspace(row.factor, row.read, row.write);
    check_diagnosis(patient, row.verdict, row.words);
  }
}

TEST_CASE("diagnosis: two lost nodes stop only the keys that they share", "[api][doctor]") {
  Patient patient("aaaaaaaa");
  patient.at(1).status = patient.at(5).status = "DN";
  check_diagnosis(patient, "warning member_down", "");
  std::swap(patient.at(5).status, patient.at(2).status);
  check_diagnosis(patient, "critical keys_unavailable member_down", "for 25% of the keys");
}

// Each three members form a centre, and are pod-0 to pod-2 there. The keyspace is in the first two.
Patient patient_with_dcs(const std::string& racks = "abcabca") {
  Patient patient(racks);
  patient.status.dcs = {"east", "west", "north"};
  patient.status.dcs.resize((racks.size() + 2) / 3);
  std::vector<ring::RingRecord> records;
  for (const ring::Ring::Vnode& vnode : patient.ring->vnodes()) {
    const std::size_t i = records.size();
    client::StatusRow& row = patient.at(i);
    row.dc = patient.status.dcs[i / 3];
    row.name = row.asked_name = "pod-" + std::to_string(i % 3);
    records.push_back({vnode.node, 1, ring::RingStatus::Normal, row.rack, {vnode.slot}, true});
    records.back().dc = static_cast<ring::DcId>(i / 3 * 2);  // removals leave gaps
  }
  patient.ring = ring::Ring::build(records);
  patient.self.node = patient.at(0).node;
  patient.keyspace(6, "local_quorum", "local_quorum");
  patient.carts().factors = {{"east", 3}, {"west", 3}};
  patient.carts().homes = {"east"};
  return patient;
}

TEST_CASE("diagnosis: default levels are judged in each data centre", "[api][doctor]") {
  check_symptoms(
      {
          {"ok", "", [](Patient&) {}},
          {"warning member_down", "--name pod-1 --dc east, or run `parley remove east/pod-1`",
           [](Patient& p) {
             p.stop({1, 4});
           }},
          {"critical keys_unavailable member_down", "100% of the keys in west",
           [](Patient& p) {
             p.stop({4, 5});
           }},
          {"warning member_down", "",
           [](Patient& p) {
             p.levels("quorum");
             p.stop({4, 5});
           }},
          {"critical keys_unavailable member_down", "100% of the keys\n",
           [](Patient& p) {
             p.levels("quorum");
             p.stop({1, 2});
           }},
          {"warning dc_unreachable", "`parley dc remove west`",
           [](Patient& p) {
             p.stop({3, 4, 5});
           }},
          {"critical keys_unavailable dc_unreachable", "each_quorum",
           [](Patient& p) {
             p.levels("each_quorum");
             p.stop({3, 4, 5});
           }},
          {"warning node_loss", "in west\nRun `parley keyspace alter carts --rf east=3,west=3`",
           [](Patient& p) { p.carts().factors[1].factor = 2; }},
          {"ok", "",
           [](Patient& p) {
             p.levels("quorum");
             p.carts().factors[1].factor = 1;
           }},
          {"warning node_loss", "--read local_quorum --write local_quorum`",
           [](Patient& p) { p.levels("3"); }},
          {"critical level_too_high", "only 1 replica in north",
           [](Patient& p) {
             p.levels("2");
             p.carts().factors.push_back({"north", 3});
           }},
      },
      patient_with_dcs());
  check_diagnosis(patient_with_dcs("abcabba"), "warning rack_loss",
                  "rack b in west, which has 2 of 3");
  check_diagnosis(patient_with_dcs("aaabbbc"), "ok", "");
}

std::string unavailable_at(Patient patient, const char* read, const char* write) {
  patient.carts().read_level = read;
  patient.carts().write_level = write;
  return keys_unavailable(Cluster(patient)).summary;
}

TEST_CASE("diagnosis: the level one fails while the local owners are up and out of reach") {
  Patient patient = patient_with_dcs();
  patient.carts().factors[1].factor = 2;
  const auto cut_from_owners = [&patient](std::size_t sender) {
    for (const std::size_t owner : {3U, 4U})
      patient.at(sender).broken_links.emplace_back().node = patient.at(owner).node;
  };
  cut_from_owners(0);
  cut_from_owners(6);  // its centre has no replicas
  CHECK(unavailable_at(patient, "one", "one").empty());
  CHECK(unavailable_at(patient, "local_quorum", "local_quorum").empty());
  cut_from_owners(5);
  const std::string rest =
      " at the default level one in 'carts' fail for 72% of the keys through west/pod-2";
  CHECK(unavailable_at(patient, "one", "one") == "reads and writes" + rest);
  CHECK(unavailable_at(patient, "one", "quorum") == "reads" + rest);
  CHECK(unavailable_at(patient, "quorum", "one") == "writes" + rest);
  CHECK(unavailable_at(patient, "quorum", "any").empty());
  CHECK(keys_unavailable(Cluster(patient)).cure.find("one through that") != std::string::npos);
  patient.stop({3, 4});
  CHECK(unavailable_at(patient, "one", "one").empty());
}

TEST_CASE("diagnosis: a stamped write needs a right clock among the owners that its level counts") {
  Patient patient = patient_with_dcs();
  patient.carts().conflict_rule = "lww";
  for (const std::size_t i : {3U, 4U}) patient.at(i).conditions.push_back({"clock_off"});
  CHECK(unavailable_at(patient, "one", "one").empty());
  patient.at(5).conditions.push_back({"clock_off"});
  const std::string fails =
      "writes in 'carts' fail for 100% of the keys, which have no replica with a right clock in "
      "west";
  for (const char* level : {"one", "any", "2", "local_quorum"})
    CHECK(unavailable_at(patient, "one", level) == fails);
  for (const char* level : {"quorum", "each_quorum", "all"})
    CHECK(unavailable_at(patient, "one", level).empty());
  patient.carts().homes = {"west"};
  CHECK(unavailable_at(patient, "one", "quorum") == fails);
  patient.carts().conflict_rule = "siblings";
  CHECK(unavailable_at(patient, "one", "quorum").empty());
  patient.carts().ttl_ms = kHourMs;
  CHECK(unavailable_at(patient, "one", "quorum") == fails);
}

TEST_CASE("diagnosis: a silent centre may still serve local levels (it has the only replicas)") {
  Patient patient = patient_with_dcs();
  patient.carts().factors = {{"west", 3}};
  patient.carts().homes = {"west"};
  patient.stop({3, 4});
  CHECK(unavailable_at(patient, "2", "2").ends_with("100% of the keys in west"));
  patient.stop({5});
  CHECK(unavailable_at(patient, "2", "2").ends_with("in west, unless that centre is only cut off"));
  CHECK(unavailable_at(patient, "quorum", "quorum").ends_with("100% of the keys"));
}

TEST_CASE("diagnosis: homes, lags, names and unused data centres", "[api][doctor]") {
  check_symptoms(
      {
          {"warning two_homes", "alter carts --home east`",
           [](Patient& p) {
             p.carts().homes = {"east", "west"};
           }},
          {"ok", "", [](Patient& p) { p.lag(3, 0, kHourMs / 4); }},
          {"warning dc_behind", "west is 30 min behind east",
           [](Patient& p) { p.lag(3, 0, kHourMs / 2); }},
          {"warning member_down", "",
           [](Patient& p) {
             p.lag(3, 1, kHourMs / 2);
             p.stop({1});
           }},
          {"warning dc_unreachable", "and over 30 min behind",
           [](Patient& p) {
             p.lag(0, 3, kHourMs / 2);
             p.stop({3, 4, 5});
           }},
          {"warning name_taken", "member at 10.0.0.5",
           [](Patient& p) { p.at(4).asked_name = "pod-2"; }},
          {"ok", "", [](Patient& p) { p.at(6).asked_name = "pod-2"; }},
          {"critical disk_full", "west/pod-1 is full", [](Patient& p) { p.at(4).free_bytes = 0; }},
          {"ok dc_unused", "--rf east=3,west=3`", [](Patient& p) { p.carts().factors.pop_back(); }},
          {"ok dc_unused", "--dc south", [](Patient& p) { p.status.dcs.emplace_back("south"); }},
      },
      patient_with_dcs());
}

TEST_CASE("diagnosis: a cut is critical only where requests fail (two equal centres)",
          "[api][doctor]") {
  Patient patient = patient_with_dcs("abcabc");
  check_diagnosis(patient, "ok dc_majority", "centre east the members have no majority");
  patient.stop({3, 4, 5});
  check_diagnosis(patient, "warning majority_down dc_unreachable dc_majority", "for changes");
  patient.levels("quorum");
  patient.carts().homes = {"west"};
  check_diagnosis(patient, "critical keys_unavailable majority_down dc_unreachable dc_majority",
                  "");
}

TEST_CASE("diagnosis: a standby with half of the clocks is named", "[api][doctor]") {
  check_diagnosis(patient_with_dcs("abcabc"), "ok dc_majority", "west); wrong clocks in west");
  const Patient small_standby = patient_with_dcs("abcab");
  CHECK(dc_majority(Cluster(small_standby)).summary.ends_with("or of keyspaces"));
}

TEST_CASE("diagnosis: late expiry is a warning only if it slows writers", "[api][doctor]") {
  Patient patient("abc");
  patient.at(1).conditions.push_back({"expiry_behind", "seconds", 400});
  check_diagnosis(patient, "ok expiry_behind", "pod-1 is 6 minutes behind");
  patient.at(2).conditions.push_back({"expiry_behind", "writes", 9});
  check_diagnosis(patient, "warning expiry_behind", "pod-2 has lately held back its answers to 9");
}

TEST_CASE("dc status: a centre is as far behind as its slowest node", "[api][doctor]") {
  using Lags = std::vector<client::DcLag>;
  Patient patient = patient_with_dcs();
  patient.lag(3, 0, 2000);
  patient.lag(4, 1, 7000);
  patient.lag(4, 5, 90'000);
  patient.lag(4, 6, 8000);
  patient.lag(0, 5, 1000);
  CHECK(dc_status(patient).dcs[0].behind == Lags{{"west", 1000}});
  CHECK(dc_status(patient).dcs[1].behind == Lags{{"north", 8000}, {"east", 7000}});
  SECTION("a node has not compared yet") { patient.lag(5, 2, -1); }
  SECTION("a node does not answer") { patient.repair.no_answer = {patient.at(5).address}; }
  CHECK(dc_status(patient).dcs[1].behind == Lags{{"north", 8000}, {"east", 7000, false}});
}

TEST_CASE("diagnosis: labels are no data centres (none was added)", "[api][doctor]") {
  Patient patient("abc");
  patient.at(0).dc = patient.at(2).dc = "east";
  patient.at(1).dc = "west";
  patient.stop({1});
  check_diagnosis(patient, "warning member_down dc_labels_mixed",
                  "--name pod-1, or run `parley remove pod-1`");
  CHECK(dc_status(patient).dcs.empty());
}

TEST_CASE("diagnosis: a finding stays short, and lists all its nodes (100 members)",
          "[api][doctor]") {
  Patient patient(std::string(100, 'a'));
  for (client::StatusRow& row : patient.status.nodes) {
    row.free_bytes = 0;
    row.not_ready = "it waits for " + std::string(5000, 'x');
  }
  client::Diagnosis diagnosis = diagnose(patient);
  REQUIRE(diagnosis.findings.size() == 2);
  for (const client::Finding& finding : diagnosis.findings) {
    CHECK(finding.summary.ends_with("(likewise pod-1, pod-2, pod-3 and 96 more)"));
    CHECK(finding.summary.size() < 100);
    CHECK(finding.nodes.size() == 100);
  }
  ignore(diagnosis, {"disk_full"});
  CHECK(diagnosis.severity == "warning");
}

TEST_CASE("diagnosis: a slow answer is not taken for a wrong clock", "[api][doctor]") {
  const auto ahead = [](std::int64_t wall_ms) {
    membership::Answers<PeerLoad> answers;
    answers.emplace(NodeId{}, PeerLoad{.wall = {wall_ms}});
    return clocks_ahead(answers, {10'000}, {15'000});
  };
  const std::string id = to_text(NodeId{});
  CHECK(ahead(14'000).at(id) == 0);
  CHECK(ahead(17'000).at(id) == 2000);
  CHECK(ahead(7000).at(id) == -3000);
  CHECK(ahead(0).empty());
}

TEST_CASE("diagnosis: the manual lists exactly the ids that there are", "[api][doctor]") {
  std::vector<std::string> listed;
  std::ifstream page(source_dir() + "/docs/operate/doctor.md");
  for (std::string line; std::getline(page, line);) {
    if (line.starts_with("| `")) listed.push_back(line.substr(3, line.find('`', 3) - 3));
  }
  CHECK(listed == finding_ids());
}

}  // namespace
}  // namespace parley::api::doctor
