#include "membership/layout/keyspace_edits.h"

#include "base/expiry.h"
#include "base/random.h"
#include "membership/layout/ring_edits.h"
#include "tests/catch.h"

namespace parley::membership {
namespace {

// Keeps only the edits that succeed, as a cluster does. Each gives "ok" or the error's code.
struct Catalogue {
  std::string apply(const LayoutEdit& edit) {
    auto next = next_layout(layout, edit, random.next());
    if (!next) return to_text(next.error().code);
    layout = std::move(*next);
    return "ok";
  }
  std::string create(const std::string& name, const KeyspaceSettings& settings = {}) {
    return apply([&](Layout& next) { return create_keyspace(next, name, id(), settings); });
  }
  std::string alter(const std::string& name, const KeyspaceSettings& settings) {
    return apply([&](Layout& next) { return alter_keyspace(next, name, settings); });
  }
  std::string truncate(const std::string& name) {
    return apply([&](Layout& next) { return truncate_keyspace(next, name, id(), now); });
  }
  std::string drop(const std::string& name) {
    return apply([&](Layout& next) { return drop_keyspace(next, name, now); });
  }
  std::string undrop(const std::string& name, const std::string& new_name) {
    return apply([&](Layout& next) { return undrop_keyspace(next, name, new_name); });
  }
  std::string erase(const std::string& name) {
    return apply([&](Layout& next) { return erase_keyspace(next, name); });
  }
  KeyspaceRecord at(const std::string& name) const {
    const KeyspaceRecord* found = find_keyspace(layout, name);
    REQUIRE(found != nullptr);
    return *found;
  }
  KeyspaceId id() { return random.id<KeyspaceId>(); }

