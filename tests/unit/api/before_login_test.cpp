// Which messages of Cap'n Proto a node takes from a client that has not logged in.
#include "api/capnp/before_login.h"

#include "base/codec.h"
#include "tests/catch.h"
#include "tests/unit/api/secured_world.h"

namespace parley::fake {
namespace {

// A call with 100 pointers, of which so many lead to the same KiB.
Bytes with_overlaps(std::uint32_t pointers) {
  const Bytes text(1_KiB - 1, 'x');
  Bytes out = get(1, {}, "k", [&](capnp::rpc::Call::Builder call) {
    call.getParams().getContent().initAs<capnp::List<capnp::Text>>(100).set(99, text.c_str());
  });
  const std::size_t last = out.find(text) - sizeof(capnp::word);
  for (std::uint32_t offset = 1; offset < pointers; ++offset) {
    ByteWriter pointer;
    pointer.number(offset << 2 | 1);
    pointer.raw(out.substr(last + 4, 4));
    out.replace(last - offset * sizeof(capnp::word), sizeof(capnp::word), pointer.take());
  }
  return out;
}

TEST_CASE("before login: a message that could cost more than its size ends the connection",
          "[api][rights]") {
  CHECK(api::is_safe_before_login(with_overlaps(1)));
  const Bytes with_capability =
      get(1, {}, "k", [](auto call) { call.getParams().initCapTable(1); });
  const Bytes echoed = rpc_message([](auto out) { out.initProvide(); });
  SecuredWorld node;
  for (const Bytes& message : {with_overlaps(2), with_overlaps(100), with_capability, echoed}) {
    const auto visitor = node.visit(kRpcPort);
    node.ask(*visitor, bootstrap(0));
    CHECK(node.ask(*visitor, message).size() < 1_KiB);
    CHECK(visitor->closed);
  }
}

}  // namespace
}  // namespace parley::fake
