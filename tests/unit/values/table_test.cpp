// tests/process/redis_compare_test.cpp compares the replies with those of a real Redis.
#include <fstream>
#include <map>
#include <set>

#include "base/collection.h"
#include "base/random.h"
#include "base/text.h"
#include "tests/catch.h"
#include "tests/paths.h"
#include "tests/unit/values/test_key.h"

namespace parley::values {
namespace {

using Change = KeyState::Change;
const std::string kFailed = "condition_failed", kInvalid = to_text(ErrorCode::InvalidArgument),
                  kTooLarge = to_text(ErrorCode::TooLarge);

// Commands are parted by semicolons.
std::vector<Command> parse(std::string_view text) {
  std::vector<Command> commands(1);
  for (std::string word : split_list(text)) {
    const bool is_last = word.ends_with(';');
    if (is_last) word.pop_back();
    commands.back().push_back(word);
    if (is_last) commands.emplace_back();
  }
  return commands;
}

std::string on_new_key(std::string_view text) { return TestKey().list(parse(text)); }

TEST_CASE("collection: only the sorted form is valid") {
  const Bytes hash = encode_collection(ValueType::Hash, {"b", "1", "a", "", "b", "2"});
  CHECK(to_hex(hash) == "01000000610000000001000000620100000032");
  CHECK(*decode_collection(ValueType::Hash, hash) == std::vector<ByteView>{"a", "", "b", "2"});
  CHECK_FALSE(decode_collection(ValueType::Set, hash));
  CHECK_FALSE(decode_collection(ValueType::String, hash));
  CHECK_FALSE(decode_collection(ValueType::Hash, hash + hash.substr(9)));
  for (std::size_t size = 0; size < hash.size(); ++size) {
    CHECK(decode_collection(ValueType::Hash, hash.substr(0, size)).ok() == (size == 9));
  }
}

TEST_CASE("table: a list is checked before it runs") {
  CHECK(*check(parse("get; IfAbsent")) == Effect::Reads);
  CHECK(*check(parse("FENCE 1; DELETE")) == Effect::Removes);
  CHECK(*check(parse("INCR; DEL")) == Effect::Writes);
  for (const char* text : {"", "NOSUCH", "GET x", "GET; SET"}) CHECK(on_new_key(text) == kInvalid);
  TestKey key;
  CHECK(key.list({}) == kInvalid);
  CHECK(key.list(std::vector(kMaxCommands + 1, Command{"GET"})) == kTooLarge);
  CHECK(key("HGET", Bytes(kMaxCommandBytes, 'x')) == kTooLarge);
}

TEST_CASE("table: the manual names every row") {
  std::ifstream in(std::string(source_dir()) + "/docs/reference/commands.md");
  const std::string page(std::istreambuf_iterator<char>(in), {});
  for (const Row& row : rows()) {
    const std::string name = "`" + std::string(row.name);
    INFO(name);
    CHECK(find_row(row.name) == &row);
    CHECK((page.find(name + "`") != page.npos || page.find(name + " ") != page.npos));
  }
}

TEST_CASE("table: every row keeps to its effect, and reports its changes (random arguments)") {
  const Command words = split_list(
      "0 1 -1 7 1.5 a b NX XX GET PX PERSIST COUNT 9223372036854775807 -9223372036854775808");
  Random random(1);
  TestKey key;
  for (int i = 0; i < 30'000; ++i) {
    const Row& row = rows()[random.below(rows().size())];
    Command command(1 + std::min(row.min_arguments + random.below(3), row.max_arguments));
    for (Bytes& word : command) word = words[random.below(words.size())];
    command[0] = row.name;
    const KeyState before = key.state;
    key.list({command});
    if (!key.message.empty()) continue;
    const KeyState& after = key.state;
    CAPTURE(command);
    if (row.effect == Effect::Reads || key.replies[0].kind == CommandReply::Kind::Error) {
      REQUIRE(after.change == Change::None);
    }
    if (row.effect == Effect::Removes)
      REQUIRE(after.value.value_or("").size() <= before.value.value_or("").size());
    if (after.value != before.value) REQUIRE(after.change == Change::Value);
    if (after.expires != before.expires) REQUIRE(after.change != Change::None);
    if (after.type != ValueType::String)
      REQUIRE(decode_collection(after.type, after.value.value_or("")));
  }
}

TEST_CASE("table: strings, hashes and sets answer as in Redis") {
  CHECK(on_new_key("SET a XX; SET a NX; SET b NX GET; GETSET c; GETDEL; GET") ==
        "nil OK a a c nil");
  CHECK(on_new_key("APPEND ab; SETRANGE 1 xyz; GETRANGE 1 -2; STRLEN") == ":2 :4 xy :4");
  CHECK(on_new_key("INCR; DECRBY 5; INCRBYFLOAT 0.25; INCR; GET") ==
        ":1 :-4 -3.75 ERR value is not an integer or out of range -3.75");
  CHECK(on_new_key("SET 9223372036854775807; INCR") ==
        "OK ERR increment or decrement would overflow");
  CHECK(on_new_key("HSET b 1 a 2 b 3; HINCRBY b 1; HMGET b c a b; HGETALL; HDEL a b c; TYPE") ==
        ":2 :4 [4 nil 2 4] [a 2 b 4] :2 none");
  CHECK(on_new_key("SADD b a b; SMISMEMBER b c; SREM a; SRANDMEMBER -2; SPOP; EXISTS") ==
        ":2 [:1 :0] :1 [b b] b :0");
  CHECK(on_new_key("SADD a; GET").starts_with(":1 WRONGTYPE"));
}

TEST_CASE("table: an expiry is kept by changes, and replaced with the value") {
  CHECK(on_new_key("SET 1 PX 1500; INCR; SET 2 KEEPTTL; PTTL; TTL; SET 3; TTL") ==
        "OK :2 OK :1500 :2 OK :-1");
  CHECK(on_new_key("SET a; EXPIRE 9 GT; EXPIRE 9 LT; EXPIRE 8 NX; EXPIRETIME; EXPIRE 0; TTL") ==
        "OK :0 :1 :0 :1009 :1 :-2");
  TestKey key;
  key("INCR");
  CHECK_FALSE(key.state.used_clock);
  key("EXPIRE", "5");
  CHECK(key.state.used_clock);
  CHECK(key.state.change == Change::Expiry);
  key.state.default_expiry = Expiry::after(60s);
  CHECK(key.list(parse("INCR; TTL; SET a; TTL; DEL; SADD a; TTL")) == ":2 :5 OK :60 :1 :1 :60");
  CHECK(key.list(parse("PUT 1 PERSIST; TTL; PUT 1; TTL")) == "OK :-1 OK :60");
  key("IDS", "1");
  CHECK(key("TTL") == ":-1");
}

TEST_CASE("table: PUT takes only valid types and times") {
  for (const char* text :
       {"PUT a PX 0", "PUT a PX", "PUT a PX 1 PERSIST", "PUT a TYPE list", "PUT a TYPE set"}) {
    CHECK(on_new_key(text) == kInvalid);
  }
  TestKey key;
  key("PUT", encode_collection(ValueType::Set, {"a"}), "TYPE", "set", "PXAT", "1000007");
  CHECK(key.list(parse("SMEMBERS; PTTL")) == "[a] :7");
}

TEST_CASE("conditions: one that fails or is malformed ends the list") {
  TestKey key;
  for (const char* name : {"IFMATCH", "IFVERSION"}) CHECK(key(name, "v1") == kFailed);
  CHECK(key("IFMATCH", "") == kFailed);
  CHECK(key("IFPRESENT") == kFailed);
  CHECK(key.list(parse("CHANGETAG; IFUNCHANGED 0; IFABSENT; PUT a")) == "0 OK OK OK");
  CHECK(key.list(parse("IFPRESENT; IFMATCH x v1; IFNONEMATCH x; FENCE 5; FENCE 5")) ==
        "OK OK OK OK OK");
  for (const char* text :
       {"IFABSENT", "IFUNCHANGED 0", "IFNONEMATCH v1", "IFVERSION v1 v2", "DELETE; FENCE 4"}) {
    CHECK(key.list(parse(text)) == kFailed);
  }
  key("IFUNCHANGED", "0");
  CHECK(key.message == "the key has changed");
  for (const char* text : {"FENCE -1", "FENCE 4611686018427387904", "IFUNCHANGED x"}) {
    CHECK(key.list(parse(text)) == kInvalid);
  }
}

TEST_CASE("table: only PUT and DELETE replace siblings") {
  TestKey key;
  key("SET", "1");
  key.state.versions = {"a", "b"};
  for (const char* text :
       {"GET", "SET 2", "DEL", "INCR", "HGET f", "SADD m", "IDS 1", "LOCK h 1"}) {
    CHECK(key.list(parse(text)).starts_with("CONFLICT siblings=2"));
  }
  CHECK(key("IFVERSION", "a", "a") == kFailed);
  CHECK(key("IFVERSION", "b,a") == "OK");
  CHECK(key("IFMATCH", "a", "b") == kFailed);
  CHECK(key("IFMATCH", "a,b") == "OK");
  CHECK(key("IFMATCH", "b,a") == "OK");
  CHECK(key("IFNONEMATCH", "b,a") == kFailed);
  CHECK(key("IFMATCH", "a,b,c") == kFailed);
  CHECK(TestKey(key)("DELETE") == ":2");
  CHECK(key.list(parse("PUT 5; INCR")) == "OK :6");
}

TEST_CASE("locks: one holder at a time, and each with a higher token") {
  TestKey key;
  key.state.token = 100;
  CHECK(key("LOCK", "ann", "50") == ":100");
  key.state.now.millis += 49;
  CHECK(key("LOCK", "bob", "50") == kFailed);
  CHECK(key.message == "the lock is held by ann for another 1 ms");
  CHECK(key("UNLOCK", "99") == kFailed);
  CHECK(key.list(parse("LOCK ann 50; RENEW 100 70; PTTL")) == ":100 OK :604800070");
  CHECK(key.list(parse("LOCK ann 1; RENEW 100 1; PTTL")) == ":100 OK :604800070");
  key.state.now.millis += 70;
  CHECK(key("RENEW", "100", "50") == kFailed);
  key.state.token = 1;  // as after a restore under a clock that is behind
  CHECK(key.list(parse("LOCK bob 50; UNLOCK 101")) == ":101 OK");
  key.state.now.millis -= 1000;
  CHECK(key("RENEW", "101", "50") == kFailed);
  CHECK(key("LOCK", "bob", "50") == ":102");
  CHECK(key("LOCK", "", "50") == kInvalid);
  CHECK(key("LOCK", "bob", "0") == kInvalid);
  CHECK(on_new_key("HSET a b; LOCK ann 1").starts_with(":1 WRONGTYPE"));
}

TEST_CASE("ids: none is given twice (the value is deleted, or ahead of the clock)") {
  CHECK(on_new_key("IDS 10; GET; DEL; IDS 1; SET 500; IDS 2; IDS 1") ==
        ":1 10 :1 :11 OK :501 :503");
  CHECK(on_new_key("IDS 0") == kInvalid);
  CHECK(on_new_key("IDS 65537") == kInvalid);
  CHECK(on_new_key("SET 4611686018427387903; IDS 1") == kTooLarge);
  CHECK(on_new_key("SET 18446744073709551615; IDS 1") == kTooLarge);
}

TEST_CASE("sets: SPOP takes any member, and only that") {
  TestKey key;
  std::set<std::string> seen;
  for (int i = 0; i < 100; ++i)
    seen.insert(key.list(parse("SADD a b c; SPOP; SMEMBERS")).substr(3));
  CHECK(seen == std::set<std::string>{"a [b c]", "b [a c]", "c [a b]"});
}

TEST_CASE("scans: a member that stays is returned once (others come and go between pages)") {
  const auto on_members = [](const char* name, int first, int count) {
    Command command{name};
    for (int i = first; i < first + count; ++i) command.push_back(std::to_string(i));
    return command;
  };
  TestKey key;
  key.list({on_members("SADD", 0, 6000)});
  std::map<Bytes, int> seen;
  int pages = 0;
  for (Bytes cursor = "0"; pages == 0 || cursor != "0"; ++pages) {
    REQUIRE(pages < 50);
    key("SSCAN", cursor);
    cursor = key.replies[0].items[0].text;
    CHECK(std::stoull(cursor) <= 1ULL << 53);
    for (const CommandReply& member : key.replies[0].items[1].items) ++seen[member.text];
    key.list({on_members("SREM", 3000 + pages * 500, 500), on_members("SADD", -100 * pages, 100)});
  }
  CHECK(pages > 5);
  for (int i = 0; i < 3000; ++i) REQUIRE(seen[std::to_string(i)] == 1);
}

TEST_CASE("table: values, replies and work are bounded") {
  CHECK(on_new_key("SETRANGE 9223372036854775807 a") == kTooLarge);
  CHECK(on_new_key("SADD a; SRANDMEMBER -9223372036854775807") == kTooLarge);
  TestKey key;
  std::vector<Command> many(kMaxCommands);
  for (std::size_t i = 0; i < many.size(); ++i) many[i] = {"HSET", std::to_string(i), "a value"};
  CHECK(key.list(many).ends_with(":1"));
  CHECK(key("HSET", "large", Bytes(1_MiB, 'x')) == kTooLarge);
  CHECK(key("HSET", "large", Bytes(1000_KiB, 'x')) == ":1");
  CHECK(key.list(many) == kTooLarge);
  CHECK(key.state.work > kMaxWork);
  CHECK(key.state.work < kMaxWork + 4_MiB);
  CHECK(key.list(std::vector(9, Command{"HGETALL"})) == kTooLarge);
  Command repeated(100'000, "large");
  repeated[0] = "HMGET";
  CHECK(key.list({repeated}) == kTooLarge);
  key.state.max_value_bytes = 100;
  CHECK(key("HDEL", "1") == ":1");
}

}  // namespace
}  // namespace parley::values
