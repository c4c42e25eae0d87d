#include "node/start/node_identity.h"

#include "replication/version/recent_starts.h"
#include "tests/catch.h"
#include "tests/fake/fake_world.h"
#include "tests/fake/temp_store.h"

using namespace parley;
using namespace parley::node;

namespace {

Result<NodeIdentity> live(fake::World& world, storage::Store& store, std::uint64_t seed) {
  Random random(seed);
  std::optional<Result<NodeIdentity>> got;
  begin_boot(store, random, [&](Result<NodeIdentity> identity) { got = std::move(identity); });
  REQUIRE(world.run_until([&] { return got.has_value(); }, 5s));
  return *got;
}

}  // namespace

TEST_CASE("node identity: the id stays and the generation rises with every life") {
  fake::World world;
  fake::TempStore store(world.node("127.0.0.1").loop());
  const auto first = live(world, *store, 1);
  const auto second = live(world, *store, 2);
  REQUIRE(first.ok());
  REQUIRE(second.ok());
  CHECK(first->generation == 1);
  CHECK(second->generation == 2);
  CHECK(first->node == second->node);
  CHECK_FALSE(first->node.is_nil());
}

TEST_CASE("node identity: lives of an earlier version in between are behind the directory") {
  fake::World world;
  fake::TempStore store(world.node("127.0.0.1").loop());
  const auto first = live(world, *store, 1);
  const auto second = live(world, *store, 2);
  REQUIRE(second.ok());
  CHECK(second->untracked == 0);
  Bytes earlier = store->named("identity").value();  // it raises the generation there alone
  earlier[17] = 5;
  bool lived = false;
  store->put_named("identity", earlier, [&](const Result<Done>&) { lived = true; });
  REQUIRE(world.run_until([&] { return lived; }, 5s));
  const auto upgraded = live(world, *store, 3);
  REQUIRE(upgraded.ok());
  CHECK(upgraded->generation == 6);
  CHECK(upgraded->untracked == 5);
  CHECK_FALSE(upgraded->rebuilding);
  CHECK(live(world, *store, 4)->untracked == 0);
}

TEST_CASE("node identity: the noted starts are forgotten only if an earlier release has run") {
  fake::World world;
  fake::TempStore store(world.node("127.0.0.1").loop());
  const auto put = [&](const char* name, Bytes value) {
    bool is_saved = false;
    store->put_named(name, std::move(value), [&](const Status& saved) { is_saved = saved.ok(); });
    REQUIRE(world.run_until([&] { return is_saved; }, 5s));
  };
  REQUIRE(live(world, *store, 1).ok());
  const Bytes first_identity = store->named("identity").value();
  const Bytes first_mark = store->named("life_kept").value();
  put("recent_starts", replication::encode_starts({{{500}, {}, 1, 0}}));
  REQUIRE(live(world, *store, 2).ok());
  std::size_t left = 0;
  SECTION("a crash came before the generation was saved") {
    put("identity", first_identity);
    left = 1;
  }
  SECTION("0.5 has run") { put("life_kept", store->named("life_kept").value().substr(0, 8)); }
  SECTION("0.5 has run, and could not save its mark") { put("life_kept", first_mark); }
  REQUIRE(live(world, *store, 3).ok());
  CHECK(replication::stored_starts(*store).size() == left);
}

TEST_CASE("node identity: a directory that an earlier version refused for good rebuilds itself") {
  fake::World world;
  fake::TempStore store(world.node("127.0.0.1").loop());
  const auto first = live(world, *store, 1);
  REQUIRE(first.ok());
  bool retired = false;
  store->put_named("retired_copy", "1", [&](const Result<Done>&) { retired = true; });
  REQUIRE(world.run_until([&] { return retired; }, 5s));
  for (const Generation generation : {2U, 3U}) {  // until the rebuild has ended
    const auto again = live(world, *store, generation);
    REQUIRE(again.ok());
    CHECK(again->node == first->node);
    CHECK(again->generation == generation);
    CHECK(again->rebuilding);
  }
  bool ended = false;
  save_rebuild_mark(*store, 0, [&](const Status& status) { ended = status.ok(); });
  REQUIRE(world.run_until([&] { return ended; }, 5s));
  const auto whole = live(world, *store, 4);
  REQUIRE(whole.ok());
  CHECK_FALSE(whole->rebuilding);
}

