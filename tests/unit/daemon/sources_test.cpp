// A setting that only the node's own check refuses is still reported with its place.
#include "tests/catch.h"
#include "tools/daemon/daemon_config.h"

namespace parley::daemon {
namespace {

TEST_CASE("configuration: the node's own refusals name who said it") {
  for (const auto& [name, text, says] : std::vector<std::array<const char*, 3>>{
           {"name", "a b", "HERE must be 1 to 64"},
           {"cluster", "a b", "HERE must be 1 to 64"},
           {"rack", "a b", "HERE must be 1 to 64"},
           {"dc", "a b", "HERE must be 1 to 64"},
           {"console-token", "short", "HERE must be 16 to"},
           {"peer-port", "7400", "HERE: --client-port, --peer-port and --http-port must differ"},
           {"tls-key", "key.pem", "HERE: --tls-cert and --tls-key"},
           {"membership.probe_timeout", "5s", "HERE: membership.probe_timeout must be below"}}) {
    Told told;
    if (std::string_view(name).contains('.')) {
      told.options.push_back({name, {text, "HERE"}});
    } else {
      told.words[name] = {text, "HERE"};
    }
    DaemonConfig config;
    CHECK_THAT(daemon::apply(told, config).error().message, Catch::Matchers::StartsWith(says));
  }
}

}  // namespace
}  // namespace parley::daemon
