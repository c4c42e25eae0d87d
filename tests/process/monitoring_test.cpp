// The files under docs/monitoring/ name metrics: each is served by a node. promtool tests the
// alerts.
#include <regex>

#include "tests/paths.h"
#include "tests/process/harness.h"
#include "tests/process/metrics.h"
#include "tests/process/secured_cluster.h"

using namespace parley;
using namespace parley::process_test;

namespace {

std::string monitoring_file(const std::string& name) {
  std::string text = local::read_file(source_dir() + "/docs/monitoring/" + name);
  REQUIRE_FALSE(text.empty());
  return text;
}

// Names as they stand in expressions; those that are followed by `{`, `[`, an operator or an end.
std::set<std::string> metrics_in(const std::string& text) {
  static const std::regex name("\\b(?:parley|process)_[a-z_]+\\b");
  std::set<std::string> out;
  for (std::sregex_iterator at(text.begin(), text.end(), name), end; at != end; ++at) {
    out.insert(at->str());
  }
  return out;
}

TEST_CASE("monitoring: every metric that the dashboard and the alerts name is served",
          "[monitoring]") {
  const Json dashboard = Json::parse(monitoring_file("dashboard.json"));
  std::string expressions = monitoring_file("alerts.yml");
  REQUIRE(dashboard.at("panels").size() > 0);
  for (const auto& panel : dashboard.at("panels")) {
    for (const auto& target : panel.at("targets")) {
      expressions += "\n" + target.at("expr").get<std::string>();
    }
  }
  const auto names = metrics_in(expressions);
  REQUIRE(names.size() > 15);

  LocalClusterOptions options;
  options.nodes = 1;
  options.flags = {"--redis-port", "7403"};
  LocalCluster cluster(options);
  REQUIRE(cluster.start());
  REQUIRE(cluster.cli(0, {"put", "k", "v", "-c", "one"}).exit_code == 0);
  REQUIRE(cluster.cli(0, {"dc", "add", "west", "--first", "east"}).exit_code == 0);
  const std::string served = http_get(cluster.address(0), 7402, "/metrics").body;
  for (const std::string& name : names) {
    INFO(name);
    CHECK((served.find("\n" + name + " ") != served.npos ||
           served.find("\n" + name + "{") != served.npos));
  }
  const std::regex finding(R"(parley_critical_finding\{.*?\})");
  for (std::sregex_iterator at(expressions.begin(), expressions.end(), finding), end; at != end;
       ++at) {
    INFO(at->str());
    CHECK(served.find(at->str() + " 0\n") != served.npos);
  }
  CHECK(metric(served, "parley_ready ") == 1);
  CHECK(metric(served, "parley_ring_changing ") == 0);
  CHECK(metric(served, "parley_build_info{version=\"") == 1);
  CHECK(metric(served, "process_cpu_seconds_total ") > 0);
  CHECK(metric(served, "process_resident_memory_bytes ") > 1e6);
  CHECK(metric(served, "process_open_fds ") > 10);
  const double started = metric(served, "process_start_time_seconds ");
  const auto now = std::chrono::system_clock::now().time_since_epoch();
  CHECK(std::abs(started - std::chrono::duration<double>(now).count()) < 60);
}

TEST_CASE("monitoring: no panel or alert has a series for each node of a machine", "[monitoring]") {
  const std::string text = monitoring_file("alerts.yml") + monitoring_file("dashboard.json");
  const std::regex query(R"(expr"?: (?:>-\s+)?(.*?)(?:legendFormat|\n))");
  const std::regex combined(R"(without \(process\)| by \(|^sum\(|^up\{)");
  int count = 0;
  for (std::sregex_iterator at(text.begin(), text.end(), query), end; at != end; ++at, ++count) {
    const std::string expression = at->str(1);
    INFO(expression);
    CHECK(std::regex_search(expression, combined));
  }
  CHECK(count > 40);
}

TEST_CASE("monitoring: each alert has its line about what to do", "[monitoring]") {
  const std::string alerts = monitoring_file("alerts.yml"), page = monitoring_file("README.md");
  const std::regex alert("alert: (\\w+)");
  int count = 0;
  for (std::sregex_iterator at(alerts.begin(), alerts.end(), alert), end; at != end; ++at) {
    INFO(at->str(1));
    CHECK(page.find("| `" + at->str(1) + "` |") != page.npos);
    ++count;
  }
  CHECK(count > 5);
}

TEST_CASE("monitoring: each alert has a case in which it fires, and one in which it is quiet",
          "[monitoring]") {
  const std::string alerts = monitoring_file("alerts.yml");
  const std::string cases = local::read_file(source_dir() + "/tests/process/alert_cases.yml");
  const std::regex alert("alert: (\\w+)");
  for (std::sregex_iterator at(alerts.begin(), alerts.end(), alert), end; at != end; ++at) {
    INFO(at->str(1));
    const std::string head = "alertname: " + at->str(1) + ", exp_alerts: [";
    CHECK(cases.find(head + "]") != cases.npos);
    CHECK(cases.find(head + "{") != cases.npos);
  }
}

TEST_CASE("monitoring: promtool accepts the alerts, and their cases pass", "[monitoring]") {
  const std::string promtool = "PATH='" + local::program_folder() + "':$PATH promtool ";
  if (!has_tool(promtool + "--version")) return;
  for (const char* words : {"check rules --lint-fatal docs/monitoring/alerts.yml",
                            "test rules tests/process/alert_cases.yml"}) {
    const RunResult result =
        local::run({"/bin/sh", "-ec", "cd \"$0\"; " + promtool + words, source_dir()}, {}, 300s);
    CAPTURE(words, result.out, result.err);
    CHECK(result.exit_code == 0);
  }
}

}  // namespace
