// What an operator's word means to a node, whatever it is at when the word comes.
#include "node/consent/own_change.h"

#include <optional>

#include "tests/catch.h"
#include "tests/unit/api/fixed_gossiper.h"
#include "tests/unit/repair/repair_cluster.h"

namespace parley::node {
namespace {

using ring::RingStatus;

class Acting final : public api::FixedGossiper {
 public:
  RingStatus ring_status() const override { return status; }
  void leave_ring(std::function<void(const Status&)> done) override {
    status = RingStatus::Leaving;
    done(Done{});
  }
  void stay_on_ring() override { status = RingStatus::Normal; }
  void when_saved(std::function<void()> done) override { saved = std::move(done); }

  RingStatus status = RingStatus::Normal;
  std::function<void()> saved;
};

struct Floors {
  Floors() { cluster.start(0); }
  repair::test::Cluster cluster{2, membership::Protocol::Consent};
};

struct Asked : Floors {
  explicit Asked(RingStatus status) {
    gossiper.shown = cluster.nodes[0].view;
    gossiper.status = status;
  }
  void ask(client::RingWord word) {
    change.heed({word, {}, {}}, [this](const auto& state) { answer = state; });
  }

  Acting gossiper;
  CopyProgress progress{cluster.loop(0), gossiper, *cluster.nodes[0].repair,
                        *cluster.nodes[0].store};
  Takers takers{cluster.loop(0), *cluster.nodes[0].rpc, gossiper, progress};
  OwnChange change{{cluster.loop(0), gossiper, takers, *cluster.nodes[0].hints, Logger(),
                    [] { return false; }, [] {}}};
  std::optional<Result<std::string>> answer;
};

TEST_CASE("own change: each word does what it says, whenever it comes", "[api]") {
  struct Row {
    RingStatus status;
    client::RingWord word;
    RingStatus then;
    std::string refusal;  // empty: it is heeded
  };
  const std::vector<Row> rows = {
      {RingStatus::Leaving, client::RingWord::Stay, RingStatus::Normal, ""},
      {RingStatus::Leaving, client::RingWord::Undo, RingStatus::Normal, ""},
      {RingStatus::Shifted, client::RingWord::Undo, RingStatus::Normal, ""},
      {RingStatus::Shifting, client::RingWord::Stay, RingStatus::Shifting,
       "it does not leave: parley topology abort ends its change"},
      {RingStatus::Joining, client::RingWord::Undo, RingStatus::Leaving, ""},
      {RingStatus::Joining, client::RingWord::Stay, RingStatus::Joining, ""},
      // Whoever asked had seen a change that is over by now.
      {RingStatus::Normal, client::RingWord::Undo, RingStatus::Normal,
       "its change is over already"},
      {RingStatus::Normal, client::RingWord::Stay, RingStatus::Normal, ""},
  };
  for (const Row& row : rows) {
    INFO(static_cast<int>(row.status) << " " << static_cast<int>(row.word));
    Asked asked(row.status);
    asked.ask(row.word);
    CHECK(asked.gossiper.status == row.then);
    // What has changed is on disk before anybody is told.
    CHECK(asked.answer.has_value() == (row.then == row.status));
    if (asked.gossiper.saved) asked.gossiper.saved();
    REQUIRE(asked.answer.has_value());
    CHECK((asked.answer->ok() ? "" : asked.answer->error().message) == row.refusal);
  }
}

}  // namespace
}  // namespace parley::node
