// The functions of Lua's string library that take patterns.
#include <algorithm>
#include <cstring>

#include "values/script/libraries.h"
#include "values/script/matcher.h"

namespace parley::values {
namespace {

// The output of gsub lies outside the interpreter's memory, so the budget of work has to bound it.
constexpr std::size_t kOutputByteWork = 8;

void push_offset(lua_State* lua, std::size_t offset) {
  lua_pushnumber(lua, static_cast<double>(offset));
}

int push_nil(lua_State* lua) {
  lua_pushnil(lua);
  return 1;
}

bool take_anchor(ByteView& pattern) {
  const bool is_anchored = pattern.starts_with('^');
  if (is_anchored) pattern.remove_prefix(1);
  return is_anchored;
}

std::size_t start_of_search(lua_State* lua, ByteView text) {
  const lua_Integer index = luaL_optinteger(lua, 3, 1), size = std::ssize(text);
  return static_cast<std::size_t>(
      std::clamp<lua_Integer>(index < 0 ? size + index : index - 1, 0, size));
}

int search_pattern(lua_State* lua, bool tells_place) {
  const ByteView text = check_bytes(lua, 1);
  ByteView pattern = check_bytes(lua, 2);
  const std::size_t first = start_of_search(lua, text);
  const std::size_t last = take_anchor(pattern) ? first : text.size();
  Matcher matcher(lua, text, pattern);
  for (std::size_t start = first; start <= last; ++start) {
    const std::size_t end = matcher.match_at(start);
    if (end == Matcher::kNoMatch) continue;
    if (!tells_place) return matcher.push_captures();
    push_offset(lua, start + 1);
    push_offset(lua, end);
    return 2 + (matcher.has_captures() ? matcher.push_captures() : 0);
  }
  return push_nil(lua);
}

int string_find(lua_State* lua) {
  const ByteView text = check_bytes(lua, 1), wanted = check_bytes(lua, 2);
  // Lua's strings end with a zero byte.
  if (lua_toboolean(lua, 4) == 0 && std::strpbrk(wanted.data(), "^$*+?.([%-") != nullptr) {
    return search_pattern(lua, true);
  }
  const std::size_t first = start_of_search(lua, text);
  const auto* found = static_cast<const char*>(  // in linear time, unlike ByteView::find
      memmem(text.data() + first, text.size() - first, wanted.data(), wanted.size()));
  const auto start = found == nullptr ? text.size() : static_cast<std::size_t>(found - text.data());
  Sandbox::of(lua).spend(4 * (start - first + wanted.size()));
  if (found == nullptr) return push_nil(lua);
  push_offset(lua, start + 1);
  push_offset(lua, start + wanted.size());
  return 2;
}

int string_match(lua_State* lua) { return search_pattern(lua, false); }

// Its upvalues are the text, the pattern, and where to go on.
int next_match(lua_State* lua) {
  const ByteView text = to_bytes(lua, lua_upvalueindex(1));
  Matcher matcher(lua, text, to_bytes(lua, lua_upvalueindex(2)));
  auto start = static_cast<std::size_t>(lua_tointeger(lua, lua_upvalueindex(3)));
  for (; start <= text.size(); ++start) {
    const std::size_t end = matcher.match_at(start);
    if (end == Matcher::kNoMatch) continue;
    push_offset(lua, std::max(end, start + 1));
    lua_replace(lua, lua_upvalueindex(3));
    return matcher.push_captures();
  }
  return 0;
}

int string_gmatch(lua_State* lua) {
  check_bytes(lua, 1);
  check_bytes(lua, 2);
  lua_settop(lua, 2);
  push_offset(lua, 0);
  lua_pushcclosure(lua, next_match, 3);
  return 1;
}

void append_output(lua_State* lua, Bytes& out, ByteView part) {
  Sandbox::of(lua).spend((part.size() + 1) * kOutputByteWork);
  out += part;
}

void append_template(lua_State* lua, Bytes& out, Matcher& matcher, ByteView whole) {
  const ByteView text = to_bytes(lua, 3);
  for (std::size_t i = 0; i < text.size(); ++i) {
    const bool is_escaped = text[i] == '%';
    if (is_escaped) ++i;
    const char byte = i < text.size() ? text[i] : '\0';
    if (!is_escaped || byte < '0' || byte > '9') {
      append_output(lua, out, {&byte, 1});
    } else if (byte == '0') {
      append_output(lua, out, whole);
    } else {
      matcher.push_capture(static_cast<std::size_t>(byte - '1'));
      append_output(lua, out, to_bytes(lua, -1));
      lua_pop(lua, 1);
    }
  }
}

void append_replacement(lua_State* lua, Bytes& out, Matcher& matcher, ByteView whole) {
  if (lua_isstring(lua, 3) != 0) return append_template(lua, out, matcher, whole);
  Sandbox::of(lua).before_slow_step();
  if (lua_istable(lua, 3)) {
    matcher.push_capture(0);
    lua_gettable(lua, 3);
  } else {
    lua_pushvalue(lua, 3);
    lua_call(lua, matcher.push_captures(), 1);
  }
  const bool replaces = lua_toboolean(lua, -1) != 0;
  if (replaces && lua_isstring(lua, -1) == 0) {
    raise_error(lua, Bytes("invalid replacement value (a ") + luaL_typename(lua, -1) + ")");
  }
  append_output(lua, out, replaces ? to_bytes(lua, -1) : whole);
  lua_pop(lua, 1);
}

int string_gsub(lua_State* lua) {
  const ByteView text = check_bytes(lua, 1);
  ByteView pattern = check_bytes(lua, 2);
  const lua_Integer max = luaL_optinteger(lua, 4, std::ssize(text) + 1);
  luaL_argcheck(lua, lua_isstring(lua, 3) || lua_istable(lua, 3) || lua_isfunction(lua, 3), 3,
                "string/function/table expected");
  const std::size_t last = take_anchor(pattern) ? 0 : text.size();
  Matcher matcher(lua, text, pattern);
  Bytes out;
  lua_Integer count = 0;
  std::size_t copied = 0;
  for (std::size_t start = 0; start <= last && count < max; start = std::max(copied, start + 1)) {
    const std::size_t end = matcher.match_at(start);
    if (end == Matcher::kNoMatch) continue;
    append_output(lua, out, text.substr(copied, start - copied));
    append_replacement(lua, out, matcher, text.substr(start, end - start));
    copied = end;
    ++count;
  }
  append_output(lua, out, text.substr(copied));
  push_bytes(lua, out);
  lua_pushinteger(lua, count);
  return 2;
}

}  // namespace

void open_patterns(lua_State* lua) {
  static constexpr luaL_Reg kFunctions[] = {{"find", string_find},
                                            {"gmatch", string_gmatch},
                                            {"gsub", string_gsub},
                                            {"match", string_match},
                                            {}};
  luaL_register(lua, "string", kFunctions);
  lua_pop(lua, 1);
}

}  // namespace parley::values
