// The table of commands on one key. Each is one row, and every protocol reaches it through run().
// Pure. docs/use/commands.md describes them for users.
#pragma once

#include <span>
#include <string_view>
#include <vector>

#include "base/command.h"
#include "base/result.h"
#include "values/key_state.h"

namespace parley::values {

inline constexpr std::size_t kMaxCommands = 1024, kMaxCommandBytes = 5_MiB;  // of one list
inline constexpr std::size_t kMaxReplyBytes = 8_MiB;                         // the same
inline constexpr std::size_t kMaxWork = 64_MiB;  // the same, as KeyState::work counts it

// The most that a command may do. One that only removes may use the reserve of a full disk.
// One that merges updates a CRDT, which needs no leader.
enum class Effect : std::uint8_t { Reads, Removes, Writes, Merges };

struct Row {
  std::string_view name;  // in upper case
  std::size_t min_arguments, max_arguments;
  Effect effect;
  std::string_view group, usage, help;  // "hash", "FIELD [FIELD ...]", and a sentence
  // An Error ends the whole list. A reply of the kind Error changes nothing, and the list goes on.
  // Only a script that raises an error keeps what it wrote before, as in Redis.
  Result<CommandReply> (*run)(KeyState& state, std::span<const Bytes> arguments);
};

std::span<const Row> rows();
const Row* find_row(std::string_view name);  // in any case; null if there is none

// The greatest effect among them. InvalidArgument: an empty list, an unknown name, or a wrong
// number of arguments. TooLarge: past a limit above.
Result<Effect> check(std::span<const Command> commands);
bool has_script(std::span<const Command> commands);
// The memory that they take.
std::size_t memory_of(const std::vector<CommandReply>& replies);
// As it counts against kMaxCommandBytes.
std::size_t size_of(std::span<const Command> commands);

// Runs checked commands in order, and gives one reply for each. After an error, such as
// ConditionFailed or TooLarge, the caller discards the state, so nothing is written.
Result<std::vector<CommandReply>> run(std::span<const Command> commands, KeyState& state);

}  // namespace parley::values
