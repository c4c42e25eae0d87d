// Each kind of key, with and without an expiry, after a restore or an import.
#include <map>

#include "base/collection.h"
#include "tests/process/expected.h"
#include "tests/process/script_cluster.h"

namespace parley::process_test {
namespace {

using Contents = std::map<Bytes, std::multiset<std::string>>;

// Keys whose names end in "-brief" expire. The others stay, although their keyspace has a TTL.
struct Site : ScriptCluster {
  explicit Site(std::string a_rule) : ScriptCluster({.nodes = 1}), rule(std::move(a_rule)) {
    create("shop");
    auto options = write_at("quorum", "shop");
    options.ignores_default_ttl = true;
    for (const std::string end : {"", "-brief"}) {
      REQUIRE_FALSE(db->put("plain" + end, "a", options).error);
      apply("shop", "number" + end, {"INCRBY", "5"});
      apply("shop", "hash" + end, {"HSET", "tea", "5"});
      REQUIRE_FALSE(db->put_if("fenced" + end, "a", {.fence = 5}, options).error);
      if (has_crdts()) {
        apply("shop", "counter" + end, {"ADD", "5"});
        apply("shop", "members" + end, {"ADDMEMBER", "a", "b"});
      }
    }
    for (const auto& row : contents("shop")) {
      const Expiry expiry = row.first.ends_with("-brief") ? Expiry::after(1h) : Expiry::never();
      REQUIRE(db->expire(row.first, expiry, options).found);
    }
    REQUIRE_FALSE(db->put("plain", "b", options).error);
    options.expiry = Expiry::after(2h);
    REQUIRE_FALSE(db->put("plain-brief", "b", options).error);
    token = apply("shop", "lock:a", {"LOCK", "ann", "3600000"});
    id = apply("shop", "id:a", {"IDS", "1"});
    saved = contents("shop");
    REQUIRE(saved.at("plain-brief").size() == (has_crdts() ? 2 : 1));
    ok("parley backup saved -k shop; parley export saved.jsonl -k shop");
  }

  bool has_crdts() const { return rule == "siblings"; }
  void create(const std::string& name) const {
    ok("parley keyspace create " + name + " --ttl 5h --conflicts " + rule);
  }
  std::int64_t apply(const std::string& keyspace, const Bytes& key, const Command& command) const {
    const auto result = db->apply(key, {command}, write_at("quorum", keyspace));
    CAPTURE(keyspace, key, result.error.value_or(Error{}).message);
    REQUIRE_FALSE(result.error);
    REQUIRE(result.replies.at(0).kind != CommandReply::Kind::Error);
    return result.replies.at(0).integer;
  }
  Contents contents(const std::string& keyspace) const {
    Contents out;
    client::ScanOptions options;
    options.keyspace = keyspace;
    options.wants = client::ScanWants::Values;
    do {
      const client::ScanPage page = db->scan(options);
      REQUIRE_FALSE(page.error);
      for (const auto& row : page.rows) {
        for (const auto& one : row.values)
          out[row.key].insert(Json{to_text(one.type), one.value, one.expires.millis}.dump());
      }
      options.from = page.next;
    } while (options.from != 0);
    return out;
  }

  // Everything is as it was saved, and updates go on from there and keep the expiry.
  void check_and_update(const std::string& keyspace) const {
    CAPTURE(keyspace);
    CHECK(contents(keyspace) == saved);
    const auto check = [&](const Bytes& key, const Command& command, std::int64_t reply) {
      CAPTURE(key);
      const auto read = [&] { return db->get(key, read_at("quorum", keyspace)).values; };
      const WallTime expires = read().at(0).expires;
      CHECK(apply(keyspace, key, command) == reply);
      REQUIRE(read().size() == 1);
      CHECK(read().at(0).expires.millis == expires.millis);
    };
    for (const std::string end : {"", "-brief"}) {
      check("number" + end, {"INCRBY", "2"}, 7);
      check("hash" + end, {"HINCRBY", "tea", "2"}, 7);
      if (!has_crdts()) continue;
      check("counter" + end, {"ADD", "2"}, 7);
      check("members" + end, {"REMOVEMEMBER", "a", "c"}, 1);
      check("members" + end, {"ADDMEMBER", "b", "c", "d"}, 2);
    }
  }

  const std::string rule;
  const std::unique_ptr<client::Client> db = client({0}, 30s);
  std::int64_t token = 0, id = 0;
  Contents saved;
};

TEST_CASE("restored keys: each kind is as it was, and goes on working (in a new keyspace)") {
  const Site site(GENERATE("siblings", "lww"));
  CAPTURE(site.rule);
  site.create("imported");
  site.ok(
      "parley restore saved -k shop --as restored; parley import saved.jsonl -k imported --ttl "
      "never");
  for (const std::string keyspace : {"restored", "imported"}) {
    site.check_and_update(keyspace);
    const Command lock = {"LOCK", "bob", "1000"};
    const auto held = site.db->apply("lock:a", {lock}, write_at("quorum", keyspace));
    CHECK(held.error.value_or(Error{}).code == ErrorCode::ConditionFailed);
    site.apply(keyspace, "lock:a", {"UNLOCK", std::to_string(site.token)});
    CHECK(site.apply(keyspace, "lock:a", lock) > site.token);
    CHECK(site.apply(keyspace, "id:a", {"IDS", "1"}) > site.id);
  }
}

TEST_CASE("restored keys: each kind is set back, and fences stay (over newer or deleted keys)") {
  const Site site(GENERATE("siblings", "lww"));
  const auto options = write_at("quorum", "shop");
  site.check_and_update("shop");
  for (const std::string line :
       {"restore saved --replace", "import saved.jsonl -k shop --ttl never --replace",
        "restore saved --missing"}) {
    CAPTURE(site.rule, line);
    REQUIRE_FALSE(site.db->put_if("fenced", "b", {.fence = 7}, options).error);
    for (const auto& row : site.saved) {
      if (line.ends_with("--missing")) {
        REQUIRE_FALSE(site.db->del(row.first, options).error);
      } else if (row.first.find(':') == Bytes::npos) {
        REQUIRE(site.db->expire(row.first, Expiry::after(9h), options).found);
      }
    }
    site.ok("parley " + line);
    site.check_and_update("shop");
    const auto stale = site.db->put_if("fenced", "c", {.fence = 6}, options);
    CHECK(stale.error.value_or(Error{}).code == ErrorCode::ConditionFailed);
  }
}

}  // namespace
}  // namespace parley::process_test
