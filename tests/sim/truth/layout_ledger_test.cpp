// The checkers of layouts and factors, each with a false story beside the true one.
#include "tests/sim/truth/layout_ledger.h"

#include "membership/layout/ring_edits.h"
#include "tests/catch.h"
#include "tests/sim/history/story.h"
#include "tests/sim/truth/removal_loss.h"

namespace parley::sim {
namespace {

using membership::Layout;
using News = LayoutLedger::News;

NodeId id_of(char name) {
  NodeId id;
  id.octets[0] = static_cast<std::uint8_t>(name);
  return id;
}

// A leaves, and hands nearly all slots over from ABC to BCD.
Layout handing_over() {
  std::vector<membership::NodeRecord> nodes;
  for (const char name : std::string("ABCDE")) {
    auto& record = nodes.emplace_back();
    record.node = id_of(name);
    record.ring = {record.node, 1, ring::RingStatus::Normal, "", {static_cast<Slot>(name - 'A')}};
  }
  Layout layout = membership::first_layout(nodes, {});
  layout.keyspaces.front().name = "default";
  REQUIRE(begin_leave(layout, id_of('A')).ok());
  hand_over(layout);
  return layout;
}

struct Leave {
  Leave() { add(handing_over()); }
  News add(const Layout& layout) { return ledger.add(std::make_shared<Layout>(layout)); }
  bool bears_out(const std::string& named, const std::string& acked) const {
    WriteRecord write;
    write.key = "key";
    write.level = "quorum";
    client::WriteResult result = ok_write(dot_of(1, 1), {});
    result.replicas.clear();
    for (const char name : named) {
      const bool has = acked.find(name) != std::string::npos;
      result.replicas.push_back({to_text(id_of(name)), "", has ? "durable" : "pending", ""});
    }
    return ledger.bears_out(write, result);
  }
  LayoutLedger ledger;
};

TEST_CASE_METHOD(Leave, "layout ledger: a key is held by either group until its change has ended") {
  const auto is_held = [this](const std::string& nodes) {
    return 0 != ledger.held_since_settled("key", [&](const NodeId& owner) {
      return nodes.find(static_cast<char>(owner.octets[0])) != std::string::npos;
    });
  };
  CHECK(is_held("AB"));
  CHECK(is_held("CD"));
  CHECK_FALSE(is_held("ADE"));
  Layout aborted = handing_over();
  REQUIRE(abort_change(aborted, id_of('A')).ok());
  REQUIRE(is_settled(aborted));
  ++aborted.version.number;
  REQUIRE(add(aborted) == News::New);
  CHECK(is_held("AB"));
  CHECK_FALSE(is_held("CD"));
}

TEST_CASE("removal loss: a key is given up only if most owners go, with all copies of a version") {
  const auto is_lost = [](const std::string& removed, const std::string& holders,
                          bool hands_over = true) {
    Layout layout = handing_over();
    REQUIRE(abort_change(layout, id_of('A')).ok());
    for (const char name : removed) REQUIRE(begin_removal(layout, {id_of(name)}).ok());
    if (hands_over) hand_over(layout);
    LayoutLedger ledger;
    ledger.add(std::make_shared<Layout>(layout));
    return 0 != lost_by_removal(ledger, "key", [&](const NodeId& owner) -> Result<DurableCopy> {
             const bool is_holder =
                 holders.find(static_cast<char>(owner.octets[0])) != std::string::npos;
             replication::Sibling version;
             version.dot = dot_of(1, is_holder ? 2 : 1);
             DurableCopy copy;
             copy.record.write({}, version);
             return copy;
           });
  };
  CHECK(is_lost("AB", "AB"));
  CHECK_FALSE(is_lost("AB", "AB", false));
  CHECK_FALSE(is_lost("AB", "AC"));
  CHECK_FALSE(is_lost("A", "A"));
  CHECK_FALSE(is_lost("AE", "AE"));
}

TEST_CASE_METHOD(Leave, "layout ledger: two layouts of one version are a fork") {
  Layout layout = handing_over();
  CHECK(add(layout) == News::Known);
  step_back(layout);
  CHECK(add(layout) == News::Fork);
  ++layout.version.series;
  CHECK(add(layout) == News::New);
}

TEST_CASE_METHOD(Leave, "layout ledger: a write needs both majorities (hand-over)") {
  CHECK(bears_out("BCDA", "BC"));
  CHECK(bears_out("BCDA", "ACD"));
  CHECK_FALSE(bears_out("BCDA", "CD"));
  CHECK_FALSE(bears_out("BCDA", "AB"));
  CHECK_FALSE(bears_out("BCD", "BCD"));
}

TEST_CASE_METHOD(Leave, "layout ledger: a level above the size of a group is never met") {
  WriteRecord write;
  write.key = "key";
  write.level = "4";
  client::WriteResult result;
  result.required = 4;
  for (const char name : std::string("BCDA"))
    result.replicas.push_back({to_text(id_of(name)), "", "durable", ""});
  result.outcome = client::Outcome::Unknown;
  CHECK(ledger.bears_out(write, result));
  result.outcome = client::Outcome::Ok;
  CHECK_FALSE(ledger.bears_out(write, result));
}

TEST_CASE_METHOD(Leave, "layout ledger: a change must end only with both majorities") {
  CHECK(ledger.can_go_on_without({id_of('B')}));
  CHECK_FALSE(ledger.can_go_on_without({id_of('C'), id_of('D')}));
}

TEST_CASE_METHOD(Leave, "layout ledger: a disk that has forgotten makes no majority") {
  const auto next = std::make_shared<Layout>(handing_over());
  ++next->version.number;
  const auto accept = [&](char name, std::uint64_t disk) {
    ledger.add_vote(id_of(name), {disk, 1, {.value = next}});
  };
  accept('A', 0);
  accept('B', 0);
  accept('C', 7);
  CHECK_FALSE(ledger.was_chosen(*next));
  accept('D', 0);
  CHECK(ledger.was_chosen(*next));
}

TEST_CASE("layout ledger: owners and votes count by the true machines, not the recorded ones") {
  const bool is_recorded = GENERATE(false, true);
  const auto layout = std::make_shared<Layout>(handing_over());
  REQUIRE(abort_change(*layout, id_of('A')).ok());
  for (const char name : std::string(is_recorded ? "BC" : ""))
    layout->find(id_of(name))->record.ring.machine = ring::machine_begun_by(id_of('A'));
  LayoutLedger ledger([](const NodeId& node) { return to_text(std::max(node, id_of('C'))); });
  ledger.add(layout);
  CHECK(ledger.misplacement(*layout) ==
        (is_recorded ? "" : "keys of default have two owners on one machine"));
  CHECK(ledger.can_go_on_without({id_of('A'), id_of('B'), id_of('C')}));

  const auto next = std::make_shared<Layout>(*layout);
  ++next->version.number;
  for (const char name : std::string("ABCD")) {
    CHECK_FALSE(ledger.was_chosen(*next));
    ledger.add_vote(id_of(name), {0, 1, {.value = next}});
  }
  CHECK(ledger.was_chosen(*next));
}

TEST_CASE("layout ledger: a key has too few copies if separate machines pass for one") {
  const auto layout = std::make_shared<Layout>(handing_over());
  for (const char name : std::string("CDE"))
    layout->find(id_of(name))->record.ring.machine = ring::machine_begun_by(id_of('B'));
  LayoutLedger ledger;
  ledger.add(layout);
  CHECK(ledger.misplacement(*layout) == "keys of default have 2 owners instead of 3");
}

TEST_CASE("layout ledger: a change that is under way or missed is not settled") {
  Layout layout = handing_over();
  CHECK_FALSE(is_settled(layout));
  end_change(layout, {});
  CHECK(is_settled(layout));
  layout.find(id_of('D'))->missed.gained.add(1, 2);
  CHECK_FALSE(is_settled(layout));
}

TEST_CASE("key model: a read must meet a write just if both ask more than all (five replicas)") {
  WriteRecord write;
  ReadRecord read;
  write.replicas = read.replicas = {5, 5};
  write.level = "2";
  KeyModel model;
  model.acked(write, dot_of(1, 1));
  read.level = "3";
  CHECK_FALSE(KeyModel::misses(read, read.replicas, model.now().acked));
  read.level = "4";
  CHECK(KeyModel::misses(read, read.replicas, model.now().acked));
}

}  // namespace
}  // namespace parley::sim
