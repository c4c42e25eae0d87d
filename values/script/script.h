// Scripts in Lua 5.1, as Redis runs them. Each run has an interpreter of its own, and budgets of
// work and memory. A script on a key is the row EVAL or EVAL_RO of values/table.h. Pure.
#pragma once

#include <cstdint>
#include <span>
#include <string>

#include "base/command.h"
#include "base/result.h"
#include "base/units.h"

namespace parley::values {

inline constexpr std::size_t kMaxScriptBytes = 64_KiB, kMaxScriptMemory = 16_MiB;
inline constexpr Duration kMaxScriptTime = 100ms;  // of the processor, for all scripts of a list

// The name of a script for EVALSHA: its SHA-1 in lower-case hexadecimal.
std::string script_sha1(ByteView source);

// Compiles a script without running it. An error's message is a whole line for a Redis client:
// "ERR Error compiling script ...".
Status check_script(ByteView source);

// Runs a script with empty KEYS. Whatever goes wrong is a reply of the kind Error.
CommandReply run_script_without_key(ByteView source, std::span<const Bytes> arguments, WallTime now,
                                    std::uint64_t seed);

}  // namespace parley::values
