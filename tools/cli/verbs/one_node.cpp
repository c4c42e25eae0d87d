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

client::ClientOptions client_options(const CommandLine& line, const client::ClusterStatus& status) {
  client::ClientOptions options = client_options(line);
  options.trusted_endpoints = line.endpoints;
  for (const client::StatusRow& row : status.nodes) options.members.push_back(row.node);
  return options;
}

Result<std::unique_ptr<client::Client>> client_of_one(const CommandLine& line,
                                                      const std::string& endpoint) {
  client::ClientOptions options = client_options(line);
  options.endpoints = {endpoint};
  options.timeout = std::min<Duration>(line.timeout, 1s);
  return client::Client::make(std::move(options));
}

// The node is asked for its id, which it can tell even while it does not serve.
Result<std::unique_ptr<client::Client>> client_of_member(const CommandLine& line,
                                                         const std::string& endpoint,
                                                         const std::string& node) {
  auto client = client_of_one(line, endpoint);
  const auto info = client ? (*client)->info() : client.error();
  if (!info) return info.error();
  if (info->node == node) return client;
  return Error{ErrorCode::Unreachable,
               "another node answers at " + endpoint +
                   ": run this where the members' own addresses can be reached"};
}

Result<std::unique_ptr<client::Client>> quick_client(const CommandLine& line) {
  client::ClientOptions options = client_options(line);
  options.timeout = std::min<Duration>(line.timeout, 1s);
  return client::Client::make(std::move(options));
}

}  // namespace parley::cli
