#include "values/script/script.h"

#include <algorithm>

#include "base/hash.h"
#include "base/text.h"
#include "values/script/libraries.h"
#include "values/script/replies.h"

namespace parley::values {
namespace {

constexpr std::size_t kInterpreterWork = 128_KiB;  // beyond its allocations
constexpr std::size_t kMaxScriptErrorBytes = 4_KiB;

// Reads a first line such as "#!lua flags=no-writes". Gives an error reply if it is not valid.
std::optional<CommandReply> read_shebang(ByteView line, bool& may_write) {
  const std::vector<std::string> words = split_list(line);
  if (words[0] != "#!lua")
    return error_reply("ERR Unexpected engine in script shebang: " + one_line(words[0]));
  if (words.size() > 1 && !words[1].starts_with("flags=")) {
    return error_reply("ERR Unknown lua shebang option: " + one_line(words[1]));
  }
  for (ByteView flag : std::span(words).subspan(1)) {
    if (flag.starts_with("flags=")) flag.remove_prefix(flag.find('=') + 1);
    if (flag == "no-writes") {
      may_write = false;
    } else if (!flag.empty() && flag != "allow-oom" && flag != "allow-stale" &&
               flag != "no-cluster" && flag != "allow-cross-slot-keys") {
      return error_reply("ERR Unexpected flag in script shebang: " + one_line(flag));
    }
  }
  return std::nullopt;
}

// Pushes the script as a function, or gives an error reply.
std::optional<CommandReply> push_script(lua_State* lua, ByteView source, bool& may_write) {
  const auto not_compiled = [](ByteView why) {
    return error_reply("ERR Error compiling script (new function): " + one_line(why));
  };
  if (source.size() > kMaxScriptBytes) {
    return not_compiled("a script has at most " + std::to_string(kMaxScriptBytes) + " bytes");
  }
  if (source.starts_with("#!")) {
    const std::size_t end = source.find('\n');
    if (end == ByteView::npos) return error_reply("ERR Invalid script shebang");
    if (auto wrong = read_shebang(source.substr(0, end), may_write)) return wrong;
    source.remove_prefix(end);
  }
  if (Sandbox::of(lua).compile(source)) return std::nullopt;
  return not_compiled(to_bytes(lua, -1));
}

void set_global_array(lua_State* lua, const char* name, Arguments strings) {
  lua_createtable(lua, static_cast<int>(strings.size()), 0);
  int index = 0;
  for (const Bytes& text : strings) {
    push_bytes(lua, text);
    lua_rawseti(lua, -2, ++index);
  }
  lua_setglobal(lua, name);
}

int refuse_unknown_global(lua_State* lua) {
  raise_error(lua, "Script attempted to access nonexistent global variable '" +
                       Bytes(to_bytes(lua, 2)) + "'");
}

int refuse_new_global(lua_State* lua) { raise_error(lua, "Attempt to modify a readonly table"); }

// This finds mistakes as Redis does. Safety does not depend on it, since globals end with the run.
void seal_globals(lua_State* lua) {
  lua_createtable(lua, 0, 2);
  lua_pushcfunction(lua, refuse_unknown_global);
  lua_setfield(lua, -2, "__index");
  lua_pushcfunction(lua, refuse_new_global);
  lua_setfield(lua, -2, "__newindex");
  lua_setmetatable(lua, LUA_GLOBALSINDEX);
}

// An error handler, which writes the script's line to where its upvalue points.
int note_error_line(lua_State* lua) {
  int& line = *static_cast<int*>(lua_touserdata(lua, lua_upvalueindex(1)));
  lua_Debug frame{};
  for (int level = 1; level < 8 && lua_getstack(lua, level, &frame) != 0; ++level) {
    lua_getinfo(lua, "l", &frame);
    if (frame.currentline <= 0) continue;
    line = frame.currentline;
    break;
  }
  return 1;
}

CommandReply call_script(lua_State* lua, ByteView source) {
  int line = 1;
  lua_pushlightuserdata(lua, &line);
  lua_pushcclosure(lua, note_error_line, 1);
  lua_insert(lua, -2);
  const bool is_ok = lua_pcall(lua, 0, 1, -2) == 0;
  Sandbox::of(lua).spend(0);
  if (is_ok) return pop_reply(lua);
  const bool has_class = push_field(lua, "err", LUA_TSTRING);
  const ByteView message = lua_isstring(lua, -1) != 0 ? to_bytes(lua, -1) : "unknown error";
  return error_reply((has_class ? "" : "ERR ") + one_line(message.substr(0, kMaxScriptErrorBytes)) +
                     " script: " + script_sha1(source) +
                     ", on @user_script:" + std::to_string(line) + ".");
}

// An empty key stands for none.
Reply run_script(KeyState& state, ByteView source, Arguments arguments, bool may_write) {
  random_below(state, 1);  // so that the next script draws other numbers
  KeyState changed = state;
  changed.seed = hash64("a script's own numbers", state.seed);
  changed.work += kInterpreterWork + (state.value ? state.value->size() : 0);
  Sandbox sandbox(changed);
  Reply reply = sandbox.run([&](lua_State* lua) {
    if (auto wrong = push_script(lua, source, may_write)) return *wrong;
    open_standard_libraries(lua);
    open_patterns(lua);
    open_cjson(lua);
    open_redis(lua, may_write);
    const Bytes key(state.key);
    set_global_array(lua, "KEYS", Arguments(&key, key.empty() ? 0 : 1));
    set_global_array(lua, "ARGV", arguments);
    seal_globals(lua);
    return call_script(lua, source);
  });
  if (sandbox.is_stopped()) {
    state.work = changed.work;
    state.script_time = changed.script_time;
  } else {
    changed.seed = state.seed;
    state = std::move(changed);
  }
  return reply;
}

template <bool may_write>
Reply run_eval(KeyState& state, Arguments arguments) {
  return run_script(state, arguments[0], arguments.subspan(1), may_write);
}

}  // namespace

std::string script_sha1(ByteView source) { return to_hex(sha1(source)); }

Status check_script(ByteView source) {
  KeyState state;
  const Reply reply = Sandbox(state).run([source](lua_State* lua) {
    bool may_write = true;
    return push_script(lua, source, may_write).value_or(ok_reply());
  });
  if (!reply) return Error{reply.error().code, "ERR " + reply.error().message};
  if (reply->kind == Kind::Error) return invalid(reply->text);
  return Done{};
}

CommandReply run_script_without_key(ByteView source, std::span<const Bytes> arguments, WallTime now,
                                    std::uint64_t seed) {
  KeyState state{.key = "", .now = now, .seed = seed};
  Reply reply = run_script(state, source, arguments, true);
  return reply ? std::move(*reply) : error_reply("ERR " + reply.error().message);
}

std::vector<Row> script_rows() {
  return {
      {"EVAL", 1, kMany, Effect::Writes, "scripting", "SCRIPT [ARGUMENT ...]",
       "Runs a Lua script, with the key as KEYS[1].", run_eval<true>},
      {"EVAL_RO", 1, kMany, Effect::Reads, "scripting", "SCRIPT [ARGUMENT ...]",
       "Runs a Lua script that only reads.", run_eval<false>},
  };
}

}  // namespace parley::values
