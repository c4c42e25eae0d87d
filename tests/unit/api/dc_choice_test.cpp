#include "api/client/dc_choice.h"

#include "api/client/client_call.h"
#include "tests/catch.h"

namespace parley::client {
namespace {

using Places = std::vector<Endpoint>;

Endpoint in_east(int n) { return {"127.0.1." + std::to_string(n), 7400}; }
Endpoint in_west(int n) { return {"127.0.2." + std::to_string(n), 7400}; }

// Each centre has three nodes. An empty `dc` stands for east before there were centres.
Topology topology_in(const std::string& dc) {
  const bool is_west = dc == "west";
  Topology out{is_west ? 2U : 1U, 2, {}, {}, dc};
  for (std::uint8_t n = 1; n <= 3; ++n) {
    Topology::Node& node = out.nodes.emplace_back();
    node = {{}, is_west ? in_west(n) : in_east(n), true, {Slot{n}}, ""};
    node.node.octets[0] = n;
    if (dc.empty()) continue;
    out.remote_nodes.push_back({is_west ? in_east(n) : in_west(n), is_west ? "east" : "west"});
  }
  return out;
}

TEST_CASE("a client's centre: the first endpoint decides, whichever node answers", "[api]") {
  DcChoice dc({in_east(1), in_west(1)}, "");
  CHECK_FALSE(dc.needs_greeting(in_east(1)));
  CHECK(dc.needs_greeting(in_west(1)));
  dc.greeted(in_west(1), "west");
  CHECK(dc.needs_topology(in_west(1)));
  CHECK_FALSE(dc.learned(topology_in("west")));
  CHECK(dc.name() == "east");
  CHECK_FALSE(dc.needs_topology(in_west(1)));
  CHECK(dc.is_remote(in_west(1)));
}

TEST_CASE("a client's centre: it is chosen once (the first endpoint is a silent name)", "[api]") {
  const Endpoint name{"balancer", 7400};
  DcChoice dc({name, in_west(1)}, "");
  CHECK(dc.learned(topology_in("west")));
  dc.greeted(name, "east");
  CHECK(dc.name() == "west");
  CHECK(dc.is_remote(name));
}

TEST_CASE("a client's centre: it stays with the nodes that it knew before dc add", "[api]") {
  DcChoice dc({in_west(1), in_east(1)}, "");
  if (GENERATE(true, false)) {
    CHECK(dc.learned(topology_in("")));
  } else {
    dc.served_without_dc(in_east(1));
  }
  CHECK_FALSE(dc.needs_greeting(in_east(1)));
  CHECK(dc.needs_greeting(in_west(1)));
  dc.greeted(in_west(1), "west");
  CHECK_FALSE(dc.learned(topology_in("west")));
  CHECK(dc.name() == "east");
}

TEST_CASE("router: other centres come last, but one precedes failed nodes", "[api][router]") {
  ClientRouter router({in_east(1), in_east(2)}, true, "west");
  const auto order = [&](Duration at) {
    return router.order(Purpose::Write, Slot{2}, Instant{} + at);
  };
  router.learned(topology_in("east"), {});
  CHECK(order(0s) == Places{in_west(1), in_west(2), in_west(3), in_east(1), in_east(2)});
  router.learned(topology_in("west"), {});
  router.learned(topology_in("east"), {});
  CHECK(order(0s) == Places{in_west(2), in_west(3), in_west(1), in_east(1), in_east(2)});
  for (const int n : {1, 2, 3}) router.failed(in_west(n), {});
  CHECK(order(0s) == Places{in_east(1), in_west(2), in_west(3), in_west(1), in_east(2)});
  CHECK(order(1s).front() == in_west(2));
}

TEST_CASE("router: two replicas do not share a machine", "[api][router]") {
  ClientRouter router({in_east(1)}, true);
  Topology topology = topology_in("");
  topology.nodes[0].machine = topology.nodes[1].machine = 7;
  router.learned(topology, {});
  CHECK(router.order(Purpose::Write, Slot{1}, {}) == Places{in_east(1), in_east(3), in_east(2)});
}

TEST_CASE("call: the node of a withdrawn attempt may be asked, and nothing was written", "[api]") {
  CallPlan plan(Purpose::Write, {}, 1s);
  const std::size_t attempt = plan.begin(in_west(1), {});
  plan.exhausted();
  plan.withdraw(attempt, {ErrorCode::Unreachable, "remote"});
  CHECK(plan.step({}).what == CallPlan::What::Ask);
  CHECK(plan.pick({in_west(1)}) == in_west(1));
  REQUIRE(plan.step(Instant{} + 1s).what == CallPlan::What::End);
  CHECK(plan.ending().outcome == Outcome::NotWritten);
}

}  // namespace
}  // namespace parley::client
