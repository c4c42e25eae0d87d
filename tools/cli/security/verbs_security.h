// The verbs about secrets, logins and users.
#pragma once

#include "tools/cli/print/output.h"

namespace parley::cli {

ExitCode secret_new(const CommandLine& line);
ExitCode password_new(const CommandLine& line);
ExitCode print_ca(const CommandLine& line);
ExitCode log_in(const CommandLine& line);
ExitCode log_out(const CommandLine& line);

ExitCode user_add(client::Client& client, const CommandLine& line);
ExitCode user_list(client::Client& client, const CommandLine& line);
ExitCode user_remove(client::Client& client, const CommandLine& line);

// For `parley status`.
Json security_json(const std::vector<client::NodeSecurity>& nodes);
void name_secrets(const std::vector<client::NodeSecurity>& nodes);

}  // namespace parley::cli