TEST_CASE(
    "node identity: a rebuild exceeds what was heard, under a new storage id, until it ends") {
  fake::World world;
  fake::TempStore store(world.node("127.0.0.1").loop());
  const auto first = live(world, *store, 1);
  REQUIRE(first.ok());
  CHECK_FALSE(first->rebuilding);
  const auto done = [&](auto call) {
    std::optional<Status> got;
    call([&](const Status& status) { got = status; });
    REQUIRE(world.run_until([&] { return got.has_value(); }, 5s));
    REQUIRE(got->ok());
  };
  done([&](auto then) { store->put_named("storage_id", Bytes(16, 's'), then); });
  done([&](auto then) { save_rebuild_mark(*store, 9, then); });
  const auto second = live(world, *store, 2);
  const auto second_name = store->named("storage_id");
  const auto third = live(world, *store, 3);  // a crash came before the rebuild's end
  REQUIRE(second.ok());
  REQUIRE(third.ok());
  CHECK(second->node == first->node);
  CHECK(second->rebuilding);
  CHECK(third->rebuilding);
  CHECK(second->generation == 10);
  CHECK(third->generation == 11);
  CHECK(second_name != Bytes(16, 's'));
  CHECK(store->named("storage_id") != second_name);
  done([&](auto then) { save_rebuild_mark(*store, 0, then); });
  const auto last_name = store->named("storage_id");
  const auto fourth = live(world, *store, 4);
  REQUIRE(fourth.ok());
  CHECK_FALSE(fourth->rebuilding);
  CHECK(fourth->generation == 12);
  CHECK(store->named("storage_id") == last_name);
  done([&](auto then) { save_rebuild_mark(*store, UINT64_MAX, then); });
  const auto over = live(world, *store, 5);
  REQUIRE_FALSE(over.ok());
  CHECK(over.error().code == ErrorCode::StaleCopy);
}

TEST_CASE("node identity: an empty directory becomes a member's, above its lives and rebuilding") {
  fake::World world;
  fake::TempStore store(world.node("127.0.0.1").loop());
  const auto empty = live(world, *store, 1);
  REQUIRE(empty.ok());
  NodeId member;
  member.octets[0] = 7;
  std::optional<Status> became;
  save_rebuild_mark(*store, 41, [](const Status&) {});
  REQUIRE(world.run_until([&] { return store->named("rebuild").has_value(); }, 5s));
  // A crash here: whoever it is by then, it serves nothing that it lacks.
  CHECK(live(world, *store, 2)->rebuilding);
  save_node_id(*store, member, [&](const Status& status) { became = status; });
  REQUIRE(world.run_until([&] { return became.has_value(); }, 5s));
  REQUIRE(became->ok());
  const auto next = live(world, *store, 3);
  REQUIRE(next.ok());
  CHECK(next->node == member);
  CHECK(next->generation == 42);
  CHECK(next->rebuilding);
}

TEST_CASE("node identity: the mark of a rebuild is frozen, and damage to it is no whole disk") {
  fake::World world;
  fake::TempStore store(world.node("127.0.0.1").loop());
  bool saved = false;
  save_rebuild_mark(*store, 0x0102, [&](const Status&) { saved = true; });
  REQUIRE(world.run_until([&] { return saved; }, 5s));
  REQUIRE(store->named("rebuild") == Bytes("\x01\x02\x01\0\0\0\0\0\0", 9));
  saved = false;
  store->put_named("rebuild", "nonsense", [&](const Result<Done>&) { saved = true; });
  REQUIRE(world.run_until([&] { return saved; }, 5s));
  const auto refused = live(world, *store, 1);
  REQUIRE_FALSE(refused.ok());
  CHECK(refused.error().code == ErrorCode::Damaged);
}

TEST_CASE("node identity: unreadable bytes are damage, not a new node") {
  fake::World world;
  fake::TempStore store(world.node("127.0.0.1").loop());
  bool saved = false;
  store->put_named("identity", "nonsense", [&](const Result<Done>&) { saved = true; });
  REQUIRE(world.run_until([&] { return saved; }, 5s));
  const auto refused = live(world, *store, 1);
  REQUIRE_FALSE(refused.ok());
  CHECK(refused.error().code == ErrorCode::Damaged);
}
