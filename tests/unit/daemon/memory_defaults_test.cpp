#include "tools/daemon/memory_defaults.h"

#include "tests/catch.h"

namespace parley::daemon {
namespace {

TEST_CASE("memory defaults: they are shares of a small memory, and stay with a large one",
          "[daemon]") {
  DaemonConfig large, small, tiny;
  fit_defaults(large, 8192_MiB);
  CHECK(large.node.option_values() == node::NodeConfig().option_values());
  fit_defaults(small, 1024_MiB);
  CHECK(small.node.replication.max_write_bytes() == 128_MiB);
  CHECK(small.node.serve.max_client_bytes() == 128_MiB);
  fit_defaults(tiny, 1_MiB);
  CHECK(tiny.node.storage.memory_bytes() == 16_MiB);
}

TEST_CASE("memory defaults: an option that is set keeps its meaning, however it is spelt",
          "[daemon]") {
  Told told;
  told.options.push_back(
      {GENERATE("serve.max_unread_bytes", "Serve.max-unread-bytes"), {"256MiB", "HERE"}});
  DaemonConfig config;
  REQUIRE(daemon::apply(told, config).ok());
  fit_defaults(config, 1024_MiB);
  CHECK(config.node.serve.max_unread_bytes() == 256_MiB);
  CHECK(config.node.serve.max_client_bytes() == 1024_MiB);
}

}  // namespace
}  // namespace parley::daemon
