#include "migration/layout/upgrade_wait.h"

#include <algorithm>
#include <map>
#include <string>
#include <vector>

#include "base/codec.h"
#include "base/hash.h"
#include "membership/layout/layout_codec.h"
#include "migration/layout/old_state.h"
#include "tests/catch.h"

namespace parley::migration {
namespace {

using membership::JoinAskReply;
using membership::Layout;
using membership::NodeRecord;
using membership::SavedState;
using ring::RingStatus;

constexpr ClusterId kCluster{{9}};

NodeId id(int number) { return NodeId{{static_cast<std::uint8_t>(number)}}; }

NodeRecord record_of(int number, RingStatus status = RingStatus::Normal, std::uint64_t step = 1) {
  NodeRecord record;
  record.node = id(number);
  record.generation = 1;
  record.version = step;
  record.address = "10.0.0." + std::to_string(number);
  record.peer_port = 7401;
  record.ring = {record.node, step, status, "default", {static_cast<Slot>(number * 1000)}};
  record.serves = !record.ring.comes();
  return record;
}

// Three members, and what this disk says of the fourth node.
SavedState disk_with(const NodeRecord& fourth) {
  SavedState state;
  state.cluster = kCluster;
  state.cluster_name = "old";
  state.joined = true;
  state.nodes = {record_of(1), record_of(2), record_of(3), fourth};
  membership::KeyspaceRecord keyspace{.id = KeyspaceId{{7}}, .name = "default", .version = 1};
  state.keyspaces = {{keyspace, 1, 1}};
  return state;
}

JoinAskReply answer_of(int number, membership::LayoutPtr layout, membership::Features features) {
  JoinAskReply reply;
  reply.has_cluster = true;
  reply.node = id(number);
  reply.cluster = kCluster;
  reply.nodes = {record_of(number)};
  reply.nodes[0].version |= std::uint64_t{features} << NodeRecord::kFeaturesAt;
  reply.layout.layout = std::move(layout);
  return reply;
}

membership::LayoutPtr layout_with(std::optional<std::uint8_t> earlier_formats) {
  Layout layout = SavedRecords::of_disk(disk_with(record_of(4)), id(1), false).first_layout();
  layout.earlier_formats = earlier_formats;
  return std::make_shared<const Layout>(layout);
}

// Waiting nodes, of which each calls only the next one, over the wire.
struct Upgrade {
  void start(int number, const SavedState& disk, bool lacks_data = false,
             const std::vector<std::string>& without = {}) {
    nodes.try_emplace(number, disk, id(number), lacks_data, UpgradeWait::Flags{without});
  }
  // It gives the outcomes of the nodes that end their wait without a member that serves.
  std::vector<UpgradeWait::Outcome> run() {
    const auto sent = [](const UpgradeWait& from) {
      return *decode_saved_records(encode_saved_records(from.records()));
    };
    for (std::size_t round = 0; round < nodes.size(); ++round) {
      for (auto at = nodes.begin(); std::next(at) != nodes.end(); ++at) {
        std::next(at)->second.on_records(sent(at->second));
        at->second.on_records(sent(std::next(at)->second));
      }
    }
    std::vector<UpgradeWait::Outcome> outcomes;
    for (auto& [number, node] : nodes) {
      if (auto outcome = node.end_round()) outcomes.push_back(*outcome);
    }
    return outcomes;
  }
  Layout only_layout() {
    const auto outcomes = run();
    REQUIRE(outcomes.size() == 1);
    REQUIRE(outcomes[0].has_made_layout);
    return *outcomes[0].state.layout;
  }

