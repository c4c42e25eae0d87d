// How conditions are typed, and the verbs incr, id, apply, lock, counter and crdt-set.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "tools/cli/line/command_line.h"
#include "tools/cli/line/typed_words.h"

namespace CLI {
class App;
}

namespace parley::cli {

struct TypedSerial {
  std::optional<std::string> if_version, fence, op_id, by, lease;
  std::vector<std::string> commands, members;
};

// Each of them is short for `apply` with one command.
bool is_crdt_verb(const std::string& verb);

// `app` has batch already, and the verbs that take a KEY.
void declare_serial(CLI::App& app, TypedSerial& typed, CommandLine& line);
// What is wrong, if anything. It comes after the other options of the verb are understood.
std::optional<std::string> understand_serial(const TypedSerial& typed, const TypedWords& words,
                                             CommandLine& line);

}  // namespace parley::cli
