// How conditions are typed, and the verbs incr, id, apply and lock.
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
  std::vector<std::string> commands;
};

// `app` has put, del, incr and apply already, each with its KEY.
void declare_serial(CLI::App& app, TypedSerial& typed, CommandLine& line);
// What is wrong, if anything. It comes after the other options of the verb are understood.
std::optional<std::string> understand_serial(const TypedSerial& typed, const TypedWords& words,
                                             CommandLine& line);

}  // namespace parley::cli
