#include "tools/cli/verbs/one_node.h"

#include <algorithm>

namespace parley::cli {

client::ClientOptions client_options(const CommandLine& line) {
  return {.endpoints = line.endpoints,
          .timeout = line.timeout,
          .learn_ring = false,
          .credentials = line.credentials,
          .dc = line.dc};
}

Result<std::unique_ptr<client::Client>> client_of_one(const CommandLine& line,
                                                      const std::string& endpoint) {
  client::ClientOptions options = client_options(line);
  options.endpoints = {endpoint};
  options.timeout = std::min<Duration>(line.timeout, 1s);
  return client::Client::make(std::move(options));
}

Result<std::unique_ptr<client::Client>> quick_client(const CommandLine& line) {
  client::ClientOptions options = client_options(line);
  options.timeout = std::min<Duration>(line.timeout, 1s);
  return client::Client::make(std::move(options));
}

}  // namespace parley::cli
