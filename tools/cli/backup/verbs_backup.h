// `parley backup`, `backup verify` and `restore` (docs/operate/backup.md).
#pragma once

#include <optional>
#include <string>

#include "api/client.h"
#include "tools/cli/line/command_line.h"
#include "tools/cli/print/exit_code.h"

namespace CLI {
class App;
}

namespace parley::cli {

void declare_backup_verbs(CLI::App& app, CommandLine& line);
bool is_backup_verb(const std::string& verb);
// What is wrong with the options; nullopt: nothing.
std::optional<std::string> understand_backup(const CommandLine& line);

ExitCode make_backup(client::Client& client, const CommandLine& line);
ExitCode verify_backup(const CommandLine& line);
ExitCode restore_backup(client::Client& client, const CommandLine& line);

}  // namespace parley::cli
