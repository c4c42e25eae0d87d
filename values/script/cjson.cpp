// cjson.encode, cjson.decode and cjson.null, as Redis has them by default. The library lua-cjson
// keeps its buffers outside the interpreter and cannot be interrupted, so no budget would hold it.
#include <algorithm>
#include <charconv>
#include <cmath>
#include <cstdlib>

#include "values/script/libraries.h"

namespace parley::values {
namespace {

constexpr int kMaxJsonDepth = 1000;
constexpr std::size_t kJsonByteWork = 12, kJsonValueWork = 256;
constexpr ByteView kEscapedBytes = "\"\\/\b\f\n\r\t", kEscapeLetters = "\"\\/bfnrt";

class JsonEncoder {
 public:
  explicit JsonEncoder(lua_State* lua) : lua_(lua), sandbox_(Sandbox::of(lua)) {}

  const Bytes& text() const { return out_; }

  // Pops the value that it writes.
  void write_value(int depth) {
    sandbox_.spend(kJsonValueWork);
    switch (lua_type(lua_, -1)) {
      case LUA_TNIL:
      case LUA_TLIGHTUSERDATA: out_ += "null"; break;
      case LUA_TBOOLEAN: out_ += lua_toboolean(lua_, -1) != 0 ? "true" : "false"; break;
      case LUA_TNUMBER: out_ += scalar_text(); break;
      case LUA_TSTRING: write_string(scalar_text()); break;
      case LUA_TTABLE: write_table(depth + 1); break;
      default: refuse("type not supported");
    }
    lua_pop(lua_, 1);
  }

 private:
  [[noreturn]] void refuse(const char* why) {
    raise_error(lua_, Bytes("Cannot serialise ") + luaL_typename(lua_, -1) + ": " + why);
  }

  ByteView scalar_text() {
    if (lua_type(lua_, -1) == LUA_TNUMBER && !std::isfinite(lua_tonumber(lua_, -1))) {
      refuse("must not be NaN or Inf");
    }
    const ByteView text = to_bytes(lua_, -1);
    sandbox_.spend(text.size() * kJsonByteWork);
    return text;
  }

  void write_string(ByteView text) {
    out_ += '"';
    for (const char byte : text) {
      const bool is_control = static_cast<unsigned char>(byte) < ' ' || byte == '\x7f';
      if (!is_control && byte != '"' && byte != '\\' && byte != '/') {
        out_ += byte;
        continue;
      }
      sandbox_.spend(kInstructionWork);
      const std::size_t escape = kEscapedBytes.find(byte);
      out_ += escape == ByteView::npos ? "\\u00" + to_hex({&byte, 1})
                                       : Bytes{'\\', kEscapeLetters[escape]};
    }
    out_ += '"';
  }

  // 0 if the table is to be an object.
  int array_length() {
    double length = 0, count = 0, lowest = HUGE_VAL;
    for (lua_pushnil(lua_); lua_next(lua_, -2) != 0; ++count) {
      lua_pop(lua_, 1);
      const double index = lua_type(lua_, -1) == LUA_TNUMBER ? lua_tonumber(lua_, -1) : 0;
      if (index < 1 || index != std::floor(index)) {
        lua_pop(lua_, 1);
        return 0;
      }
      length = std::max(length, index);
      lowest = std::min(lowest, index);
      sandbox_.spend(kInstructionWork);
    }
    if (lowest >= 0x1p31) return 0;  // Such indexes, as times in milliseconds are, fit no array.
    if (length > 10 && length > 2 * count) refuse("excessively sparse array");
    return static_cast<int>(length);
  }

  void write_table(int depth) {
    if (depth > kMaxJsonDepth || lua_checkstack(lua_, 6) == 0) {
      raise_error(lua_, "Cannot serialise, excessive nesting (" + std::to_string(depth) + ")");
    }
    sandbox_.before_slow_step();
    const int length = array_length();
    if (length == 0) return write_object(depth);
    for (int i = 1; i <= length; ++i) {
      out_ += i == 1 ? '[' : ',';
      lua_rawgeti(lua_, -1, i);
      write_value(depth);
    }
    out_ += ']';
  }

  void write_object(int depth) {
    out_ += '{';
    for (lua_pushnil(lua_); lua_next(lua_, -2) != 0;) {
      if (out_.back() != '{') out_ += ',';
      lua_pushvalue(lua_, -2);  // a copy, since a number turns into a string
      if (lua_isstring(lua_, -1) == 0) refuse("table key must be a number or string");
      write_string(scalar_text());
      lua_pop(lua_, 1);
      out_ += ':';
      write_value(depth);
    }
    out_ += '}';
  }

  lua_State* lua_;
  Sandbox& sandbox_;
  Bytes out_;
};

void append_utf8(Bytes& out, unsigned code) {
  constexpr unsigned kLeadBits[] = {0, 0xc0, 0xe0, 0xf0};
  int following = code < 0x80 ? 0 : code < 0x800 ? 1 : code < 0x10000 ? 2 : 3;
  out += static_cast<char>(kLeadBits[following] | code >> (6 * following));
  while (following-- > 0) out += static_cast<char>(0x80 | (code >> (6 * following) & 0x3f));
}

class JsonDecoder {
 public:
  // A zero byte must follow the text, as it does with Lua's strings.
  JsonDecoder(lua_State* lua, ByteView text) : lua_(lua), size_(text.size()), rest_(text) {}

