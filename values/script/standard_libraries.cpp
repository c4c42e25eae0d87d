// Lua's own libraries, without what reaches files, loads code, runs where instructions are not
// counted (coroutines, finalizers, error handlers), or has state outside the interpreter.
#include <algorithm>
#include <climits>
#include <cmath>

#include "values/script/libraries.h"
#include "values/script/replies.h"

namespace parley::values {
namespace {

constexpr std::size_t kCaughtErrorWork = 32_KiB;  // for unwinding

// Calls what is on the stack from `function` on, and leaves its results or its error there.
bool call_protected(lua_State* lua, int function) {
  const bool is_ok = lua_pcall(lua, lua_gettop(lua) - function, LUA_MULTRET, 0) == 0;
  Sandbox::of(lua).spend(is_ok ? 0 : kCaughtErrorWork);
  luaL_checkstack(lua, 3, "too many results");
  return is_ok;
}

int safe_pcall(lua_State* lua) {
  luaL_checkany(lua, 1);
  const bool is_ok = call_protected(lua, 1);
  // As in Redis, the error of redis.call is caught as a string.
  if (!is_ok && push_field(lua, "err", LUA_TSTRING)) lua_replace(lua, -2);
  lua_pushboolean(lua, is_ok ? 1 : 0);
  lua_insert(lua, 1);
  return lua_gettop(lua);
}

// The handler runs after unwinding. Without the debug library, no script can tell.
int safe_xpcall(lua_State* lua) {
  luaL_checkany(lua, 2);
  lua_settop(lua, 2);
  lua_insert(lua, 1);
  const bool is_ok = call_protected(lua, 2);
  if (!is_ok) {
    lua_pushvalue(lua, 1);
    lua_insert(lua, 2);
    call_protected(lua, 2);
    lua_settop(lua, 2);
  }
  lua_pushboolean(lua, is_ok ? 1 : 0);
  lua_replace(lua, 1);
  return lua_gettop(lua);
}

// Pays for so many steps, and goes on with the function of Lua that the caller has replaced.
int call_original(lua_State* lua, double steps) {
  const double work = std::clamp<double>(steps * kInstructionWork, 0, kMaxWork + 1);
  Sandbox::of(lua).spend(static_cast<std::size_t>(work));
  return lua_tocfunction(lua, lua_upvalueindex(1))(lua);
}

double table_length(lua_State* lua) {
  luaL_checktype(lua, 1, LUA_TTABLE);
  const std::size_t length = lua_objlen(lua, 1);  // of a table with holes it can be anything
  luaL_argcheck(lua, length < INT_MAX, 1, "table too long");
  return static_cast<double>(length);
}

double optional_index(lua_State* lua, int argument, double otherwise) {
  return lua_isnoneornil(lua, argument) ? otherwise : luaL_checkint(lua, argument);
}

int counted_unpack(lua_State* lua) {
  const double count = optional_index(lua, 3, table_length(lua)) - optional_index(lua, 2, 1);
  if (count >= LUAI_MAXCSTACK) raise_error(lua, "too many results to unpack");
  return call_original(lua, count);
}

int counted_insert(lua_State* lua) {
  const double length = table_length(lua);
  return call_original(lua, lua_gettop(lua) == 3 ? (length - luaL_checkint(lua, 2)) : 0);
}

int counted_remove(lua_State* lua) {
  const double length = table_length(lua);
  return call_original(lua, std::min(length, length - optional_index(lua, 2, length)));
}

int counted_concat(lua_State* lua) {
  return call_original(lua, optional_index(lua, 4, table_length(lua)) - optional_index(lua, 3, 1));
}

int counted_comparison(lua_State* lua) {
  Sandbox& sandbox = Sandbox::of(lua);
  sandbox.before_slow_step();
  sandbox.spend(2 * kInstructionWork + (lua_type(lua, 1) == LUA_TSTRING ? lua_objlen(lua, 1) : 0));
  if (lua_isnil(lua, lua_upvalueindex(1))) {
    lua_pushboolean(lua, lua_lessthan(lua, 1, 2));
    return 1;
  }
  lua_pushvalue(lua, lua_upvalueindex(1));
  lua_insert(lua, 1);
  lua_call(lua, 2, 1);
  return 1;
}

int counted_sort(lua_State* lua) {
  const double length = table_length(lua);
  lua_settop(lua, 2);
  if (!lua_isnil(lua, 2)) luaL_checktype(lua, 2, LUA_TFUNCTION);
  lua_pushcclosure(lua, counted_comparison, 1);
  return call_original(lua, length);
}

// For functions that go through their arguments byte by byte.
int counted_by_bytes(lua_State* lua) {
  double steps = 0;
  for (int i = lua_gettop(lua); i > 0; --i) {
    steps += lua_type(lua, i) == LUA_TSTRING ? static_cast<double>(lua_objlen(lua, i)) / 16 : 16;
  }
  return call_original(lua, steps);
}

int counted_rep(lua_State* lua) {
  const auto bytes = static_cast<double>(check_bytes(lua, 1).size());
  return call_original(lua, (bytes + 1) * luaL_checkint(lua, 2) / 16);
}

// Tables and functions get numbers, kept in the registry, in place of their addresses.
int tostring_without_address(lua_State* lua) {
  const bool has_address = lua_istable(lua, 1) || lua_isfunction(lua, 1);
  if (!has_address) return call_original(lua, 1);
  if (luaL_callmeta(lua, 1, "__tostring") != 0) return 1;
  lua_pushvalue(lua, 1);
  lua_rawget(lua, LUA_REGISTRYINDEX);
  if (!lua_isnil(lua, -1)) return 1;
  lua_pushboolean(lua, 1);
  const int number = luaL_ref(lua, LUA_REGISTRYINDEX);
  lua_pushfstring(lua, "%s: %d", luaL_typename(lua, 1), number);
  lua_pushvalue(lua, 1);
  lua_pushvalue(lua, -2);
  lua_rawset(lua, LUA_REGISTRYINDEX);
  return 1;
}

// The generator is lrand48, so that a seed gives the numbers that it gives in Redis.
int seeded_random(lua_State* lua) {
  std::uint64_t& seed = Sandbox::of(lua).state().seed;
  seed = (seed * 0x5DEECE66D + 0xB) & 0xFFFF'FFFF'FFFF;
  const double unit = static_cast<double>((seed >> 17) % INT32_MAX) / INT32_MAX;
  const int count = lua_gettop(lua);
  if (count > 2) raise_error(lua, "wrong number of arguments");
  if (count == 0) {
    lua_pushnumber(lua, unit);
    return 1;
  }
  const double low = count == 2 ? luaL_checkint(lua, 1) : 1, high = luaL_checkint(lua, count);
  luaL_argcheck(lua, low <= high, count, "interval is empty");
  lua_pushnumber(lua, std::floor(unit * (high - low + 1)) + low);
  return 1;
}

int set_random_seed(lua_State* lua) {
  Sandbox::of(lua).state().seed =
      static_cast<std::uint64_t>(luaL_checkinteger(lua, 1)) << 16 | 0x330E;
  return 0;
}

// Opens a library, and replaces functions of it. Each gets the original as its upvalue.
void open_library(lua_State* lua, lua_CFunction open, const char* name,
                  std::initializer_list<const char*> removed,
                  std::initializer_list<luaL_Reg> replaced) {
  lua_pushcfunction(lua, open);
  lua_call(lua, 0, 0);
  lua_getglobal(lua, name);
  for (const char* function : removed) {
    lua_pushnil(lua);
    lua_setfield(lua, -2, function);
  }
  for (const luaL_Reg& function : replaced) {
    lua_getfield(lua, -1, function.name);
    lua_pushcclosure(lua, function.func, 1);
    lua_setfield(lua, -2, function.name);
  }
  lua_pop(lua, 1);
}

}  // namespace

void open_standard_libraries(lua_State* lua) {
  open_library(lua, luaopen_base, "_G",
               {"collectgarbage", "coroutine", "dofile", "gcinfo", "getfenv", "load", "loadfile",
                "loadstring", "newproxy", "print", "setfenv"},
               {{"pcall", safe_pcall},
                {"xpcall", safe_xpcall},
                {"tostring", tostring_without_address},
                {"unpack", counted_unpack}});
  open_library(lua, luaopen_table, "table", {"foreach", "foreachi", "setn"},
               {{"concat", counted_concat},
                {"insert", counted_insert},
                {"remove", counted_remove},
                {"sort", counted_sort}});
  open_library(lua, luaopen_string, "string", {"dump", "find", "gfind", "gmatch", "gsub", "match"},
               {{"format", counted_by_bytes},
                {"lower", counted_by_bytes},
                {"rep", counted_rep},
                {"reverse", counted_by_bytes},
                {"upper", counted_by_bytes}});
  open_library(lua, luaopen_math, "math", {},
               {{"random", seeded_random}, {"randomseed", set_random_seed}});
}

}  // namespace parley::values
