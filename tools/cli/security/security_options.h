// How logins, secrets and users are typed.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "tools/cli/line/command_line.h"

namespace CLI {
class App;
}

namespace parley::cli {

struct TypedSecurity {
  std::optional<std::string> secret_file, password_file, ca_file;
  std::vector<std::string> read, write;
};

void declare_security(CLI::App& app, TypedSecurity& typed, CommandLine& line);
// After the endpoints. The login is the first of these: the flags, what `line` has already, the
// variables, and what `parley login` has saved for one of the endpoints.
Status understand_security(const TypedSecurity& typed, CommandLine& line);

}  // namespace parley::cli
