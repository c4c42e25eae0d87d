#include "tests/process/random_redis.h"

#include <algorithm>
#include <array>

#include "base/text.h"

namespace parley::process_test {
namespace {

using namespace std::string_view_literals;

// Words in lower case stand for random ones, and those with a * for up to two.
constexpr std::array kFormsByType{
    "GET|SET value|SET value EX|GETEX PX|"
    "SET value option*|SET integer option option*|SETNX value|GETSET value|GETDEL|"
    "SETEX ex value|PSETEX px value|GETEX option*|APPEND value|STRLEN|GETRANGE index index|"
    "SETRANGE index value|INCR|DECR|INCRBY integer|DECRBY integer|INCRBYFLOAT float|MGET|MSET "
    "value",
    "HSET pair pair*|HSET pair name|HMSET pair pair*|HSETNX pair|HGET name|HMGET name name*|HLEN|"
    "HGETALL|HDEL name name*|HEXISTS name|HKEYS|HVALS|HSTRLEN name|HINCRBY name integer|"
    "HINCRBYFLOAT name float|HSCAN scan",
    "SADD name name*|SADD name*|SREM name name*|SMEMBERS|SISMEMBER name|SMISMEMBER name name*|"
    "SCARD|SPOP all|SPOP -1|SRANDMEMBER all|SSCAN scan"};
constexpr const char* kFormsForAll =
    "EXISTS|TYPE|DEL|UNLINK|PERSIST|TTL|PTTL|EXPIRETIME|PEXPIRETIME|EXPIRE ex when*|"
    "PEXPIRE px when*|EXPIREAT exat when*|PEXPIREAT pxat when*|HGET|INCR name";

constexpr std::pair<std::string_view, std::string_view> kChoices[] = {
    {"name", "a|b|c|ab|1|-7||\xff\0\r\n"sv},
    {"value", "0|1|-5|12|3.5|1e3|text|| 1|007|9223372036854775806|\0\r\n\xfe"sv},
    {"integer", "0|1|2|-3|100|-0|+1|1.0|x||9223372036854775807|-9223372036854775808"},
    {"float", "1|-1|0.1|-2.5e-3|1e30|1e-30|0x10|.5|inf|nan|1e99999| 1|x|"},
    {"index", "0|1|2|5|20|-1|-2|-20|x"},
    {"all", "0|100|x"},
    {"when", "NX|XX|GT|LT|gt|lt|xx|SOON"}};

// docs/use/redis.md names these two differences: WATCH counts a plain delete or PERSIST that finds
// nothing to do, and GETEX refuses a wrong time before it looks at the key. Scripts have neither.
bool differs_as_plain_write(const Command& words, bool is_watched) {
  const auto has = [&words](const char* word) { return std::ranges::count(words, word) > 0; };
  if (is_watched && (has("DEL") || has("UNLINK") || has("PERSIST"))) return true;
  return has("GETEX") && (has("0") || has("-1") || has("x") || has("9223372036854775807"));
}

}  // namespace

RandomRedis::RandomRedis(std::uint64_t seed, Bytes key)
    : random_(seed), key_(std::move(key)), usual_forms_(kFormsByType[seed % kFormsByType.size()]) {}

Bytes RandomRedis::pick(std::string_view choices) {
  const auto count = static_cast<std::uint64_t>(std::ranges::count(choices, '|')) + 1;
  for (auto i = random_.below(count); i > 0; --i) choices.remove_prefix(choices.find('|') + 1);
  return Bytes(choices.substr(0, choices.find('|')));
}

Bytes RandomRedis::some_of(std::string_view choices, std::uint64_t max) {
  Bytes text;
  for (auto i = random_.below(max + 1); i > 0; --i) text += pick(choices);
  return text;
}

Bytes RandomRedis::time_for(std::string_view unit) {
  if (random_.below(6) == 0) return pick(unit == "pxat" ? "0|-1|x" : "0|-1|x|9223372036854775807");
  if (unit == "exat") return pick("9000000000|9000000001");
  if (unit == "pxat") return pick("9000000000000|9000000000499|9000000000500");
  const std::int64_t steps = ++ttls_ * 389 % 1009 + 1;
  return std::to_string(steps * kTtlStepSeconds * (unit == "px" ? 1000 : 1));
}

void RandomRedis::expand(std::string_view form, Command& words) {
  for (const std::string& word : split_list(form)) {
    const auto* choices =
        std::ranges::find_if(kChoices, [&](const auto& c) { return c.first == word; });
    if (choices != std::end(kChoices)) {
      words.push_back(pick(choices->second));
    } else if (word.ends_with('*')) {
      for (auto i = random_.below(3); i > 0; --i) expand(word.substr(0, word.size() - 1), words);
    } else if (word == "pair") {
      expand("name value", words);
    } else if (word == "option") {
      expand(pick("NX|xx|GET|KEEPTTL|PERSIST|EX ex|PX px|EXAT exat|PXAT pxat|SOON"), words);
    } else if (word == "scan") {
      expand(pick("0 COUNT 100|0 MATCH *b COUNT 100|0 COUNT 99 MATCH [^a]|0 COUNT 0|0 MATCH|x"),
             words);
    } else {
      words.push_back(word.starts_with("ex") || word.starts_with("px") ? time_for(word) : word);
    }
  }
}

Command RandomRedis::data_command() {
  const std::uint64_t kind = random_.below(20);
  Command words;
  expand(pick(kind == 0  ? kFormsByType[random_.below(3)]
              : kind < 7 ? kFormsForAll
                         : usual_forms_),
         words);
  words.insert(words.begin() + 1, key_);
  return words;
}

// Objects have one field, since Lua's order of several is open.
Bytes RandomRedis::json(int depth) {
  switch (random_.below(depth == 0 ? 2 : 4)) {
    case 0: return pick("null|true|false|0|-1.5|1e100|123456789012345678|[]|{ }|[1,]|tru");
    case 1:
      return '"' + some_of(R"(a|é|/|\n|\"|\\|\u0001|\u007f|\u20ac|\ud83d\ude00|\ud83d|\x)", 2) +
             '"';
    case 2: return "{\"a\" :" + json(depth - 1) + "}";
    default: break;
  }
  const Bytes first = json(depth - 1);
  return "[" + first + ", " + json(depth - 1) + "]";
}

Command RandomRedis::library_script() {
  if (random_.below(4) == 0) {
    return {"EVAL", "local ok, v = pcall(cjson.decode, ARGV[1]) return ok and cjson.encode(v)", "1",
            key_, json(3)};
  }
  return {
      "EVAL",
      "local s, p, r, n = unpack(ARGV) local all = {} "
      "pcall(function() for a, b in s:gmatch(p) do all[#all + 1] = {a, b} end end) "
      "return {all, {pcall(s.find, s, p, n)}, {s:find(p, n, true)}, {pcall(s.match, s, p)}, "
      "{pcall(s.gsub, s, p, r)}, {pcall(s.gsub, s, p, {a = 1, b = {}}, n)}, "
      "{pcall(s.gsub, s, p, s.upper)}}",
      "1",
      key_,
      some_of("a|a|b|1| |(|)|]|-|\0"sv, 10),
      some_of("a|b|.|.|*|+|-|?|^|$|(|)|()|(.)|(a*)|%1|%a|%D|%z|%|[|]|[^a]|[a-c]|[%d-]|%b()|%f[%w]",
              5),
      some_of("x|%0|%1|%2|%", 2),
      pick("1|2|0|-3|50")};
}

RandomCommand RandomRedis::next(bool is_watched) {
  const std::uint64_t kind = random_.below(10);
  Command words = kind == 0 ? library_script() : data_command();
  const Bytes name = words[0];
  if (kind == 1 || kind == 2 || differs_as_plain_write(words, is_watched)) {
    const Bytes script = "return redis." + pick("call|pcall") + "(unpack(ARGV))";
    words.insert(words.begin(), {pick("EVAL|EVAL|EVAL|EVAL_RO"), script, "1", key_});
  }
  return {words, name};
}

std::vector<RandomCommand> RandomRedis::commands(std::size_t count) {
  std::vector<RandomCommand> out;
  while (out.size() < count) {
    const std::uint64_t kind = random_.below(20);
    if (kind == 0) out.push_back({{"WATCH", key_}, "WATCH"});
    out.push_back(next(kind == 0));
    if (kind > 2) continue;
    out.push_back({{"MULTI"}, "MULTI"});
    for (auto i = random_.below(6); i > 0; --i) out.push_back(next(false));
    const Bytes end = pick("EXEC|EXEC|EXEC|EXEC|DISCARD");
    out.push_back({{end}, end});
  }
  return out;
}

std::vector<RandomCommand> RandomRedis::batches(std::size_t count) {
  constexpr const char* kPlainForms =
      "SET value|SET value EX ex|SET value PXAT pxat|SETEX ex value|PSETEX px value|MSET value|DEL|"
      "UNLINK|EXPIRE ex|PEXPIREAT pxat|PERSIST|GETEX PX px|GETEX PERSIST|GET|GET|MGET|EXISTS|TYPE|"
      "TTL|PEXPIRETIME|STRLEN|GETRANGE index index|HGETALL|SMEMBERS|PUBLISH value";
  std::vector<RandomCommand> out;
  while (out.size() < count) {
    out.push_back(next(false));
    out.push_back({{"MULTI"}, "MULTI"});
    for (auto i = 4 + random_.below(6); i > 0; --i) {
      Command words;
      expand(pick(kPlainForms), words);
      words.insert(words.begin() + 1, key_ + pick("|b|c"));
      out.push_back({words, words[0]});
    }
    out.push_back({{"EXEC"}, "EXEC"});
  }
  return out;
}

std::vector<RandomCommand> fixed_scripts(const Bytes& key) {
  std::vector<RandomCommand> out;
  for (const char* source : {
           "",
           "return (",
           "return x",
           "x = 1",
           "error('no')",
           "error({err = 'MY own'})",
           "local t\nreturn t.x",
           "return {1, -2.7, 'a', true, {{}}, {ok = 'a\\nb'}, {err = 'E e'}, nil, 1}",
           "return {{map = {a = 1}}, {set = {a = true}}}",
           "return {redis.error_reply('word'), redis.error_reply('-MY own'), redis.error_reply()}",
           "return {redis.status_reply('fine'), redis.sha1hex(''), redis.replicate_commands()}",
           "return {{double = 3.5}, {double = 0.1}, {double = -1 / 0}, {double = '1'}, 'a'}",
           "return {{big_number = '123'}, {big_number = '1\\r\\n2'}, {big_number = 1}}",
           "return {verbatim_string = {format = 'txt', string = 'h\\r\\ni'}}",
           "return {verbatim_string = {format = 'markdown', string = ''}}",
           "return {verbatim_string = {format = 'm', string = 'a'}}",
           "return {1, verbatim_string = {format = 'txt'}}",
           "return {{map = {[{double = 1}] = {big_number = '2'}}}, false, true}",
           "return {{ok = 'a\\tb'}, {ok = 'a\\0b'}, 2^63, 0 / 0}",
           "return cjson.encode({{[1798678800000] = 1}, {[2^31] = 1}, {[0] = 1}, 2^53, -0})",
           "cjson.encode({[2^31 - 1] = 1})",
           "return #cjson.decode(('['):rep(1000) .. 1 .. (']'):rep(1000))",
           "return tostring((pcall(cjson.decode, ('['):rep(1001) .. (']'):rep(1001))))",
           "return tostring((pcall(cjson.decode, ('['):rep(1000) .. '{}' .. (']'):rep(1000))))",
           "return tostring((pcall(cjson.decode, '\"a\\0b\"')))",
           "return cjson.encode(cjson.decode('[+1, 0x10, 01, 1e2, \"\\\\u0000\"]'))",
           "math.randomseed(7) return {math.random(1e9), math.random(5, 9), '' .. math.random()}",
           "math.randomseed(-1) return math.random(1e9)",
           "return {redis.call('echo', 1e15), redis.call('echo', 1e17), tostring(cjson.null)}",
           "return {redis.REDIS_VERSION:sub(1, 4), redis.REDIS_VERSION_NUM / 256}",
           "return {redis.REPL_ALL, redis.LOG_WARNING, cjson._NAME, cjson._VERSION}",
           "redis.sha1hex()",
           "redis.log(redis.LOG_DEBUG, 'a')",
           "redis.log(1)",
           "redis.call()",
           "redis.call('nosuch')",
           "redis.call('get', {})",
           "return {redis.call('ping'), redis.call('echo', 0.1), #redis.call('time')}",
           "return {pcall(redis.call, 'incrby', KEYS[1], 'x')}",
           "return {xpcall(function() error('a') end, function(e) return e .. '!' end)}",
           "return {xpcall(function() return 1, 2 end, error)}",
           "redis.call('set', KEYS[1], 2^53) redis.call('hget', KEYS[1], 'a')",
           "return {redis.call('get', KEYS[1]), redis.call('del', KEYS[1], KEYS[1])}",
           "local t = {3, 1, 2} table.sort(t) table.insert(t, 1, table.remove(t)) return t",
           "local t = {1, 2} table.sort(t, function(a, b) return a > b end) return table.concat(t)",
           "table.sort({1, 'a'})",
           "table.insert(1)",
           "string.rep()",
           "math.random(0)",
           "return {('%5.2f %q'):format(1, 'a'), ('ab'):rep(2):reverse(), unpack({1, 2, 3}, 2)}",
           "return cjson.encode({{[3] = 1}, {[1.5] = cjson.null}})",
           "cjson.encode({[20] = 1})",
           "cjson.encode(1 / 0)",
           "cjson.encode(type)",
           "cjson.decode('')",
           "#!lua flags=no-writes\nredis.call('del', KEYS[1])",
           "#!lua flags=x\n",
           "#!sh\n",
       }) {
    out.push_back({{"EVAL", source, "1", key}, "EVAL"});
  }
  return out;
}

}  // namespace parley::process_test
