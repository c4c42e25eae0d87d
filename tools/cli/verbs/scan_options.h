// The command lines of `parley scan`, `count`, `export`, `import` and `batch`.
#pragma once

#include <optional>
#include <string>

#include "tools/cli/line/command_line.h"

namespace CLI {
class App;
}

namespace parley::cli {

// As typed, before any of it is understood.
struct TypedScan {
  std::string from, columns, separator, quoting, form;
  std::optional<long long> limit;
};

// `level`: where -c goes.
void declare_batch(CLI::App& app, std::string& level, CommandLine& line);
void declare_scan_verbs(CLI::App& app, TypedScan& typed, std::string& level, CommandLine& line);
bool is_scan_verb(const std::string& verb);
// What is wrong with the options; nullopt: nothing.
std::optional<std::string> understand_scan(const TypedScan& typed, CommandLine& line);

}  // namespace parley::cli