  std::map<int, UpgradeWait> nodes;
};

// A change of the fourth node, with the records that it has told the others one after the other.
// Each member's disk may have any of those that the mover's own disk has.
template <typename Check>
void for_each_stop(const std::vector<NodeRecord>& told, const NodeRecord& own, bool lacks_data,
                   Check check) {
  const std::size_t count = told.size();
  for (std::size_t stop = 0; stop < count * count * count; ++stop) {
    Upgrade upgrade;
    upgrade.start(1, disk_with(told[stop % count]));
    upgrade.start(2, disk_with(told[stop / count % count]));
    upgrade.start(3, disk_with(told[stop / count / count]));
    CHECK(upgrade.run().empty());
    upgrade.start(4, disk_with(own), lacks_data);
    const Layout layout = upgrade.only_layout();
    CHECK_FALSE(layout.is_changing());
    CHECK(membership::decode<Layout>(encode(layout)).ok());
    check(layout.find(id(4)));
  }
}

}  // namespace

TEST_CASE("upgrade: a join counts only if its last step is on some disk", "[migration]") {
  std::vector<NodeRecord> told;
  // The joiner steps back once, and enters again.
  for (const auto status :
       {RingStatus::Joining, RingStatus::Entering, RingStatus::Joining, RingStatus::Entering}) {
    told.push_back(record_of(4, status, told.size() + 1));
    for_each_stop(told, told.back(), true, [](const auto* member) { CHECK(member == nullptr); });
  }
  const auto is_member = [](const membership::LayoutMember* member) {
    REQUIRE(member != nullptr);
    CHECK(member->votes());
    CHECK(member->record.ring.status == RingStatus::Normal);
  };
  // It clears its rebuild mark first, and then tells the others before it has saved its record.
  const NodeRecord entering = told.back();
  for_each_stop(told, entering, false, is_member);
  told.push_back(record_of(4, RingStatus::Normal, told.size() + 1));
  for_each_stop(told, entering, false, is_member);
  for_each_stop(told, told.back(), false, is_member);
}

TEST_CASE("upgrade: a leave is taken back unless it has ended", "[migration]") {
  std::vector<NodeRecord> told;
  for (const auto status : {RingStatus::Normal, RingStatus::Leaving, RingStatus::Emptying}) {
    told.push_back(record_of(4, status, told.size() + 1));
    for_each_stop(told, told.back(), false, [](const auto* member) {
      CHECK(member->record.ring.status == RingStatus::Normal);
    });
  }
  // The leaver saves the end under the version of the step before.
  for_each_stop(told, record_of(4, RingStatus::Left, told.size()), false,
                [](const auto* member) { CHECK(member->record.ring.has_left()); });
}

TEST_CASE("upgrade: a shift ends at its earlier stand, or once it is over at its later one",
          "[migration]") {
  const std::vector<Slot> earlier = {4000}, later = {4000, 5000};
  NodeRecord shifting = record_of(4, RingStatus::Shifting, 2);
  shifting.ring.way = {{"default", later}};
  NodeRecord shifted = record_of(4, RingStatus::Shifted, 3);
  shifted.ring.slots = later;
  shifted.ring.way = {{"default", earlier}};
  NodeRecord ended = shifted;
  ended.ring.status = RingStatus::Normal;
  const auto stands_at = [](const std::vector<Slot>& slots) {
    return [&slots](const membership::LayoutMember* member) {
      CHECK(member->record.ring.slots == slots);
      CHECK(member->record.ring.way.empty());
    };
  };
  for_each_stop({record_of(4), shifting}, shifting, false, stands_at(earlier));
  for_each_stop({record_of(4), shifting, shifted}, shifted, false, stands_at(earlier));
  for_each_stop({record_of(4), shifting, shifted}, ended, false, stands_at(later));
  // Half-way to another rack it owns nothing, and so it joins again.
  shifting.ring.slots.clear();
  for_each_stop({record_of(4), shifting}, shifting, false,
                [](const auto* member) { CHECK(member == nullptr); });
}

TEST_CASE("upgrade: a removal goes on without the lost disk", "[migration]") {
  Upgrade upgrade;
  upgrade.start(1, disk_with(record_of(4)));
  upgrade.start(2, disk_with(record_of(4, RingStatus::Removing, 2)));
  upgrade.start(3, disk_with(record_of(4, GENERATE(RingStatus::Removing, RingStatus::Dropped), 3)));
  const Layout layout = upgrade.only_layout();
  CHECK(layout.find(id(4))->record.ring.status == RingStatus::Removing);
  CHECK_FALSE(layout.hands_over);
}

TEST_CASE("upgrade: each level is the one that was set last on any disk", "[migration]") {
  SavedState reads = disk_with(record_of(4, RingStatus::Left)), writes = reads;
  Upgrade upgrade;
  upgrade.start(1, reads);
  reads.keyspaces[0].record.read_level = 2;
  reads.keyspaces[0].record.version = reads.keyspaces[0].read_version = 2;
  writes.keyspaces[0].record.write_level = 0;
  writes.keyspaces[0].record.version = writes.keyspaces[0].write_version = 3;
  upgrade.start(2, reads);
  upgrade.start(3, writes);
  const auto keyspace = upgrade.only_layout().keyspaces.at(0);
  CHECK(keyspace.read_level == 2);
  CHECK(keyspace.write_level == 0);
}

TEST_CASE("upgrade: a lost disk is named, and done without only on request", "[migration]") {
  const int lost = GENERATE(1, 4);
  const SavedState disk = disk_with(record_of(4));
  Upgrade upgrade;
  for (const int number : {1, 2, 4}) {
    if (number != lost) upgrade.start(number, disk);
  }
  const std::string address = record_of(lost).address;
  SECTION("without the flag") {
    upgrade.start(3, disk);
    CHECK(upgrade.run().empty());
    const std::string reason = upgrade.nodes.at(2).end_round().error().message;
    CHECK(reason.find(": " + address + ":7401. ") != reason.npos);
    CHECK(reason.find("--upgrade-without") != reason.npos);
  }
  SECTION("the flag names another member") {
    upgrade.start(3, disk, false, {"10.0.0.2"});
    CHECK(upgrade.run().empty());
  }
  SECTION("with the flag") {
    upgrade.start(3, disk, false, {address});
    const Layout layout = upgrade.only_layout();
    CHECK(layout.find(id(lost))->votes());
    // It prevails over one that the lost member may have made.
    CHECK(layout.version > layout_with({})->version);
  }
}

TEST_CASE("upgrade: a joiner with the flag says that a member needs it", "[migration]") {
  const SavedState disk = disk_with(record_of(4, RingStatus::Joining));
  Upgrade upgrade;
  upgrade.start(1, disk);
  upgrade.start(2, disk);
  upgrade.start(4, disk, true, {"10.0.0.3"});
  CHECK(upgrade.run().empty());
  CHECK(upgrade.nodes.at(4).end_round().error().message.starts_with("another node"));
}

TEST_CASE("upgrade: a member that returns amid its removal makes no layout of the same version",
          "[migration]") {
  SavedState removing = disk_with(record_of(4, RingStatus::Left)), returned = removing;
  removing.nodes[0] = record_of(1, RingStatus::Removing, 2);
  returned.nodes[0].generation = 2;
  Upgrade upgrade;
  upgrade.start(2, removing);
  upgrade.start(3, removing);
  const Layout first = upgrade.only_layout();
  upgrade.nodes.erase(2);
  upgrade.start(1, returned);
  CHECK(upgrade.only_layout().version < first.version);
}

TEST_CASE("upgrade: a member that has moved is asked where it asks from", "[migration]") {
  UpgradeWait wait(disk_with(record_of(4)), id(2), false, {});
  wait.on_question({.node = id(1), .cluster_name = "old", .at = "10.0.1.1:7401"});
  wait.on_question({.node = id(9), .cluster_name = "old", .at = "10.0.1.9:7401"});
  CHECK(wait.members().contains({"10.0.1.1", 7401}));
  CHECK(wait.members().size() == 4);
}

TEST_CASE("upgrade: the others take the layout of a member that serves", "[migration]") {
  const int self = GENERATE(2, 4);
  SavedState disk = disk_with(record_of(4, RingStatus::Entering));
  disk.marks[id(3)].nonce = disk.marks[id(4)].nonce = 5;
  const auto layout =
      std::make_shared<const Layout>(SavedRecords::of_disk(disk, id(1), false).first_layout());
  UpgradeWait wait(disk, id(self), self == 4, {});
  wait.on_answer(record_of(1).peer(), answer_of(1, layout, membership::kFeatures));
  const auto outcome = wait.end_round();
  REQUIRE(outcome.ok());
  CHECK(outcome->state.layout == layout);
  CHECK(outcome->state.joined == (self != 4));
  CHECK(outcome->state.marks.contains(id(3)));
  CHECK_FALSE(outcome->state.marks.contains(id(4)));
  CHECK_FALSE(outcome->has_made_layout);
}

TEST_CASE("upgrade: a node waits for members that may go back to an earlier release",
          "[migration]") {
  using membership::Release;
  SavedState disk = disk_with(record_of(4));
  disk.layout = layout_with(1);
  UpgradeWait wait(disk, id(1), false, {});
  const auto goes_on_beside = [&wait](const Result<JoinAskReply>& answer) {
    wait.on_answer(record_of(2).peer(), answer);
    const auto outcome = wait.end_round();
    if (!outcome) CHECK(outcome.error().message.find("10.0.0.2:7401") != std::string::npos);
    if (outcome) CHECK(outcome->state == wait.saved());
    return outcome.ok();
  };
  CHECK_FALSE(goes_on_beside(answer_of(2, nullptr, 0b11)));
  CHECK_FALSE(goes_on_beside(answer_of(2, layout_with(1), 0b11111)));
  CHECK_FALSE(goes_on_beside(answer_of(2, layout_with(1), features_of(Release::V0_6))));
  CHECK_FALSE(goes_on_beside(Error{ErrorCode::Refused, "no"}));
  CHECK_FALSE(goes_on_beside(Error{ErrorCode::NotReady, "it is starting"}));
  CHECK_FALSE(goes_on_beside(Error{ErrorCode::Unreachable, "it is down or cut off"}));
  CHECK(goes_on_beside(answer_of(2, layout_with({}), features_of(Release::V0_6))));
  CHECK(goes_on_beside(answer_of(2, layout_with(1), features_of(Release::V0_7))));
}

TEST_CASE("upgrade: nodes with a layout go on once all members wait, or are given up",
          "[migration]") {
  SavedState disk = disk_with(record_of(4, RingStatus::Left));
  disk.layout = layout_with(1);
  Upgrade upgrade;
  upgrade.start(1, disk);
  SECTION("all wait") {
    upgrade.start(2, disk);
    CHECK(upgrade.run().empty());
    upgrade.start(3, disk);
    CHECK(upgrade.run().size() == 3);
  }
  SECTION("one is given up") {
    upgrade.start(2, disk, false, {"10.0.0.3"});
    const auto outcomes = upgrade.run();
    REQUIRE(outcomes.size() == 1);
    CHECK(outcomes[0].state == disk);
  }
}

TEST_CASE("upgrade: a node with --compatible-with follows a member, and never goes first",
          "[migration]") {
  SavedState disk = disk_with(record_of(4));
  disk.layout = layout_with(1);
  UpgradeWait wait(disk, id(1), false, {.is_compatible_with = true});
  for (const int other : {2, 3, 4}) wait.on_records(SavedRecords::of_disk(disk, id(other), false));
  const auto alone = wait.end_round();
  REQUIRE_FALSE(alone.ok());
  CHECK(alone.error().message.ends_with("start it without --compatible-with"));
  wait.on_answer(record_of(2).peer(), answer_of(2, layout_with({}), membership::kFeatures));
  CHECK(wait.end_round().ok());
}

TEST_CASE("upgrade: what a disk said is forgotten once an earlier release runs", "[migration]") {
  const SavedState disk = disk_with(record_of(4));
  UpgradeWait wait(disk, id(1), false, {});
  for (const int other : {2, 3, 4}) wait.on_records(SavedRecords::of_disk(disk, id(other), false));
  wait.on_answer(record_of(2).peer(), answer_of(2, nullptr, 0b11));
  CHECK_FALSE(wait.end_round().ok());
  CHECK_FALSE(wait.end_round().ok());
}

TEST_CASE("upgrade: the records of another cluster count for nothing", "[migration]") {
  SavedState foreign = disk_with(record_of(4));
  SavedRecords records = SavedRecords::of_disk(foreign, id(1), false);
  foreign.cluster = ClusterId{{8}};
  records.merge(SavedRecords::of_disk(foreign, id(2), false));
  CHECK(records.missing().size() == 3);
}

TEST_CASE("upgrade: each old form of the saved state is read, and a current one is left alone",
          "[migration]") {
  SavedState state = disk_with(record_of(4));
  const auto form = GENERATE(range<std::uint16_t>(1, 6));
  if (form >= 3) state.layout = layout_with(0);
  const Bytes current = encode_state(state);
  CHECK_FALSE(read_old_state(current));

  ByteWriter tail;
  if (form < 2) tail.number(std::uint32_t{0});
  if (form < 3) tail.sized(encode(membership::LayoutNews{}));
  if (form < 3) tail.sized(encode(membership::VoterState{}));
  ByteWriter old;
  old.raw(ByteView(current).substr(0, 4));
  old.number(form);
  old.raw(ByteView(current).substr(6, current.size() - 6 - 8 - tail.bytes().size()));
  old.number(hash64(old.bytes()));
  Bytes bytes = old.take();
  const auto read = read_old_state(bytes);
  REQUIRE(read);
  CHECK(encode_state(*read) == current);
  bytes[30] ^= 1;
  CHECK_FALSE(read_old_state(bytes));
}

}  // namespace parley::migration
