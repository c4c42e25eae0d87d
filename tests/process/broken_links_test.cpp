// What operators see while members are up and cannot connect to each other.
#include "tests/process/cures.h"
#include "tests/process/dc_operator.h"
#include "tests/process/firewall.h"
#include "tests/process/metrics.h"
#include "tests/skip.h"

namespace parley::process_test {
namespace {

bool page_comes_to_say(const LocalCluster& cluster, std::size_t at, const std::string& path,
                       const std::string& text) {
  return eventually(60s, [&] {
    return http_get(cluster.address(at), 7402, path).body.find(text) != std::string::npos;
  });
}

TEST_CASE("broken links: all signals show a cut between two centres (a third reaches both)") {
  DcOperator cluster({.dcs = {{"east", 1}, {"west", 1}, {"vote", 1}}});
  REQUIRE(cluster.start(120s));
  cluster.type(2, "fault partition east / west");
  const std::string east = cluster.address(0) + ":7401";
  Cure cure(cluster, 2, "keys_unavailable", "through");
  CHECK(page_comes_to_say(cluster, 1, "/readyz?level=quorum", "cannot connect to " + east));
  CHECK(http_get(cluster.address(1), 7402, "/readyz?level=local_quorum").status == 200);
  CHECK(http_get(cluster.address(2), 7402, "/readyz?level=quorum").status == 200);
  const std::string served = http_get(cluster.address(1), 7402, "/metrics").body;
  CHECK(metric(served, "parley_dc_members_up{") == 2);
  CHECK(metric(served, "parley_links_broken") == 1);
  CHECK(metric(served, "parley_link_broken{peer=\"" + east) == 1);
  CHECK(metric(served, "parley_critical_finding{finding=\"keys_unavailable\"") == 1);
  cluster.await_state(1, 0, "unreachable");
  cluster.await_state(2, 1, "degraded");
  for (const char* verb : {"status", "dc status"}) cluster.type(2, verb, 0, {"on TCP port 7401"});
  cluster.type(1, "doctor", 1, {"critical keys_unavailable", "dc_unreachable", "link_broken"});
  CHECK(cluster.cli(1, {"doctor", "--all"}).out.find("parley dc remove") == std::string::npos);
  cluster.type(2, "fault heal");
  cure.await_gone();
  cluster.await_state(1, 0, "up");
}

TEST_CASE("broken links: a new node owns nothing (one member cannot connect to it)") {
  if (!Firewall::available()) return report_skip("a firewall needs root and nft");
  DcOperator cluster({.nodes = 3});
  REQUIRE(cluster.start_nodes({0, 1}));
  Firewall firewall;
  firewall.close_port(cluster.address(1), cluster.address(2), 7401);
  cluster.launch(2);
  const std::string link = cluster.address(1) + " cannot connect to " + cluster.address(2);
  Cure cure(cluster, 0, "change_waits", link);
  CHECK(cluster.owners(0, "key").size() == 2);
  CHECK(
      page_comes_to_say(cluster, 2, "/readyz", "connect to it at " + cluster.address(2) + ":7401"));
  cluster.type(0, "topology status", 0, {link});
  cluster.type(2, "doctor", 1, {link + " on TCP port 7401"});
  firewall.heal();
  cure.await_gone();
  CHECK(cluster.wait_ready(2, 60s));
}

}  // namespace
}  // namespace parley::process_test
