// The table `redis` of scripts.
#include "values/script/libraries.h"
#include "values/script/replies.h"
#include "values/script/script.h"

namespace parley::values {
namespace {

constexpr std::size_t kSha1ByteWork = 8, kSha1CallWork = 4096;

CommandReply wrong_argument_count() {
  return error_reply("ERR Wrong number of args calling Redis command from script");
}

void demand_own_key(Sandbox& sandbox, ByteView key) {
  if (!key.empty() && key == sandbox.state().key) return;
  sandbox.stop(error_reply(
      "CROSSSLOT written=no: a script may use only one key, which it must be given as KEYS[1]"));
}

std::optional<CommandReply> call_without_key(KeyState& state, const Command& words) {
  if (is_word(words[0], "TIME")) {
    if (words.size() != 1) return wrong_argument_count();
    const std::int64_t now = read_clock(state);
    return CommandReply{.kind = Kind::Array,
                        .items = {string_reply(std::to_string(now / 1000)),
                                  string_reply(std::to_string(now % 1000 * 1000))}};
  }
  const bool is_ping = is_word(words[0], "PING");
  if (is_ping && words.size() == 1) return CommandReply{.kind = Kind::Status, .text = "PONG"};
  if (!is_ping && !is_word(words[0], "ECHO")) return std::nullopt;
  return words.size() == 2 ? string_reply(words[1]) : wrong_argument_count();
}

// `words` are the key and the arguments.
CommandReply call_row(Sandbox& sandbox, const Row& row, Arguments words, bool may_write) {
  if (words.size() <= row.min_arguments || words.size() - 1 > row.max_arguments) {
    return wrong_argument_count();
  }
  if (!may_write && row.effect != Effect::Reads) {
    return error_reply("ERR Write commands are not allowed from read-only scripts.");
  }
  demand_own_key(sandbox, words[0]);
  Reply reply = run_row(row, sandbox.state(), words.subspan(1));
  if (!reply) sandbox.stop(reply.error());
  return std::move(*reply);
}

// For the commands that take several keys in Redis. Here these must all be the script's key.
CommandReply call_for_each_key(Sandbox& sandbox, const Row& row, Arguments words, bool may_write) {
  const std::size_t step = row.min_arguments + 1;
  if (words.empty() || words.size() % step != 0) return wrong_argument_count();
  for (std::size_t i = 0; i < words.size(); i += step) demand_own_key(sandbox, words[i]);
  CommandReply values{.kind = Kind::Array};
  std::int64_t count = 0;
  for (std::size_t i = 0; i < words.size(); i += step) {
    CommandReply reply = call_row(sandbox, row, words.subspan(i, step), may_write);
    if (reply.kind == Kind::Error && reply.text.starts_with("WRONGTYPE")) reply = nil_reply();
    if (reply.kind == Kind::Error) return reply;
    sandbox.spend(reply.text.size() * (kMaxWork / kMaxReplyBytes));
    count += reply.integer;
    values.items.push_back(std::move(reply));
  }
  if (row.name == "GET") return values;
  return row.name == "SET" ? ok_reply() : integer_reply(count);
}

CommandReply call_command(Sandbox& sandbox, const Command& words, bool may_write) {
  if (auto reply = call_without_key(sandbox.state(), words)) return std::move(*reply);
  const ByteView name = words[0];
  const bool is_plural = is_word(name, "MGET") || is_word(name, "MSET");
  const Row* row = find_row(is_plural ? name.substr(1) : name);
  const std::string_view group = row == nullptr ? "" : row->group;
  if (group == "scripting") return error_reply("ERR This Redis command is not allowed from script");
  if (group != "string" && group != "generic" && group != "hash" && group != "set") {
    return error_reply("ERR Unknown Redis command called from script");
  }
  const Arguments rest = Arguments(words).subspan(1);
  if (is_plural || row->name == "DEL" || row->name == "UNLINK" || row->name == "EXISTS") {
    return call_for_each_key(sandbox, *row, rest, may_write);
  }
  return call_row(sandbox, *row, rest, may_write);
}

// The upvalue of the running function tells whether the script may write.
CommandReply call_from_stack(lua_State* lua) {
  Sandbox& sandbox = Sandbox::of(lua);
  const int count = lua_gettop(lua);
  if (count == 0)
    return error_reply("ERR Please specify at least one argument for this redis lib call");
  Command words;
  words.reserve(static_cast<std::size_t>(count));
  std::size_t bytes = 0;
  for (int i = 1; i <= count; ++i) {
    if (lua_isstring(lua, i) == 0) {
      return error_reply("ERR Lua redis lib command arguments must be strings or integers");
    }
    const bool is_number = lua_type(lua, i) == LUA_TNUMBER;
    words.push_back(is_number ? exact_text(lua_tonumber(lua, i)) : Bytes(to_bytes(lua, i)));
    sandbox.spend(kItemWork + words.back().size());
    bytes += words.back().size();
    if (bytes > kMaxCommandBytes) sandbox.stop(too_much_work());
  }
  return call_command(sandbox, words, lua_toboolean(lua, lua_upvalueindex(1)) != 0);
}

int return_reply(lua_State* lua, const CommandReply& reply) {
  push_reply(lua, reply);
  return 1;
}

int raise_reply(lua_State* lua, const CommandReply& reply) {
  push_reply(lua, reply);
  return lua_error(lua);
}

int redis_pcall(lua_State* lua) { return return_reply(lua, call_from_stack(lua)); }

int redis_call(lua_State* lua) {
  const CommandReply reply = call_from_stack(lua);
  return reply.kind == Kind::Error ? raise_reply(lua, reply) : return_reply(lua, reply);
}

int return_line(lua_State* lua, Kind kind) {
  if (lua_gettop(lua) != 1 || lua_type(lua, 1) != LUA_TSTRING) {
    return return_reply(lua, error_reply("ERR wrong number or type of arguments"));
  }
  Bytes text(to_bytes(lua, 1));
  if (kind == Kind::Error && text.starts_with('-')) text.erase(0, 1);
  if (kind == Kind::Error && text.find(' ') == Bytes::npos) text.insert(0, "ERR ");
  return return_reply(lua, {.kind = kind, .text = std::move(text)});
}

int redis_error_reply(lua_State* lua) { return return_line(lua, Kind::Error); }
int redis_status_reply(lua_State* lua) { return return_line(lua, Kind::Status); }

int redis_sha1hex(lua_State* lua) {
  if (lua_gettop(lua) != 1) return raise_reply(lua, error_reply("ERR wrong number of arguments"));
  const ByteView text = to_bytes(lua, 1);
  Sandbox::of(lua).spend(kSha1CallWork + text.size() * kSha1ByteWork);
  return return_reply(lua, string_reply(script_sha1(text)));
}

// The message is dropped: clients do not write into a node's log.
int redis_log(lua_State* lua) {
  if (lua_gettop(lua) >= 2) return 0;
  return raise_reply(lua, error_reply("ERR redis.log() requires two arguments or more."));
}

int redis_setresp(lua_State* lua) {
  if (lua_tonumber(lua, 1) == 2) return 0;
  return raise_reply(lua, error_reply("ERR scripts get the replies of commands only as RESP2"));
}

// Older scripts ask for their effects to be replicated, which is always so.
int redis_replicate_commands(lua_State* lua) {
  lua_pushboolean(lua, 1);
  return 1;
}

}  // namespace

void open_redis(lua_State* lua, bool may_write) {
  static constexpr luaL_Reg kFunctions[] = {{"call", redis_call},
                                            {"pcall", redis_pcall},
                                            {"error_reply", redis_error_reply},
                                            {"status_reply", redis_status_reply},
                                            {"sha1hex", redis_sha1hex},
                                            {"log", redis_log},
                                            {"setresp", redis_setresp},
                                            {"replicate_commands", redis_replicate_commands}};
  lua_createtable(lua, 0, 32);
  for (const luaL_Reg& function : kFunctions) {
    lua_pushboolean(lua, may_write ? 1 : 0);
    lua_pushcclosure(lua, function.func, 1);
    lua_setfield(lua, -2, function.name);
  }
  static constexpr std::pair<const char*, int> kConstants[] = {
      {"LOG_DEBUG", 0},  {"LOG_VERBOSE", 1},
      {"LOG_NOTICE", 2}, {"LOG_WARNING", 3},
      {"REPL_NONE", 0},  {"REPL_AOF", 1},
      {"REPL_SLAVE", 2}, {"REPL_REPLICA", 2},
      {"REPL_ALL", 3},   {"REDIS_VERSION_NUM", 0x070000}};
  for (const auto& [name, number] : kConstants) {
    lua_pushinteger(lua, number);
    lua_setfield(lua, -2, name);
  }
  push_bytes(lua, "7.0.0");  // as INFO says
  lua_setfield(lua, -2, "REDIS_VERSION");
  lua_setglobal(lua, "redis");
}

}  // namespace parley::values
