// What a Redis connection's input and output count against the node's memory, and for how long.
#include "api/redis/redis_memory.h"

#include "tests/catch.h"
#include "tests/unit/api/fake_cluster.h"
#include "tests/unit/api/kv_parts.h"

namespace parley::api {
namespace {

// Commands and messages have 1 MiB each, on a node with 2 MiB for all clients.
struct Account {
  fake::World world{1};
  runtime::Loop& loop = world.node("127.0.0.1").loop();
  fake::Coordinator coordinator{loop};
  ServeOptions options;
  fake::KvParts parts{loop, coordinator, [] { return nullptr; }};
  KvWorld kv_world = with_budget(parts.world(options));
  kv::Access access{kv_world, {.bytes_most = 1_MiB}};
  kv::Access message_access{kv_world, {.bytes_most = 1_MiB}};
  std::optional<RedisMemory> memory{std::in_place, access, message_access,
                                    std::make_shared<kv::Caller>()};

  KvWorld with_budget(KvWorld made) {
    made.budget = std::make_shared<kv::ClientBudget>(loop, 2_MiB);
    return made;
  }
  std::size_t held() const { return access.budget().held_bytes(); }
  void send_reply(std::size_t bytes) {
    auto ticket = memory->add_reply(bytes);
    REQUIRE(ticket.ok());
    memory->on_reply_sent(bytes, std::move(*ticket));
  }
  bool send_messages(std::size_t bytes, std::size_t unsent) {
    bool was_encoded = false;
    const auto out = memory->admit_messages(bytes, unsent, [&] {
      was_encoded = true;
      return Bytes(bytes, 'm');
    });
    CHECK(was_encoded == out.has_value());  // Refused messages stay in their queue.
    return out.has_value();
  }
};

TEST_CASE("redis memory: an incomplete command has a ticket only while it is large") {
  Account a;
  for (const std::size_t bytes : {64_KiB, 64_KiB + 1, 900_KiB, 900_KiB, 1_MiB, 1_KiB}) {
    CHECK_FALSE(a.memory->resize_input(bytes));
    CHECK(a.held() == (bytes > 64_KiB ? bytes : 0));
    CHECK(a.held() + a.memory->uncounted_bytes(bytes, 0) == bytes);
  }
}

TEST_CASE("redis memory: an incomplete command that is refused holds nothing") {
  Account a;
  REQUIRE_FALSE(a.memory->resize_input(900_KiB));
  const auto refusal = a.memory->resize_input(1_MiB + 1);
  REQUIRE(refusal);
  CHECK(refusal->code == ErrorCode::Overloaded);
  CHECK(a.held() == 0);
  CHECK(a.memory->resize_input(1_MiB + 1));
}

TEST_CASE("redis memory: a large reply counts until its last byte has left") {
  Account a;
  a.send_reply(300_KiB);
  a.send_reply(200_KiB);
  const std::pair<std::size_t, std::size_t> unsent_and_held[] = {
      {500_KiB, 500_KiB}, {200_KiB + 1, 500_KiB}, {200_KiB, 200_KiB}, {1, 200_KiB}, {0, 0}};
  for (const auto& [unsent, held] : unsent_and_held) {
    CHECK(a.memory->update(unsent) == (held > 0));
    CHECK(a.held() == held);
  }
}

TEST_CASE("redis memory: a large reply is refused where there is no room, and a small one never") {
  Account a;
  a.send_reply(1_MiB);
  CHECK_FALSE(a.memory->add_reply(16_KiB + 1).ok());
  for (int i = 0; i < 200; ++i) CHECK(a.memory->add_reply(16_KiB).ok());
}

TEST_CASE("redis memory: small replies count once they pile up, in the pipeline or unsent") {
  Account a;
  REQUIRE(a.memory->add_reply(10_KiB).ok());
  CHECK_FALSE(a.memory->update(0));
  CHECK(a.held() == 0);
  CHECK(a.memory->uncounted_bytes(0, 0) == 10_KiB);
  a.memory->add_small_reply(10_KiB);
  CHECK(a.memory->update(0));
  CHECK(a.held() == 20_KiB);
  a.memory->on_reply_sent(10_KiB, nullptr);
  CHECK(a.memory->update(10_KiB));
  CHECK(a.held() == 20_KiB);
  CHECK_FALSE(a.memory->update(0));
  CHECK(a.held() == 0);
}

TEST_CASE("redis memory: a connection may hold less output while the node is short of memory") {
  Account a;
  CHECK(a.memory->may_add_replies(1_MiB - 1));
  CHECK_FALSE(a.memory->may_add_replies(1_MiB));
  a.send_reply(600_KiB);
  REQUIRE(a.send_messages(600_KiB, 0));
  CHECK(a.memory->may_add_replies(32_KiB - 1));
  CHECK_FALSE(a.memory->may_add_replies(32_KiB));
  a.memory->add_small_reply(32_KiB);
  CHECK_FALSE(a.memory->may_add_replies(0));
}

TEST_CASE("redis memory: unsent messages take no room from commands") {
  Account a;
  CHECK(a.send_messages(16_KiB, 0));
  CHECK(a.held() == 0);
  CHECK(a.send_messages(16_KiB, 16_KiB));  // Behind others, even a small one needs a ticket.
  CHECK(a.held() == 16_KiB);
  CHECK(a.send_messages(900_KiB, 32_KiB));
  CHECK_FALSE(a.send_messages(900_KiB, 932_KiB));
  CHECK(a.memory->add_reply(900_KiB).ok());
}

TEST_CASE("redis memory: a connection that ends releases all that it holds") {
  Account a;
  REQUIRE_FALSE(a.memory->resize_input(100_KiB));
  a.send_reply(100_KiB);
  REQUIRE(a.send_messages(100_KiB, 100_KiB));
  a.memory->update(300_KiB);
  CHECK(a.held() == 400_KiB);
  a.memory.reset();
  CHECK(a.held() == 0);
}

}  // namespace
}  // namespace parley::api
