// The command line of the verbs under `keyspace`, and of `redis-compat`.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "tools/cli/line/command_line.h"

namespace CLI {
class App;
}

namespace parley::cli {

// The largest that nodes accept.
inline constexpr std::uint32_t kMaxReplicationFactor = 7;

struct TypedKeyspace {
  std::optional<std::string> factor, rule, read, write, ttl, feed, new_name, on_or_off;
};

void declare_keyspace_verbs(CLI::App& app, TypedKeyspace& typed, CommandLine& line);
bool changes_keyspaces(const std::string& verb);
// What is wrong with the options; nullopt: nothing.
std::optional<std::string> understand_keyspace(const TypedKeyspace& typed, CommandLine& line);

}  // namespace parley::cli
