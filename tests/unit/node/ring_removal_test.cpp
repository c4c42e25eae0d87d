// An operator wants to keep nodes that are being removed.
#include "node/consent/ring_removal.h"

#include "tests/catch.h"
#include "tests/unit/api/fixed_gossiper.h"
#include "tests/unit/repair/repair_cluster.h"

namespace parley::node {
namespace {

using ring::RingStatus;

class Writing final : public api::FixedGossiper {
 public:
  void go_on_removing(const NodeId& node, RingStatus status) override {
    CHECK(status == RingStatus::Normal);
    kept.push_back(node);
  }
  std::vector<NodeId> kept;
};

TEST_CASE("ring removal: of several nodes none is kept if it is too late for one", "[api]") {
  repair::test::Cluster cluster(4, membership::Protocol::Consent);
  cluster.start(0);
  auto view = std::make_shared<membership::View>(*cluster.nodes[0].view);
  view->members[2].record.ring.status = RingStatus::Dropped;
  view->members[3].record.ring.status = RingStatus::Removing;
  Writing gossiper;
  gossiper.shown = view;
  CopyProgress progress{cluster.loop(0), gossiper, *cluster.nodes[0].repair,
                        *cluster.nodes[0].store};
  Takers takers{cluster.loop(0), *cluster.nodes[0].rpc, gossiper, progress};
  RingRemoval removal({cluster.loop(0), gossiper, takers, Logger()});
  std::optional<Result<std::string>> answer;
  const auto keep = [&](const std::vector<NodeId>& nodes) {
    answer.reset();
    removal.heed(nodes, client::RingWord::Keep, [&](const auto& state) { answer = state; });
    REQUIRE(cluster.world.run_until([&] { return answer.has_value(); }, 5s));
  };
  const NodeId late = cluster.nodes[2].id, other = cluster.nodes[3].id;
  keep({other, late});
  REQUIRE_FALSE(answer->ok());
  CHECK(answer->error().message ==
        "it is too late for 127.0.0.3: the others own its data. To keep the others, name them "
        "alone");
  CHECK(gossiper.kept.empty());
  keep({other});
  CHECK(answer->ok());
  CHECK_FALSE(gossiper.kept.empty());
}

}  // namespace
}  // namespace parley::node