  Random random{std::uint64_t{1}};
  WallTime now{1000};
  Layout layout = first_layout({}, {.id = id(), .name = "default"});
};

TEST_CASE("keyspace edits: a feed stays until it is turned off", "[keyspace_edits]") {
  Catalogue all;
  CHECK(all.create("a", {.feed_bytes = 1}) == "invalid_argument");
  CHECK(all.create("a", {.feed_bytes = 1_MiB}) == "ok");
  CHECK(all.create("a") == "ok");
  CHECK(all.create("a", {.feed_bytes = 0}) == "exists");
  CHECK(all.truncate("a") == "ok");
  CHECK(all.at("a").feed_bytes == 1_MiB);
  CHECK(all.alter("a", {.feed_bytes = 0}) == "ok");
  CHECK(all.at("a").feed_bytes == 0);
}

TEST_CASE("keyspace edits: a name has one winner", "[keyspace_edits]") {
  Catalogue all;
  REQUIRE(all.create("carts", {.factor = 5}) == "ok");
  const auto before = all.layout.keyspaces;
  CHECK(all.create("carts", {.factor = 5}) == "ok");
  CHECK(all.create("carts", {.factor = 3}) == "exists");
  CHECK(all.create("carts", {.factor = 5, .ttl_ms = 1}) == "exists");
  CHECK(all.create("carts", {5, ConflictRule::LastWriterWins}) == "exists");
  CHECK(all.layout.keyspaces == before);
}

TEST_CASE("keyspace edits: a repeated creation compares only what it names", "[keyspace_edits]") {
  Catalogue all;
  REQUIRE(all.create("carts", {.factor = 5, .ttl_ms = 9000}) == "ok");
  REQUIRE(all.alter("carts", {.read_level = 16 + 4, .write_level = 2}) == "ok");
  const auto before = all.layout.keyspaces;
  CHECK(all.create("carts") == "ok");
  CHECK(all.create("carts", {.ttl_ms = 9000}) == "ok");
  CHECK(all.create("carts", {.read_level = 16 + 4}) == "ok");  // too high for the default factor
  CHECK(all.layout.keyspaces == before);
}

TEST_CASE("keyspace edits: a refused creation says how each setting differs", "[keyspace_edits]") {
  Catalogue all;
  constexpr auto kLww = ConflictRule::LastWriterWins;
  REQUIRE(all.create("a", {.read_level = 2, .ttl_ms = 9000}) == "ok");
  REQUIRE(all.create("b", {.conflict_rule = kLww, .separator = '/'}) == "ok");
  const auto check = [&](const char* name, const KeyspaceSettings& settings,
                         const std::string& differences) {
    const Status made = create_keyspace(all.layout, name, all.id(), settings);
    REQUIRE(!made);
    CHECK(made.error().code == ErrorCode::Exists);
    INFO(made.error().message);
    CHECK(made.error().message.find("settings: " + differences + "; name") != std::string::npos);
  };
  check("a", {.factor = 1}, "its replication factor is 3, not 1");
  check("a", {.read_level = 1}, "its read level is one, not quorum");
  check("a", {.write_level = 16 + 2}, "its write level is quorum, not 2");
  check("a", {.ttl_ms = 0}, "its TTL is 9s, not never");
  check("a", {.ttl_ms = 9001}, "its TTL is 9s, not 9001ms");
  check("a", {.feed_bytes = 2048}, "its feed is off, not 2048 bytes");
  check("a", {.separator = ':'}, "its separator is none, not ':'");
  check("b", {}, "its conflict rule is lww, not siblings; its separator is '/', not none");
}

TEST_CASE("keyspace edits: system cannot be created (it exists)", "[keyspace_edits]") {
  Catalogue all;
  REQUIRE(create_system_keyspace(all.layout, all.id()).ok());
  CHECK(all.create("system") == "invalid_argument");
}

TEST_CASE("keyspace edits: wrong names and settings are refused", "[keyspace_edits]") {
  Catalogue all;
  for (const char* name : {"", "Carts", "a/b", "a b", "..", "status", "system"})
    CHECK(all.create(name) == "invalid_argument");
  CHECK(all.create(std::string(49, 'a')) == "invalid_argument");
  CHECK(all.create(std::string(48, 'a')) == "ok");
  const std::vector<KeyspaceSettings> wrong = {
      {.factor = 0},          {.factor = 8},
      {.read_level = 16 + 4}, {.factor = 1, .write_level = 16 + 2},
      {.ttl_ms = -5},         {.ttl_ms = to_millis(kMaxTtl) + 1}};
  for (const KeyspaceSettings& settings : wrong) {
    CHECK(all.create("carts", settings) == "invalid_argument");
    CHECK(all.alter("default", settings) == "invalid_argument");
  }
  CHECK(all.alter("default", {.factor = 5, .read_level = 16 + 4}) == "invalid_argument");
  CHECK(all.alter("default", {.conflict_rule = ConflictRule::LastWriterWins}) ==
        "invalid_argument");
  CHECK(all.drop("default") == "invalid_argument");
  CHECK(all.erase("default") == "not_found");
  CHECK(all.truncate("") == "not_found");
}

TEST_CASE("keyspace edits: one factor changes at a time, and can be aborted", "[keyspace_edits]") {
  Catalogue all;
  all.create("carts");
  REQUIRE(all.alter("carts", {.factor = 5}) == "ok");
  CHECK(all.at("carts").replication_factor == 3);
  CHECK(all.alter("default", {.factor = 2}) == "not_ready");
  hand_over(all.layout);
  CHECK(all.alter("carts", {.factor = 5, .ttl_ms = 9}) == "ok");
  CHECK(all.layout.hands_over);
  SECTION("by the earlier factor") { all.alter("carts", {.factor = 3}); }
  SECTION("after a truncation") {
    all.truncate("carts");
    CHECK(all.at("carts").later_factor == 5);
    all.alter("carts", {.factor = 3});
  }
  SECTION("by a drop") { all.drop("carts"); }
  CHECK_FALSE(all.layout.is_changing());
  CHECK(all.layout.epoch == 1);
  for (const KeyspaceRecord& one : all.layout.keyspaces) CHECK(one.replication_factor == 3);
}

TEST_CASE("keyspace edits: a truncation keeps the rights, and the data", "[keyspace_edits]") {
  Catalogue all;
  const KeyspaceRecord first = all.at("default");
  all.truncate("default");
  const KeyspaceRecord second = all.at("default");
  all.truncate("default");
  CHECK(all.at("default").number > second.number);
  CHECK(all.at("default").id != second.id);
  CHECK(all.at("default").rights_id() == first.id);
  CHECK(all.undrop("default", "default") == "exists");
  CHECK(all.undrop("default", "system") == "invalid_argument");
  CHECK(all.undrop("default", "saved") == "ok");
  CHECK(all.at("saved").number == second.number);
  CHECK(all.at("saved").rights_id() != first.id);
  CHECK(all.undrop("default", "older") == "ok");
  CHECK(all.at("older").number == first.number);
  CHECK(all.undrop("default", "oldest") == "not_found");
}

TEST_CASE("keyspace edits: the last one dropped comes back first (a clock is behind)",
          "[keyspace_edits]") {
  Catalogue all;
  all.create("a");
  all.create("b");
  const KeyspaceId older = all.at("a").id;
  all.drop("a");
  all.drop("b");
  all.undrop("a", "b");
  all.now = {500};
  all.drop("b");
  all.undrop("b", "b");
  CHECK(all.at("b").id == older);
  erase_dropped_before(all.layout, {1000});
  CHECK(all.layout.keyspaces.size() == 3);
  erase_dropped_before(all.layout, {1001});
  CHECK(all.layout.keyspaces.size() == 2);
}

TEST_CASE("keyspace edits: keyspaces and the trash are bounded", "[keyspace_edits]") {
  Catalogue all;
  for (std::size_t i = 1; i < kMaxKeyspaces; ++i) REQUIRE(all.create(std::to_string(i)) == "ok");
  CHECK(all.create("more") == "invalid_argument");
  all.truncate("default");
  CHECK(all.undrop("default", "more") == "invalid_argument");
  for (std::size_t i = 1; i <= kMaxTrash; ++i) REQUIRE(all.drop(std::to_string(i)) == "ok");
  CHECK(all.drop("63") == "refused");
  CHECK(all.truncate("default") == "ok");
  CHECK(all.undrop("default", "more") == "not_found");
  CHECK(all.erase("1") == "ok");
  CHECK(all.drop("63") == "ok");
}

}  // namespace
}  // namespace parley::membership
