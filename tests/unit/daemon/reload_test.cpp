// What SIGHUP says of settings that changed.
#include "tools/daemon/reload.h"

#include <map>

#include "tests/catch.h"
#include "tools/daemon/settings.h"

using namespace parley;
using namespace parley::daemon;

namespace {

struct Lines final : LogSink {
  bool wants(LogLevel) const override { return true; }
  void write(LogLevel, std::string_view, std::string_view event,
             const std::vector<LogField>& fields) override {
    all += std::string(event);
    for (const LogField& field : fields) all += " " + std::string(field.name) + "=" + field.value;
    all += "\n";
  }
  std::string all;
};

Told told(const std::string& advertise, const std::string& token) {
  Told out;
  out.words["allow-faults"] = {"true", "HERE"};
  if (!advertise.empty()) out.words["advertise"] = {advertise, "HERE"};
  if (!token.empty()) out.words["console-token"] = {token, "HERE"};
  return out;
}

// The log of a node that was started with `before`, once it reads `after`.
std::string reloaded(const Told& before, const Told& after) {
  DaemonConfig running, read;
  REQUIRE(apply(before, running).ok());
  REQUIRE(apply(after, read).ok());
  running.node.advertise = Endpoint{"10.0.0.7", 7401};  // as the start settles it
  running.node.console_token = "made at the start";
  Lines lines;
  take_changes(running, read, Logger(lines, "daemon"));
  return lines.all;
}

}  // namespace

TEST_CASE("reload: what the start settles itself is compared as it was said") {
  const std::string none = "daemon.reloaded changed=0 need_restart=0\n";
  const std::string one = "daemon.reloaded changed=0 need_restart=1\n";
  const std::string token = "0123456789abcdef", other = "fedcba9876543210";
  CHECK(reloaded(told("", ""), told("", "")) == none);
  CHECK(reloaded(told("db1", token), told("DB1:7401", token)) == none);
  CHECK(reloaded(told("db1", ""), told("db2", "")) ==
        "daemon.needs_restart option=advertise from=db1:7401 to=db2:7401\n" + one);
  CHECK(reloaded(told("", ""), told("db1", "")) ==
        "daemon.needs_restart option=advertise from= to=db1:7401\n" + one);
  // Its value is a secret.
  CHECK(reloaded(told("", token), told("", other)) ==
        "daemon.needs_restart option=console-token\n" + one);
  CHECK(reloaded(told("", ""), told("", other)) ==
        "daemon.needs_restart option=console-token\n" + one);
}

TEST_CASE("reload: another release of --compatible-with needs a restart") {
  Told before = told("", ""), after = before;
  before.words["compatible-with"] = {"0.6", "HERE"};
  after.words["compatible-with"] = {"0.7", "HERE"};
  CHECK(reloaded(before, after).starts_with("daemon.needs_restart option=compatible-with"));
}

TEST_CASE("reload: no setting changes without a word") {
  const std::map<std::string, std::string> other = {
      {"data-dir", "/tmp/other"}, {"listen", "127.0.0.9"},
      {"advertise", "10.0.0.9"},  {"client-port", "7500"},
      {"peer-port", "7501"},      {"http-port", "7502"},
      {"found", "true"},          {"name", "db1"},
      {"replace", "10.0.0.9"},    {"cluster", "other"},
      {"compatible-with", "0.6"}, {"upgrade-without", "10.0.0.9"},
      {"conflict-rule", "lww"},   {"redis-compat", "true"},
      {"rack", "other"},          {"dc", "other"},
      {"vnodes", "65"},           {"log-level", "warn"},
      {"allow-faults", "false"},  {"console-token", "0123456789abcdef"},
      {"insecure", "true"},       {"api-port", "7504"},
      {"redis-port", "7503"},     {"allowed-hosts", "db.example.com"},
      {"secret-file", "other"},   {"tls-cert", "other"},
      {"tls-key", "other"},       {"tls-name", "db"},
      {"redis-cluster", "true"},  {"wan-delay", "40ms"},
      {"nodes", "auto"}};
  Told before = told("", "");
  for (const char* name : {"secret-file", "tls-cert", "tls-key"})
    before.words[name] = {name, "HERE"};
  before.words["redis-port"] = {"7403", "HERE"};
  before.seeds = {{"10.0.0.1", "HERE"}};
  for (const Setting& setting : all_settings()) {
    if (setting.kind == Setting::Kind::Options) continue;
    Told after = before;
    if (setting.kind == Setting::Kind::Seeds) {
      after.seeds = {{"10.0.0.2", "HERE"}};
    } else {
      after.words[setting.name] = {other.at(setting.name), "HERE"};
    }
    INFO(setting.name);
    CHECK(reloaded(before, after).find("option=" + setting.name) != std::string::npos);
  }
}
