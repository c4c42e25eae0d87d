// Whose requests for copies of data a member takes.
#include "tests/catch.h"
#include "tests/unit/membership/test_cluster.h"

namespace parley::membership {
namespace {

using runtime::Verb;

// A boot of `node` that is nothing but its requests.
Result<Bytes> ask_as(TestNode& node, Generation generation, const TestNode& other,
                     Verb verb = Verb::StoreCopy) {
  MetricRegistry metrics;
  const runtime::RpcIdentity boot{node.id, generation, other.gossiper->view()->cluster, "test"};
  auto rpc = runtime::make_rpc(node.rpc_options, boot, node.reached_at(), node.host.loop(),
                               node.host.network(), Logger{}, metrics);
  REQUIRE(rpc.ok());
  (*rpc)->exchange_commits([] { return 1000; }, [](const auto&, auto) {});
  std::optional<Result<Bytes>> answer;
  const auto call = (*rpc)->call(other.reached_at(), verb, "x", {},
                                 [&](Result<Bytes> got) { answer = std::move(got); });
  REQUIRE(node.world.run_until([&] { return answer.has_value(); }, 2s));
  return *answer;
}

// Of two members the second one is left, and takes copies.
struct Survivor : TestCluster {
  Survivor() : TestCluster(2) {
    boot_all(1);
    REQUIRE(world.run_until([this] { return whole(); }, 5s));
    (*this)[1].rpc->serve(Verb::StoreCopy, runtime::Admission::Members,
                          [](const auto&, const auto& answer) { answer(Bytes("taken")); });
    (*this)[0].kill();
  }
};

TEST_CASE("admission: once a later life has asked, an earlier one is heard no more",
          "[membership][cluster]") {
  Survivor cluster;
  const Generation boot = cluster[0].generation;
  CHECK(ask_as(cluster[0], boot, cluster[1]).ok());
  CHECK(ask_as(cluster[0], boot + 1, cluster[1]).ok());
  const auto late = ask_as(cluster[0], boot, cluster[1]);
  REQUIRE_FALSE(late.ok());
  CHECK(late.error().code == ErrorCode::NotReady);
  CHECK(ask_as(cluster[0], boot + 1, cluster[1]).ok());
}

TEST_CASE("admission: a later life that asks for no data takes nobody's place",
          "[membership][cluster]") {
  Survivor cluster;
  const Generation boot = cluster[0].generation;
  (void)ask_as(cluster[0], boot + 1, cluster[1], Verb::MemberSync);
  CHECK(ask_as(cluster[0], boot, cluster[1]).ok());
}

}  // namespace
}  // namespace parley::membership
