// Which nodes a line asks, and how it logs in.
#pragma once

#include <string>

#include "tools/cli/line/command_line.h"

namespace parley::cli {

enum class LoginUse : std::uint8_t {
  Requests,
  Roots,   // only the root certificates are wanted, so there need be no password
  Saving,  // the password is to be saved: none is taken from an earlier login, nor is the secret
};

// Fills in `line.endpoints`.
UsageError read_endpoints(CommandLine& line);
// Then this fills in `line.credentials`. The login is the first of these: the flags, what `line`
// has already, the variables, and what `parley login` has saved for one of the endpoints.
UsageError read_login(CommandLine& line, LoginUse use = LoginUse::Requests);

// "-" is standard input.
Result<std::string> read_password_file(const std::string& path);
// To be called before a secret or a password is printed.
void protect_new_output();

}  // namespace parley::cli
