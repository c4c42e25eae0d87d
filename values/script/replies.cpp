#include "values/script/replies.h"

#include <algorithm>
#include <array>
#include <cmath>
#include <cstdio>

namespace parley::values {
namespace {

// Redis takes some strings for those of C.
ByteView before_zero(ByteView text) { return text.substr(0, text.find('\0')); }

Bytes without_breaks(ByteView text) {
  Bytes line(text);
  std::ranges::replace(line, '\r', ' ');
  std::ranges::replace(line, '\n', ' ');
  return line;
}

class ReplyBuilder {
 public:
  explicit ReplyBuilder(lua_State* lua) : lua_(lua), sandbox_(Sandbox::of(lua)) {}

  CommandReply pop(int depth) {
    if (depth >= CommandReply::kMaxDepth) {
      sandbox_.stop(
          Error{ErrorCode::TooLarge, "the tables in the script's reply are nested too deeply"});
    }
    luaL_checkstack(lua_, 6, "reply");
    const int below = lua_gettop(lua_) - 1;
    CommandReply reply = convert(depth);
    lua_settop(lua_, below);
    sandbox_.spend(kItemWork + reply.text.size());
    bytes_ += kItemBytes + reply.text.size();
    if (bytes_ > kMaxReplyBytes) sandbox_.stop(reply_too_large());
    return reply;
  }

 private:
  CommandReply convert(int depth) {
    switch (lua_type(lua_, -1)) {
      case LUA_TSTRING: return string_reply(to_bytes(lua_, -1));
      case LUA_TBOOLEAN: return lua_toboolean(lua_, -1) != 0 ? integer_reply(1) : nil_reply();
      case LUA_TNUMBER: {
        const double number = lua_tonumber(lua_, -1);
        return integer_reply(std::fabs(number) < 0x1p63 ? static_cast<std::int64_t>(number)
                                                        : std::numeric_limits<std::int64_t>::min());
      }
      case LUA_TTABLE: return convert_table(depth);
      default: return nil_reply();
    }
  }

  CommandReply convert_table(int depth) {
    if (push_field(lua_, "err", LUA_TSTRING)) return error_reply(one_line(to_bytes(lua_, -1)));
    if (push_field(lua_, "ok", LUA_TSTRING)) {
      return {.kind = Kind::Status, .text = without_breaks(before_zero(to_bytes(lua_, -1)))};
    }
    if (push_field(lua_, "double", LUA_TNUMBER))
      return {
          .kind = Kind::String, .text = exact_text(lua_tonumber(lua_, -1)), .resp3_type = {','}};
    if (push_field(lua_, "big_number", LUA_TSTRING))
      return {
          .kind = Kind::String, .text = without_breaks(to_bytes(lua_, -1)), .resp3_type = {'('}};
    if (auto verbatim = convert_verbatim()) return std::move(*verbatim);
    if (push_field(lua_, "map", LUA_TTABLE)) return convert_pairs(Kind::Map, depth);
    if (push_field(lua_, "set", LUA_TTABLE)) return convert_pairs(Kind::Set, depth);
    CommandReply array{.kind = Kind::Array};
    for (int i = 1;; ++i) {
      lua_rawgeti(lua_, -1, i);
      if (lua_isnil(lua_, -1)) return array;
      array.items.push_back(pop(depth + 1));
    }
  }

  std::optional<CommandReply> convert_verbatim() {
    const int top = lua_gettop(lua_);
    if (push_field(lua_, "verbatim_string", LUA_TTABLE) &&
        push_field(lua_, "format", LUA_TSTRING)) {
      const Bytes format = Bytes(before_zero(to_bytes(lua_, -1).substr(0, 3))) + "   ";
      lua_pop(lua_, 1);
      if (push_field(lua_, "string", LUA_TSTRING)) {
        return CommandReply{.kind = Kind::String,
                            .text = Bytes(to_bytes(lua_, -1)),
                            .resp3_type = {'=', format[0], format[1], format[2]}};
      }
    }
    lua_settop(lua_, top);
    return std::nullopt;
  }

  CommandReply convert_pairs(Kind kind, int depth) {
    sandbox_.before_slow_step();
    CommandReply reply{.kind = kind};
    for (lua_pushnil(lua_); lua_next(lua_, -2) != 0;) {
      lua_pushvalue(lua_, -2);
      reply.items.push_back(pop(depth + 1));
      if (kind == Kind::Map) {
        reply.items.push_back(pop(depth + 1));
      } else {
        lua_pop(lua_, 1);
      }
    }
    return reply;
  }

  lua_State* lua_;
  Sandbox& sandbox_;
  std::size_t bytes_ = 0;
};

}  // namespace

void push_reply(lua_State* lua, const CommandReply& reply) {
  switch (reply.kind) {
    case Kind::Nil: return lua_pushboolean(lua, 0);
    case Kind::Integer: return lua_pushnumber(lua, static_cast<double>(reply.integer));
    case Kind::String: return push_bytes(lua, reply.text);
    case Kind::Status:
    case Kind::Error:
      lua_createtable(lua, 0, 1);
      push_bytes(lua, reply.text);
      return lua_setfield(lua, -2, reply.kind == Kind::Error ? "err" : "ok");
    case Kind::Array:
    case Kind::Map:
    case Kind::Set: break;
  }
  lua_createtable(lua, static_cast<int>(reply.items.size()), 0);
  int index = 0;
  for (const CommandReply& item : reply.items) {
    push_reply(lua, item);
    lua_rawseti(lua, -2, ++index);
  }
}

CommandReply pop_reply(lua_State* lua) { return ReplyBuilder(lua).pop(0); }

bool push_field(lua_State* lua, const char* name, int type) {
  if (!lua_istable(lua, -1)) return false;
  lua_pushstring(lua, name);
  lua_rawget(lua, -2);
  if (lua_type(lua, -1) == type) return true;
  lua_pop(lua, 1);
  return false;
}

Bytes exact_text(double number) {
  std::array<char, 32> text{};
  std::snprintf(text.data(), text.size(), "%.17g", number);
  return text.data();
}

}  // namespace parley::values
