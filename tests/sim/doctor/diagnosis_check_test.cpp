#include "tests/sim/doctor/diagnosis_check.h"

#include "tests/catch.h"

namespace parley::sim {
namespace {

Situation three_with(Breakage broken) {
  return {{{"a", "a"}, {"b", "b"}, {"c", "c"}}, std::move(broken)};
}

client::Finding warning_of(const char* id, const NameSet& nodes, const NameSet& keyspaces = {}) {
  return {
      id, "warning", "", "", {nodes.begin(), nodes.end()}, {keyspaces.begin(), keyspaces.end()}};
}

client::Finding rated(const char* severity, client::Finding finding) {
  finding.severity = severity;
  return finding;
}

// The rules that a doctor breaks with these findings, of which the first gives the severity.
std::string breaches(const Situation& truth, const char* asked,
                     const std::vector<client::Finding>& findings,
                     decltype(check_diagnosis)& check = check_diagnosis) {
  client::Diagnosis diagnosis;
  diagnosis.findings = findings;
  const bool is_ok = findings.empty() || findings.front().severity == "notice";
  diagnosis.severity = is_ok ? "ok" : findings.front().severity;
  NameSet rules;
  for (const Judgement& one : check(truth, asked, diagnosis)) {
    if (!one.complaint.empty()) rules.insert(one.rule);
  }
  std::string out;
  for (const std::string& rule : rules) out += (out.empty() ? "" : " ") + rule;
  return out;
}

TEST_CASE("diagnosis check: a healthy cluster has only the warnings that are justified") {
  Situation truth = three_with({});
  truth.justified["node_loss"] = {"cache"};
  CHECK(breaches(truth, "a", {}).empty());
  CHECK(breaches(truth, "a", {warning_of("node_loss", {}, {"cache"})}).empty());
  CHECK(breaches(truth, "a", {warning_of("node_loss", {}, {"cache", "carts"})}) == "healthy");
  for (const char* id : {"member_down", "member_silent", "link_broken", "records_lost", "disk_full",
                         "clock_off", "change_waits", "keys_unavailable", "a_new_finding"}) {
    CHECK(breaches(truth, "a", {warning_of(id, {"b"})}) == "healthy");
    CHECK(breaches(truth, "a", {warning_of(id, {})}) == "healthy");
  }
}

TEST_CASE("diagnosis check: exactly the nodes that are stopped or cut off are down") {
  for (const Situation& truth :
       {three_with({.stopped = {"c"}}), three_with({.cut = {{"a", "c"}, {"b", "c"}}})}) {
    const auto down = warning_of("member_down", {"c"});
    CHECK(breaches(truth, "a", {down}).empty());
    CHECK(breaches(truth, "a", {}) == "names-down");
    CHECK(breaches(truth, "a", {rated("notice", down)}) == "names-down");
    CHECK(breaches(truth, "a", {warning_of("member_down", {"b", "c"})}) == "false-alarm");
  }
}

TEST_CASE("diagnosis check: a link is named by all who reach the node that dials") {
  Situation truth = three_with({.blocked = {{"a", "b"}}});
  for (const char* asked : {"a", "b", "c"}) {
    CHECK(breaches(truth, asked, {warning_of("link_broken", {"a", "b"})}).empty());
    CHECK(breaches(truth, asked, {warning_of("link_broken", {"a"})}) == "names-link");
    CHECK(breaches(truth, asked, {warning_of("link_broken", {"a", "b", "c"})}) == "false-alarm");
    CHECK(breaches(truth, asked, {}, check_links) == "link-time");
  }
  CHECK(breaches(truth, "a", {warning_of("member_silent", {"b"})}) == "names-link");
  CHECK(breaches(truth, "a", {warning_of("member_down", {"b"})}) == "false-alarm names-link");
  truth.broken.blocked.emplace("c", "a");
  CHECK(breaches(truth, "c", {warning_of("link_broken", {"c", "a"})}).empty());
}

TEST_CASE("diagnosis check: a broken link becomes a partition once the node between has left") {
  Situation truth = three_with({.cut = {{"a", "c"}}});
  truth.movers = {"b"};
  const auto down = warning_of("member_down", {"c"});
  CHECK(breaches(truth, "a", {down}) == "false-alarm names-link");
  truth.outsiders = {"b"};
  CHECK(breaches(truth, "a", {down}).empty());
  CHECK(breaches(truth, "a", {}) == "names-down");
}

TEST_CASE("diagnosis check: the trouble of one node is laid to that node") {
  const auto check = [](const Breakage& broken, const char* id, const std::string& rule) {
    CHECK(breaches(three_with(broken), "a", {warning_of(id, {"b"})}).empty());
    CHECK(breaches(three_with(broken), "a", {}) == rule);
    CHECK(breaches(three_with(broken), "a", {warning_of(id, {"c"})}) == "false-alarm " + rule);
  };
  check({.full = {"b"}}, "disk_full", "names-disk");
  check({.wrong_clock = {"b"}}, "clock_off", "names-clock");
  check({.salvaged = {"b"}}, "records_lost", "names-loss");
}

TEST_CASE("diagnosis check: the loss of only copies is critical") {
  Situation truth = three_with({.salvaged = {"b"}});
  truth.has_lost_keys = true;
  const auto lost = warning_of("records_lost", {"b"});
  CHECK(breaches(truth, "a", {lost}) == "critical");
  CHECK(breaches(truth, "a", {rated("critical", lost)}).empty());
}

TEST_CASE("diagnosis check: exactly the keyspaces whose requests fail are critical") {
  Situation truth = three_with({.stopped = {"c"}});
  truth.services["a"] = {{"cache", {true, "unavailable"}}, {"carts", {}}};
  const auto down = warning_of("member_down", {"c"});
  const auto fails = [](const NameSet& nodes, const NameSet& keyspaces) {
    return rated("critical", warning_of("keys_unavailable", nodes, keyspaces));
  };
  for (const char* asked : {"a", "b"}) {
    CHECK(breaches(truth, asked, {fails({"c"}, {"cache"}), down}).empty());
    CHECK(breaches(truth, asked, {down}) == "critical");
    CHECK(breaches(truth, asked, {down, fails({"c"}, {"cache"})}) == "critical");
    CHECK(breaches(truth, asked, {rated("warning", fails({"c"}, {"cache"})), down}) == "critical");
    CHECK(breaches(truth, asked, {fails({"c"}, {"cache", "carts"}), down}) == "false-alarm");
    CHECK(breaches(truth, asked, {fails({"b"}, {"cache"}), down}) == "false-alarm");
  }
}

TEST_CASE("diagnosis check: a keyspace that nobody can try is unavailable only by a stopped node") {
  const auto fails = rated("critical", warning_of("keys_unavailable", {"c"}, {"local"}));
  Situation stopped = three_with({.stopped = {"c"}}), full = three_with({.full = {"c"}});
  stopped.services["a"] = full.services["a"] = {{"carts", {}}};
  CHECK(breaches(stopped, "a", {fails, warning_of("member_down", {"c"})}).empty());
  CHECK(breaches(full, "a", {fails, rated("critical", warning_of("disk_full", {"c"}))}) ==
        "false-alarm");
}

TEST_CASE("diagnosis check: a keyspace is unavailable to those that hear no node that serves it") {
  const auto fails = rated("critical", warning_of("keys_unavailable", {"c"}, {"local"}));
  const auto down = warning_of("member_down", {"c"});
  Situation truth = three_with({.cut = {{"a", "c"}}});
  truth.services["c"]["local"] = {};
  CHECK(breaches(truth, "a", {fails, warning_of("link_broken", {"a", "c"})}) == "false-alarm");
  truth.broken.cut.emplace("b", "c");
  CHECK(breaches(truth, "a", {fails, down}).empty());
  truth.services["b"]["local"] = {};
  CHECK(breaches(truth, "a", {fails, down}) == "false-alarm");
}

TEST_CASE("diagnosis check: a change that stands still names what holds it") {
  Situation truth = three_with({.blocked = {{"a", "b"}}});
  truth.stuck = {"c"};
  const auto link = warning_of("link_broken", {"a", "b"});
  CHECK(breaches(truth, "c", {link, warning_of("change_waits", {"a", "b"})}).empty());
  CHECK(breaches(truth, "c", {link}) == "names-change");
  CHECK(breaches(truth, "c", {link, warning_of("change_waits", {"c"})}) ==
        "false-alarm names-change");
  CHECK(breaches(truth, "b", {link, warning_of("change_waits", {"a", "b"})}) == "false-alarm");
}

TEST_CASE("diagnosis check: a centre stands for its nodes only if all of them are down") {
  Situation truth = three_with({.stopped = {"b", "c"}});
  truth.dcs = {{"a", 0}, {"b", 1}, {"c", 1}};
  const auto centre = warning_of("dc_unreachable", {"b", "c"});
  CHECK(breaches(truth, "a", {centre}).empty());
  truth.broken = {.stopped = {"c"}, .blocked = {{"a", "b"}}};
  CHECK(breaches(truth, "a", {centre, warning_of("link_broken", {"a", "b"})}) == "names-down");
}

TEST_CASE("diagnosis check: a full disk explains only the failures of its own keys") {
  Situation truth = three_with({.full = {"b"}});
  const auto full = rated("critical", warning_of("disk_full", {"b"}));
  truth.services["a"]["cache"] = {true, "no room"};
  CHECK(breaches(truth, "a", {full}).empty());
  truth.services["a"]["cache"].fails_with_room = true;
  CHECK(breaches(truth, "a", {full}) == "critical");
}

TEST_CASE("diagnosis check: a node is ready exactly if it reads most keys") {
  Situation truth = three_with({});
  for (const bool is_ready : {false, true}) {
    truth.services["a"]["carts"] = {.readable = 0.7, .is_ready = is_ready};
    CHECK(breaches(truth, "a", {}) == (is_ready ? "" : "readyz"));
    truth.services["a"]["carts"].readable = 0.3;
    CHECK(breaches(truth, "a", {}) == (is_ready ? "readyz" : ""));
  }
}

}  // namespace
}  // namespace parley::sim
