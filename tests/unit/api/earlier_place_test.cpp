// What a node waits for whose disk may run twice.
#include "api/node/earlier_place.h"

#include "tests/catch.h"
#include "tests/unit/api/fixed_gossiper.h"
#include "tests/unit/repair/repair_cluster.h"

namespace parley::api {
namespace {

constexpr Duration kPatience = 60s;

class Doubting final : public FixedGossiper {
 public:
  std::optional<Endpoint> earlier_place() const override { return Endpoint{"127.0.0.9", 7401}; }
  bool may_run_twice() const override { return !serves; }
  bool serves = false;
};

struct Waiting {
  void start() {
    cluster.start();
    gossiper.shown = cluster.nodes[0].view;
    place = std::make_unique<EarlierPlace>(
        EarlierPlaceWorld{cluster.loop(0), gossiper, *cluster.nodes[0].repair,
                          *cluster.nodes[0].store, kPatience, Logger(), [this] {
                            ++told;
                            gossiper.serves = true;
                          }});
    place->start();
  }
  bool serves_within(Duration limit) {
    return cluster.soon([this] { return gossiper.serves; }, limit);
  }

  repair::test::Cluster cluster{3, membership::each_protocol()};
  Doubting gossiper;
  int told = 0;
  std::unique_ptr<EarlierPlace> place;
};

TEST_CASE("earlier place: a node serves with all that the other replicas have", "[api]") {
  Waiting waiting;
  waiting.cluster.nodes[1].store->put("one", "b");
  waiting.cluster.nodes[2].store->put("two", "c");
  waiting.start();
  CHECK_FALSE(waiting.gossiper.serves);
  REQUIRE(waiting.serves_within(2s));
  CHECK(waiting.cluster.nodes[0].store->value("one") == "b");
  CHECK(waiting.cluster.nodes[0].store->value("two") == "c");
  waiting.cluster.world.run_for(2 * kPatience);
  CHECK(waiting.told == 1);
}

TEST_CASE("earlier place: it waits for a replica that is silent, up to its patience", "[api]") {
  Waiting waiting;
  waiting.cluster.set_up(2, false);
  const bool comes_back = GENERATE(true, false);
  waiting.start();
  REQUIRE_FALSE(waiting.serves_within(kPatience - 5s));
  CHECK(waiting.place->state().find("at 127.0.0.9:7401: 1 of 2 co-owners compared; missing: ") !=
        std::string::npos);
  if (comes_back) waiting.cluster.set_up(2, true);
  CHECK(waiting.serves_within(comes_back ? 2s : 6s));
  waiting.cluster.world.run_for(2 * kPatience);
  CHECK(waiting.told == 1);
}

TEST_CASE("earlier place: its patience begins when it has surveyed its table", "[api]") {
  Waiting waiting;
  waiting.cluster.set_up(2, false);
  waiting.cluster.nodes[0].store->begin_survey();
  waiting.start();
  REQUIRE_FALSE(waiting.serves_within(2 * kPatience));
  waiting.cluster.nodes[0].store->end_survey();
  REQUIRE_FALSE(waiting.serves_within(kPatience - 5s));
  CHECK(waiting.serves_within(6s));
}

}  // namespace
}  // namespace parley::api
