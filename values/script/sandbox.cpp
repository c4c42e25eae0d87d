#include "values/script/sandbox.h"

#include <algorithm>
#include <cstdlib>

#include "values/script/script.h"

namespace parley::values {
namespace {

constexpr std::size_t kAllocationWork = 128, kSourceByteWork = 64;
constexpr std::size_t kWorkBetweenTimeChecks = 128_KiB;
// An instruction may take as long as a pass over the largest string or table. So the larger that
// is, the fewer instructions run between two checks.
constexpr int kMaxHookInterval = 500;
constexpr std::size_t kBytesBetweenHooks = 8_MiB;
// Some sources take quadratic time to compile, so the budgets are checked in between.
constexpr std::size_t kSourcePieceBytes = 256;

Error too_much_memory() {
  return {ErrorCode::TooLarge, "the script exceeded its budget of " +
                                   std::to_string(kMaxScriptMemory / 1_MiB) +
                                   " MiB of memory; let it do less at once"};
}

}  // namespace

Sandbox::Sandbox(KeyState& state)
    : state_(state),
      started_(state.cpu_time()),
      next_time_check_(state.work + kWorkBetweenTimeChecks) {}

Sandbox& Sandbox::of(lua_State* lua) {
  void* self = nullptr;
  lua_getallocf(lua, &self);
  return *static_cast<Sandbox*>(self);
}

Reply Sandbox::run(const std::function<CommandReply(lua_State*)>& body) {
  struct Call {
    const std::function<CommandReply(lua_State*)>& body;
    CommandReply reply;
  } call{body, {}};
  const auto enter = [](lua_State* lua) {
    Call& entered = *static_cast<Call*>(lua_touserdata(lua, 1));
    entered.reply = entered.body(lua);
    return 0;
  };
  lua_ = lua_newstate(allocate, this);
  if (lua_ == nullptr) return too_much_memory();
  lua_sethook(lua_, count_instructions, LUA_MASKCOUNT, kMaxHookInterval);
  const bool has_failed = lua_cpcall(lua_, enter, &call) != 0;
  lua_close(std::exchange(lua_, nullptr));
  state_.script_time += state_.cpu_time() - started_;
  if (state_.script_time > kMaxScriptTime) state_.work = std::max(state_.work, kMaxWork + 1);
  if (stopped_) return *stopped_;
  if (has_failed) return too_much_memory();  // the script's own errors are caught further in
  return std::move(call.reply);
}

bool Sandbox::compile(ByteView source) {
  if (source.starts_with(LUA_SIGNATURE[0])) {
    lua_pushliteral(lua_, "user_script:1: bytecode is not allowed");
    return false;
  }
  const auto read = [](lua_State* lua, void* data, std::size_t* size) -> const char* {
    ByteView& rest = *static_cast<ByteView*>(data);
    const ByteView piece = rest.substr(0, kSourcePieceBytes);
    rest.remove_prefix(piece.size());
    *size = piece.size();
    return of(lua).afford(piece.size() * kSourceByteWork) ? piece.data() : nullptr;
  };
  // The parser of Lua 5.1 does not protect the name from the collector, so the stack does.
  lua_pushliteral(lua_, "@user_script");
  const bool is_valid = lua_load(lua_, read, &source, lua_tostring(lua_, -1)) == 0;
  lua_remove(lua_, -2);
  spend(0);
  return is_valid;
}

void Sandbox::before_slow_step() {
  if (++slow_steps_ % lua_gethookcount(lua_) == 0) check_time();
  spend(kInstructionWork);
}

void Sandbox::stop(Reply why) {
  if (!stopped_) stopped_ = std::move(why);
  raise();
}

void Sandbox::raise() {
  lua_pushnil(lua_);
  lua_error(lua_);
  std::abort();
}

void* Sandbox::allocate(void* self, void* block, std::size_t old_size, std::size_t size) {
  Sandbox& sandbox = *static_cast<Sandbox*>(self);
  if (size > old_size && !sandbox.may_grow(old_size, size)) return nullptr;
  sandbox.memory_ += size - old_size;
  if (size > 0) return std::realloc(block, size);
  std::free(block);
  return nullptr;
}

bool Sandbox::may_grow(std::size_t old_size, std::size_t size) {
  if (lua_ == nullptr) return true;  // it is being created
  if (stopped_) return false;
  if (size - old_size > kMaxScriptMemory - memory_) {
    stopped_ = too_much_memory();
    return false;
  }
  const auto interval = static_cast<int>(std::max<std::size_t>(kBytesBetweenHooks / size, 1));
  if (interval < lua_gethookcount(lua_))
    lua_sethook(lua_, count_instructions, LUA_MASKCOUNT, interval);
  return afford(kAllocationWork + size);
}

void Sandbox::count_instructions(lua_State* lua, lua_Debug*) {
  Sandbox& sandbox = of(lua);
  sandbox.check_time();
  sandbox.spend(static_cast<std::size_t>(lua_gethookcount(lua)) * kInstructionWork);
}

bool Sandbox::afford(std::size_t work) {
  if (stopped_) return false;
  state_.work += std::min(work, kMaxWork + 1);
  if (state_.work > kMaxWork) stopped_ = too_much_work();
  if (state_.work >= next_time_check_) check_time();
  return !stopped_;
}

void Sandbox::check_time() {
  next_time_check_ = state_.work + kWorkBetweenTimeChecks;
  if (stopped_ || state_.script_time + (state_.cpu_time() - started_) <= kMaxScriptTime) return;
  stopped_ = Error{ErrorCode::TooLarge, "the script exceeded its budget of " +
                                            std::to_string(to_millis(kMaxScriptTime)) +
                                            " ms of processor time; let it do less at once"};
}

void raise_error(lua_State* lua, const std::string& message) {
  luaL_error(lua, "%s", message.c_str());
  std::abort();
}

ByteView check_bytes(lua_State* lua, int index) {
  std::size_t size = 0;
  const char* data = luaL_checklstring(lua, index, &size);
  return {data, size};
}

ByteView to_bytes(lua_State* lua, int index) {
  return lua_isstring(lua, index) != 0 ? check_bytes(lua, index) : "";
}

void push_bytes(lua_State* lua, ByteView bytes) {
  Sandbox::of(lua).spend(kInstructionWork + bytes.size());
  lua_pushlstring(lua, bytes.empty() ? "" : bytes.data(), bytes.size());
}

}  // namespace parley::values
