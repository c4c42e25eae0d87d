// How an expiry is typed: --ttl and --expires-at, and the TTL of `parley expire`.
#pragma once

#include <optional>
#include <string>

#include "tools/cli/line/command_line.h"

namespace CLI {
class App;
}

namespace parley::cli {

struct TypedExpiry {
  std::optional<std::string> ttl, time;
};

// For the verbs that take one, which `app` has already.
void declare_expiry(CLI::App& app, TypedExpiry& typed);
// What is wrong with it, if anything.
std::optional<std::string> understand_expiry(const TypedExpiry& typed, CommandLine& line);

}  // namespace parley::cli
