// A node of 0.3.0 asks to join a cluster that has users, but no keys yet.
#include "api/client/client_login.h"
#include "tests/sim/cases/ask_admin.h"

namespace parley::sim {
namespace {

TEST_CASE("older joiner: it is refused only if it could not read the rights of users") {
  const std::string rights = GENERATE("as added", "granted", "read all");
  CAPTURE(rights);
  const crypto::Secrets secrets = {crypto::Secret(Random(1).secret("secret"))};
  const auto secure = [&](SimProcess& node) {
    node.config().keys.secrets = secrets;
    node.config().features = membership::kFeaturesOfRelease4;
    node.make_network = nullptr;  // the filter cannot read TLS
  };
  DirectedCluster cluster("A", 3, secure);
  Door door(cluster.world(), {DirectedCluster::address('A'), 7400}, Random(2), nullptr,
            [&] { return client::operator_login(secrets); });
  const auto call = [&](auto method, const auto& fill) {
    REQUIRE(ask_admin(cluster, door.core(), client::admin_ask(method, fill, client::kReadNothing))
                .ok());
  };
  call(&client::AdminClient::addUserRequest, [&](auto& out) {
    const client::User user{"app", {rights == "read all" ? client::kAllKeyspaces : "default"}};
    client::write_struct(user, out.initUser());
    out.setPasswordHash(client::data_of(Bytes(32, 'p')));
  });
  if (rights == "granted") {
    call(&client::AdminClient::changeRightsRequest, [](auto& out) {
      client::write_struct(client::User{.name = "app", .observe = true}, out.initUser());
    });
  }
  SimProcess& joiner = cluster['B'];
  secure(joiner);
  joiner.config().features = 0b111;
  joiner.start();
  REQUIRE(cluster.comes_true([&] { return joiner.ready() || joiner.failed(); }));
  const std::string refusal = joiner.failed().value_or(Error{}).message;
  CHECK(joiner.ready() == (rights == "as added"));
  CHECK(joiner.ready() == (refusal.find("earlier version at 127.0.0.2") == std::string::npos));
}

}  // namespace
}  // namespace parley::sim
