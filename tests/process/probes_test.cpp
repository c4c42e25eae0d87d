// The probes of a node that works on its closed database. The work lasts until the test lets it
// end.
#include <fstream>

#include "tests/paths.h"
#include "tests/process/run_damage.h"
#include "tests/process/script_cluster.h"
#include "tests/process/sockets.h"

namespace parley::process_test {
namespace {

TEST_CASE("probes: a node is alive and says why it is not ready (during long work on its file)") {
  const std::string when = GENERATE("salvage at the start", "later salvage", "slow start");
  CAPTURE(when);
  ScriptCluster cluster({.nodes = 1,
                         .node_environment = {{"LD_PRELOAD=" + binary_dir() + "/libfailing_step.so",
                                               "ASAN_OPTIONS=verify_asan_link_order=0"}}});
  const std::string file = cluster.data_dir(0) + "/parley.db";
  cluster.ok("parley put small v; parley put large " + std::string(50'000, 'L'));
  REQUIRE(cluster.terminate(0) == 0);
  cluster.ok("parley compact --data-dir " + cluster.data_dir(0) +
             "; umask 077; parley secret new >secret; parley ca --secret-file secret >ca.pem");
  const bool is_damaged = when != "slow start";
  std::string hold = file + (is_damaged ? ".new.hold" : ".compacted.hold");
  if (when == "later salvage") {
    hold = rot_in_run(cluster.data_dir(0), "large") + ".hold";
  } else if (is_damaged) {
    std::fstream(file, std::ios::in | std::ios::out | std::ios::binary) << std::string(4096, '\0');
  } else {
    std::filesystem::copy_file(file, file + ".compacted");  // the start finishes a compaction
  }
  cluster.ok("touch " + hold);
  cluster.add_flags(0, {"--secret-file", cluster.path("secret")});
  cluster.launch(0);
  if (when == "later salvage") {
    REQUIRE(cluster.wait_ready(0));
    cluster.sh("$PARLEY get large --secret-file secret --timeout 1s");
  }

  const auto get = [&](const char* path) { return http_get(cluster.address(0), 7402, path); };
  const char* reason = is_damaged ? "it salvages its damaged file\n" : "it opens its database\n";
  REQUIRE(eventually(20s, [&] { return get("/readyz").body == reason; }));
  CHECK(get("/healthz").status == 200);
  CHECK(get("/readyz").status == 503);
  CHECK(get("/metrics").status == 503);
  CHECK(cluster.ok("curl -sf --noproxy '*' --cacert ca.pem https://$N0:7402/healthz") == "ok\n");

  std::filesystem::remove(hold);
  CHECK(eventually(20s, [&] { return get("/readyz").status == 200; }));
  cluster.ok("parley get small --secret-file secret");
  CHECK(cluster.terminate(0) == 0);
}

}  // namespace
}  // namespace parley::process_test
