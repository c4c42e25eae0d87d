// What a node remembers of earlier rings, and what operators are told of the present one.
#include "node/ring_history.h"

#include "api/admin/changes/change_report.h"
#include "tests/catch.h"
#include "tests/unit/membership/test_layouts.h"

namespace parley::node {
namespace {

using client::RingChangeKind;
using client::RingEventKind;
using membership::Liveness;
using ring::RingStatus;

NodeId node(std::uint8_t n) {
  NodeId id;
  id.octets[15] = n;
  return id;
}

RingSeen seen(std::uint64_t digest,
              const std::vector<std::pair<std::uint8_t, std::uint32_t>>& nodes,
              const std::string& rack = "r1") {
  RingSeen out;
  out.digest = digest;
  for (const auto& [n, vnodes] : nodes) {
    out.nodes[node(n)] = {"127.0.0." + std::to_string(n), rack, vnodes};
  }
  return out;
}

TEST_CASE("ring history: tells who joined, left, was removed and shifted", "[api]") {
  struct Row {
    RingSeen now;
    std::vector<std::pair<std::uint8_t, RingEventKind>> events;
  };
  const RingSeen before = seen(1, {{1, 64}, {2, 64}, {3, 64}});
  const std::vector<Row> rows = {
      {before, {}},
      {seen(2, {{1, 64}, {2, 64}, {3, 64}, {4, 64}}), {{4, RingEventKind::Joined}}},
      {seen(2, {{1, 64}, {2, 64}}), {{3, RingEventKind::Removed}}},
      {seen(2, {{1, 64}, {3, 64}}), {{2, RingEventKind::Left}}},
      {seen(2, {{1, 64}, {2, 96}, {3, 64}}), {{2, RingEventKind::Shifted}}},
      {seen(2, {{1, 64}, {3, 64}}, "r2"),
       {{1, RingEventKind::Shifted}, {2, RingEventKind::Left}, {3, RingEventKind::Shifted}}},
  };
  for (const Row& row : rows) {
    std::vector<std::pair<std::uint8_t, RingEventKind>> events;
    for (const auto& event : compare(before, row.now, WallTime{5}, {node(3)})) {
      CHECK(event.at == WallTime{5});
      CHECK(event.nodes == row.now.nodes.size());
      events.emplace_back(event.node.octets[15], event.what);
    }
    CHECK(events == row.events);
  }
}

TEST_CASE("ring history: what was kept comes back, and damage gives nothing", "[api]") {
  RingMemory memory;
  memory.last = seen(7, {{1, 64}, {2, 12}});
  memory.events = compare(seen(1, {{1, 64}}), memory.last, WallTime{9}, {});
  const Bytes bytes = encode_ring_memory(memory);
  CHECK(decode_ring_memory(bytes) == memory);
  for (std::size_t length = 0; length < bytes.size(); ++length) {
    CHECK(decode_ring_memory(ByteView(bytes).substr(0, length)) == RingMemory{});
  }
}

// Nodes 1 to 5, of which the fourth has this status.
membership::View view_of(RingStatus fourth) {
  membership::View view;
  view.self = node(1);
  std::vector<ring::RingRecord> records;
  std::vector<membership::NodeRecord> nodes;
  for (std::uint8_t n = 1; n <= 5; ++n) {
    membership::Member member;
    member.record.node = node(n);
    member.record.address = "127.0.0." + std::to_string(n);
    member.record.ring = {node(n), 1, RingStatus::Normal, "", {}};
    member.record.ring.slots = ring::allocate_slots(*ring::Ring::build(records), node(n), 16);
    if (n == 4) {
      member.record.ring.status = fourth;
      if (member.record.ring.shifts()) member.record.ring.way = {{"", {5}}};
    }
    records.push_back(member.record.ring);
    nodes.push_back(member.record);
    view.members.push_back(std::move(member));
  }
  membership::Layout layout = membership::first_layout(nodes, {KeyspaceId{{7}}, "default"});
  layout.hands_over = fourth == RingStatus::Emptying || fourth == RingStatus::Shifted ||
                      fourth == RingStatus::Dropped;
  set_layout(view, layout);
  return view;
}

api::PeerTaken taken(std::uint32_t gains, std::uint32_t filled, bool has_all = false) {
  return {has_all, gains, filled, 10'000, 5'000, 10s, 0};
}

TEST_CASE("change report: how much is copied, and how long the rest takes", "[api]") {
  // Half of the slots have anything at all.
  const membership::Answers<api::PeerTaken> answers = {
      {node(1), taken(4000, 1000)}, {node(2), taken(2000, 1000)}, {node(3), taken(0, 0, true)}};
  const auto change = api::change_report(view_of(RingStatus::Leaving), answers);
  CHECK(change.kind == RingChangeKind::Leave);
  CHECK(change.address == "127.0.0.4");
  CHECK(change.copied == Approx(2000.0 / 3000));
  CHECK(change.left_ms == 10'000);  // the slower one has come half way in 10 s
  CHECK(change.can_end);
  CHECK_FALSE(change.is_last);
  REQUIRE(change.rows.size() == 2);
  CHECK(change.rows[0].copied == Approx(0.5));
  CHECK(change.rows[1].copied == Approx(1));
  CHECK(change.state == "data is copied to 127.0.0.1, 127.0.0.2");
}

TEST_CASE("change report: names those too that gain nothing and have yet to compare", "[api]") {
  membership::Answers<api::PeerTaken> answers = {{node(1), taken(4000, 4000, true)},
                                                 {node(2), taken(0, 0)},
                                                 {node(3), Error{ErrorCode::NoAnswer, "silent"}},
                                                 {node(4), taken(0, 0)}};
  CHECK(api::change_report(view_of(RingStatus::Leaving), answers).state ==
        "data is copied to 127.0.0.2");
  CHECK(api::change_report(view_of(RingStatus::Shifting), answers).state ==
        "data is copied to 127.0.0.2, 127.0.0.4");
  // Of a join only the new node has to say it.
  CHECK(api::change_report(view_of(RingStatus::Joining), answers).state == "all data is copied");
}

TEST_CASE("change report: names each kind, and says that it can be taken back", "[api]") {
  struct Row {
    RingStatus status;
    RingChangeKind kind;
    bool is_last;
  };
  for (const Row& row : std::vector<Row>{{RingStatus::Joining, RingChangeKind::Join, false},
                                         {RingStatus::Emptying, RingChangeKind::Leave, true},
                                         {RingStatus::Shifting, RingChangeKind::Shift, false},
                                         {RingStatus::Shifted, RingChangeKind::Shift, true},
                                         {RingStatus::Removing, RingChangeKind::Removal, false},
                                         {RingStatus::Dropped, RingChangeKind::Removal, true}}) {
    const auto change = api::change_report(view_of(row.status), {});
    INFO(static_cast<int>(row.status));
    CHECK(change.kind == row.kind);
    CHECK(change.is_last == row.is_last);
    CHECK(change.can_end);
  }
  auto view = view_of(RingStatus::Normal);
  CHECK(api::change_report(view, {}).kind == RingChangeKind::None);
  view.members[3].record.serves = false;
  CHECK(api::change_report(view, {}).kind == RingChangeKind::Rebuild);
  // Whoever is down holds a rebuild up.
  view.members[1].liveness = Liveness::Dead;
  CHECK(api::change_report(view, {}).state == "it waits until all nodes serve: 127.0.0.2");
}

TEST_CASE("history report: each event once, by whoever saw it first", "[api]") {
  const auto event = [](std::int64_t at, RingEventKind what, std::uint64_t ring) {
    return api::PeerRingEvent{WallTime{at}, what, node(4), "127.0.0.4", "r1", 64, 5, ring};
  };
  const membership::Answers<std::vector<api::PeerRingEvent>> answers = {
      {node(1),
       std::vector{event(50, RingEventKind::Joined, 1), event(90, RingEventKind::Shifted, 2)}},
      {node(2),
       std::vector{event(40, RingEventKind::Joined, 7), event(99, RingEventKind::Shifted, 3)}},
      {node(3), Error{ErrorCode::NoAnswer, "silent"}}};
  const auto events = api::history_report(answers, view_of(RingStatus::Normal));
  REQUIRE(events.size() == 3);
  CHECK(events[0].at_ms == 40);
  CHECK(events[1].at_ms == 90);
  CHECK(events[2].at_ms == 99);
}

TEST_CASE("history report: the same stand several times, and one end of a removal", "[api]") {
  const auto event = [](std::int64_t at, RingEventKind what, std::uint64_t ring) {
    return api::PeerRingEvent{WallTime{at}, what, node(4), "127.0.0.4", "r1", 64, 5, ring};
  };
  const membership::Answers<std::vector<api::PeerRingEvent>> answers = {
      {node(1),
       std::vector{event(10, RingEventKind::Shifted, 2), event(20, RingEventKind::Shifted, 1),
                   event(30, RingEventKind::Shifted, 2), event(41, RingEventKind::Removed, 3)}},
      // It was away at first, and at the end of the removal.
      {node(2),
       std::vector{event(31, RingEventKind::Shifted, 2), event(40, RingEventKind::Left, 3)}}};
  std::vector<std::pair<std::int64_t, RingEventKind>> told;
  for (const auto& one : api::history_report(answers, view_of(RingStatus::Normal)))
    told.emplace_back(one.at_ms, one.what);
  CHECK(told == std::vector<std::pair<std::int64_t, RingEventKind>>{{10, RingEventKind::Shifted},
                                                                    {20, RingEventKind::Shifted},
                                                                    {30, RingEventKind::Shifted},
                                                                    {40, RingEventKind::Removed}});
}

}  // namespace
}  // namespace parley::node
