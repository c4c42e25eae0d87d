#include "tests/unit/runtime/rpc_fixture.h"

namespace parley::runtime {
namespace {

// By how much the receiver's latest deadline is after the true one. `meanwhile` runs once the call
// has begun.
Duration deadline_error(
    Two& t, const std::function<void()>& meanwhile = [] {}) {
  const Instant deadline = t.b.node.loop().now() + 20s;
  Duration error{};
  t.b.rpc->serve(Verb::StoreCopy, Admission::Members,
                 [&](const RpcRequest& request, const Responder& answer) {
                   error = request.latest_deadline - deadline;
                   answer(Bytes());
                 });
  Call call;
  call.start(t.a, t.b.at, 20s, Verb::StoreCopy);
  meanwhile();
  REQUIRE(t.finish(call).ok());
  return error;
}

TEST_CASE("rpc: the receiver knows when a request was sent, and never takes it for older") {
  Two t;
  const auto slow_down = [&t] {
    fake::LinkRules& link = t.world.rules("127.0.0.1", "127.0.0.2");
    link.latency_least = link.latency_most = 700ms;
  };
  Duration error{};
  SECTION("the hello is held up too") {
    error = deadline_error(t, [&] {
      REQUIRE(t.world.run_until([&t] { return t.world.open_streams() > 0; }, 1s));
      slow_down();
    });
  }
  SECTION("the link stays slow") {
    t.warm_up();
    slow_down();
    for (int i = 0; i < 6; ++i) error = deadline_error(t);
  }
  SECTION("the sender has stood still, and has had an answer since") {
    t.warm_up();
    t.a.node.freeze();
    t.world.run_for(1s);
    t.a.node.resume();
    deadline_error(t);
    error = deadline_error(t);
  }
  CHECK(error >= 0ms);
  CHECK(error < 50ms);
}

}  // namespace
}  // namespace parley::runtime
