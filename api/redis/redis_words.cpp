#include "api/redis/redis_words.h"

#include <algorithm>
#include <array>
#include <map>

#include "base/parse_number.h"
#include "base/text.h"

namespace parley::api {
namespace {

constexpr std::string_view kOneKey = "a command works on each key by itself here";
constexpr std::string_view kNoBits = "there are no commands on bits here";
constexpr std::string_view kNotAll =
    "keys can be listed and counted here, and nothing else is done to all of them";
constexpr std::string_view kOneKeyspace =
    "all databases have the same keys here, as the cluster is not set to redis-compat";
constexpr std::string_view kOtherType = "a value is a string, a hash or a set here";
constexpr std::string_view kNoFunctions = "there are no functions here: use EVAL";
constexpr std::string_view kNoRedis = "it is about the inside of a Redis server, and this is none";

enum class Writes : std::uint8_t {
  No,
  Yes,
  KeyFirst,  // and the word behind its name is the key
};

struct Refused {
  std::string_view names, why;
  Writes writes;
};

// All commands of Redis 7.0 that are not served.
constexpr std::array<Refused, 19> kRefused = {{
    {"MOVE MSETNX RENAME RENAMENX SDIFFSTORE SINTERSTORE SMOVE SUNIONSTORE", kOneKey,
     Writes::KeyFirst},
    {"LCS SDIFF SINTER SINTERCARD SUNION", kOneKey, Writes::No},
    {"COPY", kOneKey, Writes::Yes},
    {"BITFIELD SETBIT", kNoBits, Writes::KeyFirst},
    {"BITCOUNT BITFIELD_RO BITPOS GETBIT", kNoBits, Writes::No},
    {"SUBSTR", "use GETRANGE", Writes::No},
    {"HRANDFIELD", "use HKEYS or HSCAN", Writes::No},
    {"DUMP", "use PARLEY.EXPORT", Writes::No},
    {"RESTORE RESTORE-ASKING", "use PARLEY.IMPORT", Writes::KeyFirst},
    {"RANDOMKEY", kNotAll, Writes::No},
    {"FLUSHALL FLUSHDB", kOneKeyspace, Writes::Yes},
    {"SWAPDB", kNotAll, Writes::Yes},
    {"LINDEX LLEN LPOS LRANGE SORT_RO ZCARD ZCOUNT ZDIFF ZINTER ZINTERCARD ZLEXCOUNT ZMSCORE "
     "ZRANDMEMBER ZRANGE ZRANGEBYLEX ZRANGEBYSCORE ZRANK ZREVRANGE ZREVRANGEBYLEX "
     "ZREVRANGEBYSCORE ZREVRANK ZSCAN ZSCORE ZUNION XINFO XLEN XPENDING XRANGE XREAD XREVRANGE "
     "GEODIST GEOHASH GEOPOS GEORADIUS_RO GEORADIUSBYMEMBER_RO GEOSEARCH PFCOUNT PFSELFTEST",
     kOtherType, Writes::No},
    {"LINSERT LMOVE LPOP LPUSH LPUSHX LREM LSET LTRIM RPOP RPOPLPUSH RPUSH RPUSHX BLMOVE BLPOP "
     "BRPOP BRPOPLPUSH ZADD ZDIFFSTORE ZINCRBY ZINTERSTORE ZPOPMAX ZPOPMIN ZRANGESTORE ZREM "
     "ZREMRANGEBYLEX ZREMRANGEBYRANK ZREMRANGEBYSCORE ZUNIONSTORE BZPOPMAX BZPOPMIN XACK XADD "
     "XAUTOCLAIM XCLAIM XDEL XSETID XTRIM GEOADD GEOSEARCHSTORE PFADD PFMERGE",
     kOtherType, Writes::KeyFirst},
    {"BITOP BLMPOP BZMPOP GEORADIUS GEORADIUSBYMEMBER LMPOP PFDEBUG SORT XGROUP XREADGROUP "
     "ZMPOP",
     kOtherType, Writes::Yes},
    {"FCALL_RO FUNCTION", kNoFunctions, Writes::No},
    {"FCALL", kNoFunctions, Writes::Yes},
    {"ACL ASKING BGREWRITEAOF BGSAVE DEBUG FAILOVER LASTSAVE LATENCY LOLWUT MEMORY MODULE "
     "MONITOR OBJECT PSYNC REPLCONF REPLICAOF SAVE SHUTDOWN SLAVEOF SLOWLOG SYNC TOUCH",
     kNoRedis, Writes::No},
    {"MIGRATE", kNoRedis, Writes::Yes},
}};

const std::map<std::string_view, const Refused*>& refused_commands() {
  static const auto kByName = [] {
    std::map<std::string_view, const Refused*> out;
    for (const Refused& refused : kRefused) {
      std::string_view left = refused.names;
      while (!left.empty()) {
        const std::string_view first = left.substr(0, left.find(' '));
        out.emplace(first, &refused);
        left.remove_prefix(std::min(first.size() + 1, left.size()));
      }
    }
    return out;
  }();
  return kByName;
}

}  // namespace

std::string capitals(std::string text) {
  std::transform(text.begin(), text.end(), text.begin(),
                 [](char c) { return c >= 'a' && c <= 'z' ? static_cast<char>(c - 32) : c; });
  return text;
}

std::optional<std::size_t> number_of(ByteView text) { return parse_number<std::size_t>(text); }

std::vector<ByteView> keys_of(const RedisWord& word, const std::vector<Bytes>& words) {
  std::vector<ByteView> keys;
  // Scripts without a key run on this node, and follow each other too.
  if (word.is_script) keys.push_back(first_key_word(word, words) > 0 ? ByteView(words[3]) : "");
  if (word.key_step == 0) return keys;
  for (std::size_t i = 1; i < words.size(); i += word.key_step) keys.emplace_back(words[i]);
  return keys;
}

std::size_t first_key_word(const RedisWord& word, const std::vector<Bytes>& words) {
  if (word.is_script) return words.size() > 3 && number_of(words[2]) > 0u ? 3 : 0;
  return word.key_step > 0 && words.size() > 1 ? 1 : 0;
}

bool has_set_option(const std::vector<Bytes>& words, std::string_view option) {
  return words.size() > 3 &&
         std::any_of(words.begin() + 3, words.end(), [option](const Bytes& one) {
           return one.size() == option.size() && capitals(one) == option;
         });
}

NotServed not_served(const std::string& name) {
  // Clients that try cluster mode first know these very words.
  if (name == "CLUSTER") return {"ERR This instance has cluster support disabled"};
  const auto found = refused_commands().find(name);
  if (found == refused_commands().end()) {
    return {"ERR unknown command '" + name.substr(0, 64) + "'"};
  }
  const Refused* refused = found->second;
  return {"NOTSUPPORTED " + name + ": " + std::string(refused->why), refused->writes != Writes::No,
          refused->writes == Writes::KeyFirst};
}

std::string_view unserved_name(const Bytes& typed) {
  const std::string name = capitals(typed.substr(0, 64));
  const auto found = refused_commands().find(name);
  return found == refused_commands().end() ? kUnknownCommand : found->first;
}

std::string wrong_arguments(const std::string& command) {
  return "ERR wrong number of arguments for '" + lower_case(command) + "' command";
}

std::string cross_slot_line(const std::string& what) {
  return "CROSSSLOT written=no: " + what +
         " takes one key here; keep what belongs together in a hash, or send commands one by one";
}

}  // namespace parley::api
