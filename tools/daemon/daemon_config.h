// parleyd's command line, environment and configuration file, turned into a NodeConfig.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/log.h"
#include "node/node_config.h"
#include "tools/daemon/settings.h"

namespace parley::daemon {

struct DaemonConfig {
  node::NodeConfig node;
  LogLevel log_level = LogLevel::Info;
  bool check_only = false;
  std::set<std::string> typed_options;  // the tuning options that were set
  std::vector<std::string> upgrade_without;
  // As they were said; in `node` the start settles both.
  std::optional<Endpoint> advertise;
  std::string console_token;
  // node.console_token is this process's own, and lies in the data directory.
  bool console_token_made = false;
  // Nobody has named node.secret_file: it lies in the data directory, and is made if it is missing.
  bool has_own_secret = false;
  std::optional<std::uint32_t> nodes = 1;  // --nodes; nullopt: auto
};

// Exit code to end with now (0 after --help or --version, 2 after a bad option, its one line
// already printed), or -1: go on with `config`. Flags win over the environment (`variables`, each
// "NAME=value"), which wins over the file.
int read_command_line(int argc, char** argv, const std::vector<std::string>& variables,
                      DaemonConfig& config);

// InvalidArgument, with who said it, for the first thing that cannot be meant.
Status apply(const Told& told, DaemonConfig& config);

}  // namespace parley::daemon
