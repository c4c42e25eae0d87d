// Matcher: Lua 5.1's patterns. Lua's own matcher cannot be interrupted, although it may backtrack
// for years, and nothing limits its recursion. This one pays the sandbox for each step.
#pragma once

#include <array>

#include "values/script/sandbox.h"

namespace parley::values {

class Matcher {
 public:
  static constexpr std::size_t kNoMatch = ByteView::npos;

  // A leading ^ is for the caller to take off. A malformed pattern raises an error when it is met.
  Matcher(lua_State* lua, ByteView text, ByteView pattern);

  // The end of a match that begins exactly here, or kNoMatch.
  std::size_t match_at(std::size_t start);

  // Of the last match. If the pattern has no captures, the whole match counts as the first.
  bool has_captures() const { return count_ > 0; }
  void push_capture(std::size_t index);
  int push_captures();

 private:
  struct Capture {
    enum class State : std::uint8_t { Open, Closed, Position } state;
    std::size_t start, end;
  };

  // `at` is an offset in the text, and `item` and `end` are offsets in the pattern.
  std::size_t match(std::size_t at, std::size_t item);
  std::size_t match_items(std::size_t at, std::size_t item);
  std::size_t match_repeated(std::size_t at, std::size_t item, std::size_t end);
  std::size_t open_capture(std::size_t at, std::size_t item);
  std::size_t close_capture(std::size_t at, std::size_t item);
  // These match one item, and move `item` past it.
  std::size_t match_balanced(std::size_t at, std::size_t& item);
  std::size_t match_frontier(std::size_t at, std::size_t& item);
  std::size_t match_backreference(std::size_t at, std::size_t& item);

  std::size_t end_of_class(std::size_t item);
  bool class_has(std::size_t item, std::size_t end, unsigned char byte);
  bool takes(std::size_t at, std::size_t item, std::size_t end);
  unsigned char pattern_at(std::size_t offset) const;  // 0 past the end
  unsigned char text_at(std::size_t offset) const;     // the same

  lua_State* lua_;
  Sandbox& sandbox_;
  ByteView text_, pattern_, whole_;
  std::array<Capture, LUA_MAXCAPTURES> captures_{};
  std::size_t count_ = 0;
  int depth_ = 0;
};

}  // namespace parley::values