  void push_document() {
    Sandbox::of(lua_).spend(size_ * kJsonByteWork);
    push_value(0);
    skip_blanks();
    if (!rest_.empty()) refuse("the end");
  }

 private:
  [[noreturn]] void refuse(const char* expected) {
    raise_error(lua_, Bytes("Expected ") + expected + " but found " +
                          (rest_.empty() ? "T_END" : "invalid token") + " at character " +
                          std::to_string(size_ - rest_.size() + 1));
  }

  void skip_blanks() {
    rest_.remove_prefix(std::min(rest_.find_first_not_of(" \t\r\n"), rest_.size()));
  }

  bool take(ByteView word) {
    if (!rest_.starts_with(word)) return false;
    rest_.remove_prefix(word.size());
    return true;
  }

  bool take_token(ByteView token) {
    skip_blanks();
    return take(token);
  }

  void push_value(int depth) {
    Sandbox::of(lua_).spend(kJsonValueWork);
    skip_blanks();
    const bool descends = rest_.starts_with('[') || rest_.starts_with('{');
    if ((descends && depth >= kMaxJsonDepth) || lua_checkstack(lua_, 6) == 0) {
      raise_error(lua_, "Found too many nested data structures");
    }
    if (take("\"")) return push_string();
    if (take("{")) return push_object(depth + 1);
    if (take("[")) return push_array(depth + 1);
    if (take("true")) return lua_pushboolean(lua_, 1);
    if (take("false")) return lua_pushboolean(lua_, 0);
    if (take("null")) return lua_pushlightuserdata(lua_, nullptr);
    char* end = nullptr;
    const double number = std::strtod(rest_.data(), &end);
    if (end == rest_.data() || rest_[0] == '.') refuse("value");
    rest_.remove_prefix(static_cast<std::size_t>(end - rest_.data()));
    lua_pushnumber(lua_, number);
  }

  void push_array(int depth) {
    lua_newtable(lua_);
    if (take_token("]")) return;
    int index = 0;
    do {
      push_value(depth);
      lua_rawseti(lua_, -2, ++index);
    } while (take_token(","));
    if (!take_token("]")) refuse("comma or array end");
  }

  void push_object(int depth) {
    lua_newtable(lua_);
    if (take_token("}")) return;
    do {
      if (!take_token("\"")) refuse("object key string");
      push_string();
      if (!take_token(":")) refuse("colon");
      push_value(depth);
      lua_rawset(lua_, -3);
    } while (take_token(","));
    if (!take_token("}")) refuse("comma or object end");
  }

  unsigned take_code_unit() {
    unsigned unit = 0;
    const char* digits = rest_.data();
    if (rest_.size() < 4 || std::from_chars(digits, digits + 4, unit, 16).ptr != digits + 4) {
      refuse("four hexadecimal digits");
    }
    rest_.remove_prefix(4);
    return unit;
  }

  unsigned take_code_point() {
    const unsigned high = take_code_unit();
    if ((high & 0xf800) != 0xd800) return high;
    const unsigned low = high < 0xdc00 && take("\\u") ? take_code_unit() : 0;
    if ((low & 0xfc00) != 0xdc00) refuse("a surrogate pair");
    return 0x10000 + ((high & 0x3ff) << 10 | (low & 0x3ff));
  }

  void push_string() {
    Bytes text;
    while (!take("\"")) {
      const bool is_escaped = take("\\");
      if (rest_.empty() || rest_[0] == '\0') refuse("string end");
      if (is_escaped && take("u")) {
        append_utf8(text, take_code_point());
        continue;
      }
      const std::size_t escape = is_escaped ? kEscapeLetters.find(rest_[0]) : 0;
      if (escape == ByteView::npos) refuse("an escape code");
      text += is_escaped ? kEscapedBytes[escape] : rest_[0];
      rest_.remove_prefix(1);
    }
    push_bytes(lua_, text);
  }

  lua_State* lua_;
  std::size_t size_;
  ByteView rest_;
};

int cjson_encode(lua_State* lua) {
  luaL_argcheck(lua, lua_gettop(lua) == 1, 1, "expected 1 argument");
  JsonEncoder encoder(lua);
  encoder.write_value(0);
  push_bytes(lua, encoder.text());
  return 1;
}

int cjson_decode(lua_State* lua) {
  luaL_argcheck(lua, lua_gettop(lua) == 1, 1, "expected 1 argument");
  JsonDecoder(lua, check_bytes(lua, 1)).push_document();
  return 1;
}

}  // namespace

void open_cjson(lua_State* lua) {
  static constexpr luaL_Reg kFunctions[] = {{"encode", cjson_encode}, {"decode", cjson_decode}, {}};
  luaL_register(lua, "cjson", kFunctions);
  lua_pushlightuserdata(lua, nullptr);
  lua_setfield(lua, -2, "null");
  push_bytes(lua, "cjson");
  lua_setfield(lua, -2, "_NAME");
  push_bytes(lua, "2.1.0");
  lua_setfield(lua, -2, "_VERSION");
  lua_pop(lua, 1);
}

}  // namespace parley::values
