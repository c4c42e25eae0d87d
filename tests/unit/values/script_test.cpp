#include "values/script/script.h"

#include <set>

#include "tests/catch.h"
#include "tests/unit/values/test_key.h"

namespace parley::values {
namespace {

bool has(const std::string& text, const char* part) { return text.find(part) != std::string::npos; }
std::string eval(const std::string& source) { return TestKey()("EVAL", source); }

TEST_CASE("scripts: commands change the key, and values become replies") {
  TestKey key;
  CHECK(key("EVAL", "return {redis.call('incrby', KEYS[1], ARGV[1]), 2.9, true, false, {'a'}}",
            "5") == "[:5 :2 :1 nil [a]]");
  CHECK(key("EVAL_RO", "return redis.call('mget', 'k', 'k')") == "[5 5]");
  CHECK(key("EVAL_RO", "return redis.call('time')") == "[1000 0]");
  CHECK(key.state.used_clock);
  CHECK(has(key("EVAL_RO", "redis.call('del', 'k')"), "read-only"));
  CHECK(has(key("EVAL", "#!lua flags=no-writes\nredis.call('del', 'k')"), "read-only"));
  CHECK(has(key("EVAL", "redis.call('eval', 'k', 'return 1')"), "not allowed"));
  const std::string failing = "redis.call('incr', 'k')\nerror('no')";
  CHECK(key("EVAL", failing) ==
        "ERR user_script:2: no script: " + script_sha1(failing) + ", on @user_script:2.");
  CHECK(key("GET") == "6");
}

TEST_CASE("scripts: they can be named, checked, and run without a key") {
  CHECK(script_sha1("return 1") == "e0e1f9fabfc9d4800c877a703b823ac0578ff8db");
  CHECK(check_script("while true do end"));
  CHECK(check_script("return (").error().message.starts_with("ERR Error compiling script"));
  CHECK(has(check_script("\x1bLuaQ").error().message, "bytecode"));
  CHECK_FALSE(check_script(Bytes(kMaxScriptBytes + 1, ' ')));
  const auto run = [](const char* source) {
    return shown({run_script_without_key(source, Command{"a"}, {}, 0)});
  };
  CHECK(run("return {#KEYS, ARGV[1]}") == "[:0 a]");
  CHECK(run("redis.call('set', '', 1)").starts_with("CROSSSLOT"));
  CHECK(has(run("while true do end"), "budget"));
}

TEST_CASE("scripts: another key undoes the script (also when the error is caught)") {
  for (const char* call : {"redis.call('get', 'j')", "redis.pcall('del', 'k', 'j')",
                           "pcall(redis.call, 'mset', 'k', 1, 'j', 2)"}) {
    TestKey key;
    CHECK(key("EVAL", std::string("redis.call('set', 'k', 1) ") + call).starts_with("CROSSSLOT"));
    CHECK(key.state.change == KeyState::Change::None);
    CHECK_FALSE(key.state.value);
  }
}

TEST_CASE("scripts: they see only these globals, and nothing of an earlier script") {
  TestKey key;
  CHECK(key("EVAL", "rawset(_G, 'x', 1) getmetatable('').__index.len = nil") == "nil");
  CHECK(
      key("EVAL", "local t = {} for n in pairs(_G) do t[#t + 1] = n end table.sort(t) return t") ==
      "[ARGV KEYS _G _VERSION assert cjson error getmetatable ipairs math next pairs pcall "
      "rawequal rawget rawset redis select setmetatable string table tonumber tostring type unpack "
      "xpcall]");
  CHECK(key("EVAL", "return {('ab'):len(), type(string.dump), type(string.gfind)}") ==
        "[:2 nil nil]");
  CHECK(eval("return {tostring(_G), tostring(type), tostring(_G), tostring(1.5)}") ==
        "[table: 1 function: 2 table: 1 1.5]");
  const char* draw = "local n = math.random(1e9) math.randomseed(1) return n";
  CHECK(eval(draw) == eval(draw));
  CHECK(std::set{key("EVAL", draw), key("EVAL", draw), key("EVAL", draw)}.size() == 3);
}

TEST_CASE("scripts: patterns and JSON work") {
  CHECK(eval("return {('a=1, b=(2(3))'):match('^(%a)=(%d+).-(%b())()$')}") == "[a 1 (2(3)) :14]");
  CHECK(eval("return {('one two'):gsub('%f[%w](.)', '<%1>')}") == "[<o>ne <t>wo :2]");
  CHECK(eval(R"(return cjson.encode(cjson.decode('{"a": [1.5, null, "\\u00e9/"]}')))") ==
        R"({"a":[1.5,null,"é\/"]})");
}

TEST_CASE("scripts: nothing escapes the budgets") {
  const std::string prelude =
      "local function spin() while true do end end "
      "local function doubled(n) local t = {} for i = 1, n do t = {t, t} end return t end ";
  for (const char* source : {
           "spin()",
           "while true do pcall(spin) end",
           "return xpcall(spin, spin)",
           "return xpcall(error, spin)",
           "while true do pcall(error) end",
           "local function f() return f() end f()",
           "pcall(function() local s = 'x' while true do s = s .. s end end)",
           "local t = {} while true do t = {t} end",
           "pcall(string.rep, '', 2e9)",
           "pcall(string.rep, 'x', 2e9)",
           "pcall(string.find, ('a'):rep(50), ('a*'):rep(50) .. 'b')",
           "for _ in ('('):rep(1e6):gmatch('%b()') do end",
           "local s = ('x'):rep(1e5) s:gsub('.', s)",
           "table.insert({}, -2e9, 1)",
           "table.sort({1, 2}, spin)",
           "local t = {} for i = 1, 1e5 do t[i] = -i end table.sort(t)",
           "cjson.encode(doubled(100))",
           "cjson.decode('[' .. ('[],'):rep(1e6) .. '1]')",
           "local s = ('x'):rep(1e6) while true do redis.sha1hex(s) end",
           "while true do redis.pcall('incr', 'k') end",
       }) {
    INFO(source);
    TestKey key;
    key("EVAL", prelude + source);
    CHECK(has(key.message, "budget"));
  }
}

TEST_CASE("scripts: memory has a budget of its own") {
  TestKey key;
  key("EVAL", "local s, t = ('x'):rep(1e5), {} for i = 1, 200 do t[i] = s .. i end");
  CHECK(has(key.message, "memory"));
  CHECK(key("EVAL", "local s, t = ('x'):rep(1e5), {} for i = 1, 200 do t[1] = s .. i end") ==
        "nil");
}

TEST_CASE("scripts: depth and size end in errors") {
  CHECK(has(eval("local function f() return 1 + f() end f()"), "stack overflow"));
  CHECK(has(eval("local function f() ('a'):gsub('.', f) end f()"), "stack overflow"));
  CHECK(has(eval("('a'):rep(1e5):find(('a?'):rep(1e5))"), "too complex"));
  CHECK(has(eval("unpack({}, -2^31, 2^31 - 1)"), "too many results"));
  CHECK(has(eval("local t = {} t[1] = t cjson.encode(t)"), "nesting"));
  CHECK(has(eval("cjson.decode(('['):rep(1e5))"), "nested"));
  CHECK(eval("local t = {} t[1] = t return t") == "too_large");
  CHECK(eval("local s = ('x'):rep(1e6) s = {s, s, s} return {s, s, s}") == "too_large");
  CHECK(eval("pcall(redis.pcall, 'set', 'k', ('x'):rep(2e6))") == "too_large");
}

TEST_CASE("scripts: those of one list share the budgets") {
  TestKey key;
  const Command script{"EVAL", "for i = 1, 15000 do end"};
  CHECK(key.list(std::vector(100, script)) == "too_large");
  CHECK(key.list(std::vector(4, script)) == "nil nil nil nil");
  key.state.cpu_time = [] {
    static Duration used;
    return used += 1ms;
  };
  CHECK(key.list({script}) == "nil");
  CHECK(key.state.work == kMaxWork);
  key.list(std::vector(4, script));
  CHECK(has(key.message, "processor time"));
}

TEST_CASE("scripts: processor time ends instructions whose cost cannot be counted") {
  TestKey key;
  key.state.cpu_time = thread_cpu_time;
  key("EVAL", "local s = ('\\0'):rep(1e6) while s <= s do end");
  CHECK(has(key.message, "processor time"));
}

}  // namespace
}  // namespace parley::values
