// An operator's word on its way from the node that is asked to the one that is meant.
#include "api/admin/changes/change_router.h"

#include "api/admin/peer_calls.h"
#include "tests/catch.h"
#include "tests/fake/fake_world.h"
#include "tests/unit/api/view_with_layout.h"
#include "tests/unit/repair/memory_floor.h"

namespace parley::api {
namespace {

using repair::test::MemoryRpc;
using repair::test::Switchboard;
using runtime::Verb;

NodeId id_of(std::uint8_t n) {
  NodeId id;
  id.octets[15] = n;
  return id;
}
Endpoint peer_of(std::uint8_t n) { return {"127.0.0." + std::to_string(n), 7401}; }

// Node 1 is asked, and node 2 answers as the test says.
struct Two {
  Two() {
    std::vector<ring::RingRecord> records;
    for (std::uint8_t n = 1; n <= 2; ++n) {
      membership::Member member;
      member.record.node = member.record.ring.node = id_of(n);
      member.record.address = peer_of(n).address;
      member.record.peer_port = 7401;
      member.record.version = membership::NodeRecord::kFirstVersion;
      member.record.ring.version = 1;
      member.record.ring.status = ring::RingStatus::Normal;
      member.record.ring.slots = {static_cast<Slot>(n * 16384)};
      records.push_back(member.record.ring);
      view->members.push_back(std::move(member));
    }
    view->self = id_of(1);
    membership::KeyspaceRecord keyspace;
    keyspace.name = "default";
    keyspace.replication_factor = 1;
    view->keyspaces = {keyspace};
    view->ring = ring::Ring::build(records);
    fake::add_layout(*view);
    there.serve(Verb::PeerLoad, runtime::Admission::Members,
                [](const auto&, const runtime::Responder& respond) {
                  respond(kPeerLoad.reply.encode({2000, 0}));
                });
    there.serve(
        Verb::PeerChange, runtime::Admission::Members,
        [this](const runtime::RpcRequest& in, const runtime::Responder& respond) {
          heard.push_back(decode_change_request(in.body)->word);
          respond(answer ? Result<Bytes>(kPeerChange.reply.encode(*answer)) : answer.error());
        });
  }
  runtime::Loop& loop() { return world.node("127.0.0.1").loop(); }
  Result<client::RingPlan> bring(const std::string& node, RingWord word,
                                 const std::string& ring = {}) {
    std::optional<Result<client::RingPlan>> got;
    router.submit(view, {word, {node}, {}, 0, ring}, 1s,
                  [&got](auto plan) { got.emplace(std::move(plan)); });
    CHECK_FALSE(got.has_value());
    REQUIRE(world.run_until([&got] { return got.has_value(); }, 3s));
    return std::move(*got);
  }

