#include "tools/daemon/advertised.h"
#include "runtime/own_address.h"
#include "tests/catch.h"

using namespace parley;
using namespace parley::daemon;

namespace {

// What a node is told to listen on and to advertise, who answers, and what others are told.
std::string told(const std::string& listen, const std::string& name, runtime::Addresses addresses) {
  node::NodeConfig node;
  node.listen = listen;
  node.advertise = Endpoint{name, 7501};
  int asked = 0;
  const Status settled = settle_advertised(
      node, Logger(),
      [&](const std::string& wanted) -> Result<runtime::Addresses> {
        CHECK(wanted == name);
        if (++asked == 1) return Error{ErrorCode::Unreachable, "no server"};  // at first
        if (addresses.empty()) return Error{ErrorCode::NotFound, "there is no host 'db1'"};
        return addresses;
      },
      5ms);
  return settled.ok() ? to_text(*node.advertise) : settled.error().message;
}

}  // namespace

TEST_CASE("advertise: a name becomes an address that fits what is listened on") {
  CHECK(told("0.0.0.0", "10.0.0.1", {}) == "10.0.0.1:7501");
  CHECK(told("0.0.0.0", "db1", {"fd00::1", "10.0.0.1"}) == "10.0.0.1:7501");
  CHECK(told("::", "db1", {"fd00::1", "10.0.0.1"}) == "[fd00::1]:7501");
  CHECK(told("10.0.0.1", "db1", {"127.0.1.1", "10.0.0.1"}) == "10.0.0.1:7501");
  CHECK(told("127.0.0.1", "db1", {"127.0.0.1"}) == "127.0.0.1:7501");
  CHECK(told("10.0.0.1", "db1", {"127.0.1.1"}).find("'db1' is 127.0.1.1 here") !=
        std::string::npos);
  CHECK(told("0.0.0.0", "db1", {}).find("no host 'db1'") != std::string::npos);
}

TEST_CASE("advertise: the only address of a machine is taken, of several none") {
  using runtime::only_address;
  CHECK(*only_address({"127.0.0.1", "::1", "10.0.0.1", "10.0.0.1", "169.254.3.4"}, "0.0.0.0") ==
        "10.0.0.1");
  CHECK(*only_address({"127.0.0.1", "10.0.0.1", "fd00::1"}, "0.0.0.0") == "10.0.0.1");
  CHECK(*only_address({"127.0.0.1", "10.0.0.1", "fd00::1"}, "::") == "fd00::1");
  CHECK(*only_address({"127.0.0.1", "10.0.0.1"}, "::") == "10.0.0.1");
  CHECK(*only_address({"127.0.0.1", "::1"}, "0.0.0.0") == "127.0.0.1");
  CHECK(*only_address({"127.0.0.1", "::1"}, "::") == "::1");
  const auto several = only_address({"10.0.0.1", "172.17.0.1"}, "0.0.0.0");
  REQUIRE_FALSE(several.ok());
  CHECK(several.error().message.find("(10.0.0.1, 172.17.0.1): add --advertise") !=
        std::string::npos);
}
