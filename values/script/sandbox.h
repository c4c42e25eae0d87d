// Sandbox: a Lua interpreter for one run of one script, and its budgets.
//
// Instructions, allocations and the steps of library functions count as work, which is the same on
// every run. But the cost of some instructions cannot be seen from outside the interpreter, such as
// comparing long strings or looking through colliding hashes. A limit of processor time ends those.
//
// Lua is linked as C++, so its errors are exceptions and run the destructors of our frames.
#pragma once

#include <functional>
#include <lua.hpp>
#include <optional>

#include "values/rows.h"

namespace parley::values {

inline constexpr std::size_t kInstructionWork = 64;

class Sandbox {
 public:
  explicit Sandbox(KeyState& state);
  Sandbox(const Sandbox&) = delete;
  Sandbox& operator=(const Sandbox&) = delete;

  static Sandbox& of(lua_State* lua);

  // Gives what `body` returns, or why the script was stopped. Lua may be used only inside it.
  Reply run(const std::function<CommandReply(lua_State*)>& body);
  // Pushes the compiled source. False: it has pushed a message instead.
  bool compile(ByteView source);

  // Counts work, and raises an error if the script is stopped or a budget is spent.
  void spend(std::size_t work) {
    if (!afford(work)) raise();
  }
  // Before a step that may take as long as an instruction at its worst, but is none: walking a
  // table, whose empty slots cannot be counted, or calling a function that may be written in C.
  void before_slow_step();
  // Raises an error that the script cannot catch.
  [[noreturn]] void stop(Reply why);
  bool is_stopped() const { return stopped_.has_value(); }

  KeyState& state() { return state_; }

 private:
  static void* allocate(void* self, void* block, std::size_t old_size, std::size_t size);
  static void count_instructions(lua_State* lua, lua_Debug* where);
  bool may_grow(std::size_t old_size, std::size_t size);
  bool afford(std::size_t work);
  void check_time();
  [[noreturn]] void raise();

  KeyState& state_;
  const Duration started_;
  std::size_t next_time_check_;  // in work
  std::size_t memory_ = 0;
  int slow_steps_ = 0;
  std::optional<Reply> stopped_;
  lua_State* lua_ = nullptr;  // only while run() runs
};

// Raises an ordinary error, with the place in the script before the message.
[[noreturn]] void raise_error(lua_State* lua, const std::string& message);
// The string or number at this index. The first raises an error for other types.
ByteView check_bytes(lua_State* lua, int index);
ByteView to_bytes(lua_State* lua, int index);
void push_bytes(lua_State* lua, ByteView bytes);

}  // namespace parley::values