  fake::World world{1};
  Switchboard board;
  std::shared_ptr<membership::View> view = std::make_shared<membership::View>();
  std::vector<RingWord> heard, heeded;
  Result<std::string> answer = std::string("soon");
  MemoryRpc here{board, loop(), id_of(1), peer_of(1)}, there{board, loop(), id_of(2), peer_of(2)};
  ChangeRouter router{{loop(),
                       here,
                       [] { return std::uint64_t{1000}; },
                       {[this](const RingOrder& order, auto done) {
                          heeded.push_back(order.word);
                          done(std::string("here"));
                        },
                        [this](const std::vector<NodeId>& lost, RingWord word, auto done) {
                          CHECK(lost == std::vector{id_of(2)});
                          heeded.push_back(word);
                          done(std::string("of the lost one"));
                        }}}};
};

TEST_CASE("change router: another node gets the word, and its answer comes back", "[api][leave]") {
  Two two;
  for (const RingWord word : {RingWord::Tell, RingWord::Leave, RingWord::Stay}) {
    const auto plan = two.bring("127.0.0.2", word);
    REQUIRE(plan);
    CHECK(plan->state == "soon");
    CHECK(plan->address == "127.0.0.2");
    REQUIRE(plan->others.size() == 1);
    CHECK(plan->others[0].gains_bytes == 2000);
    CHECK(two.heard.back() == word);
  }
  CHECK(two.heard.size() == 3);
  CHECK(two.heeded.empty());
  two.answer = Error{ErrorCode::Refused, "it is too late"};
  CHECK(two.bring("127.0.0.2", RingWord::Stay).error().message == "it is too late");
}

TEST_CASE("change router: this very node heeds the word itself", "[api][leave]") {
  Two two;
  const auto plan = two.bring(to_text(id_of(1)), RingWord::Leave);
  REQUIRE(plan);
  CHECK(plan->state == "here");
  CHECK(plan->others.at(0).gains_bytes == 1000);
  CHECK(two.heeded == std::vector<RingWord>{RingWord::Leave});
  CHECK(two.heard.empty());
}

TEST_CASE("change router: an old plan is refused unless its own order has changed the ring",
          "[api][leave]") {
  Two two;
  membership::Member& lost = two.view->members[1];
  lost.liveness = membership::Liveness::Dead;
  lost.record.ring.status = ring::RingStatus::Leaving;
  CHECK_FALSE(two.bring("127.0.0.2", RingWord::Remove, "an old ring"));
  CHECK(two.heeded.empty());
  lost.record.ring.status = ring::RingStatus::Removing;
  CHECK(two.bring("127.0.0.2", RingWord::Remove, "an old ring"));
}

TEST_CASE("change router: this very node sees to one that is lost", "[api][leave]") {
  Two two;
  for (const RingWord word : {RingWord::TellRemoval, RingWord::Remove}) {
    const auto live = two.bring("127.0.0.2", word);
    REQUIRE_FALSE(live);
    CHECK(live.error().code == ErrorCode::Refused);
    CHECK(live.error().message.find("use parley decommission 127.0.0.2") != std::string::npos);
  }
  CHECK(two.bring("127.0.0.2", RingWord::Keep));  // it may be back already
  two.view->members[1].liveness = membership::Liveness::Dead;
  for (const RingWord word : {RingWord::TellRemoval, RingWord::Remove, RingWord::Keep}) {
    const auto plan = two.bring("127.0.0.2", word);
    REQUIRE(plan);
    CHECK(plan->state == "of the lost one");
    CHECK(plan->address == "127.0.0.2");
    CHECK(plan->others.at(0).gains_bytes == 333);  // it owns a third of what this one owns
    CHECK(two.heeded.back() == word);
  }
  CHECK(two.heard.empty());
}

TEST_CASE("change router: a shift is told by the node that shifts, a join by nobody",
          "[api][leave]") {
  Two two;
  CHECK(two.bring("127.0.0.2", RingWord::TellShift)->state == "soon");
  CHECK(two.heard.back() == RingWord::Tell);
  CHECK(two.bring("127.0.0.2", RingWord::Shift)->own.address == "127.0.0.2");
  CHECK(two.heard.back() == RingWord::Shift);
  CHECK(two.bring("", RingWord::TellJoin)->own.owns_after > 0);
  CHECK(two.heeded.empty());
}

TEST_CASE("change router: says why a node cannot be told", "[api][leave]") {
  Two two;
  CHECK(two.bring("127.0.0.7", RingWord::Tell).error().code == ErrorCode::NotFound);
  two.view->members[1].liveness = membership::Liveness::Dead;
  const auto dead = two.bring("127.0.0.2", RingWord::Leave);
  CHECK(two.heard.empty());
  CHECK(dead.error().code == ErrorCode::Unavailable);
  CHECK(dead.error().message.find("127.0.0.2 is down") != std::string::npos);
}

TEST_CASE("change router: its end drops what is under way", "[api][leave]") {
  Two two;
  auto router = std::make_unique<ChangeRouter>(
      ChangeRouter::World{two.loop(), two.here, [] { return std::uint64_t{0}; }, {}});
  bool answered = false;
  router->submit(two.view, {RingWord::Tell, {"127.0.0.2"}, {}}, 1s,
                 [&](const auto&) { answered = true; });
  router->submit(two.view, {RingWord::Tell, {"nobody"}, {}}, 1s,
                 [&](const auto&) { answered = true; });
  router.reset();
  CHECK_FALSE(two.world.run_until([&] { return answered; }, 2s));
}

}  // namespace
}  // namespace parley::api
