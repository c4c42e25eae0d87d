// What an order of the browser's console must bring: new at each start, readable by whoever may
// read the data directory.
#pragma once

#include <string>

#include "base/result.h"
#include "node/node_config.h"

namespace parley::daemon {

// Into the file `console-token` there, mode 0600. Its text; Internal when it cannot be written.
Result<std::string> make_console_token(const std::string& data_dir);

// What an earlier start left there opens nothing any more. Error Internal when it stays.
Status drop_console_token(const std::string& data_dir);

// Orders of the console need --allow-faults and a token; without one it takes none.
inline bool needs_console_token(const node::NodeConfig& node) {
  return node.allow_faults && node.console_token.empty();
}
// The first makes one and logs where it is. Both return an empty text if they fail.
std::string issue_console_token(const std::string& data_dir, const Logger& log);
std::string read_console_token(const std::string& data_dir);

}  // namespace parley::daemon
