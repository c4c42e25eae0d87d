#include "tools/cli/backup/majority_node.h"

#include <algorithm>
#include <future>
#include <map>

#include "base/address.h"
#include "tools/cli/verbs/machine_counts.h"
#include "tools/cli/verbs/one_node.h"
#include "tools/cli/verbs/own_dc.h"

namespace parley::cli::backup {
namespace {

// Nodes are asked together, so that those which this machine cannot reach cost one timeout.
constexpr std::size_t kMaxAskedAtOnce = 16;

// As in a vote on the layout, most of a machine's nodes have to answer.
bool reaches(const client::ClusterStatus& status, const client::MachineRow& machine) {
  int lead = 0;
  for (const client::StatusRow* node : machine.nodes) {
    if (node->tokens > 0 || machine.total.tokens == 0) lead += has_answered(status, *node) ? 1 : -1;
  }
  return lead > 0;
}

Result<client::ClusterStatus> status_at(const CommandLine& line, const std::string& endpoint) {
  const auto one = client_of_one(line, endpoint);
  return one ? (*one)->status() : one.error();
}

}  // namespace

bool reaches_majority(const client::ClusterStatus& status) {
  int lead = 0;
  for (const client::MachineRow& machine : machines_of(status)) {
    if (machine.total.tokens > 0) lead += reaches(status, machine) ? 1 : -1;
  }
  return lead > 0;
}

std::string better_endpoint(const client::ClusterStatus& status, const CommandLine& line,
                            const Patience& patience, const std::string& dc) {
  const bool is_cut_off = !reaches_majority(status);
  std::vector<std::string> endpoints;
  const auto machines = machines_of(status);
  std::size_t asked = 0;
  for (const client::MachineRow& machine : machines) {
    if (!dc.empty() && machine.total.dc != dc) continue;
    if (!is_cut_off && (!reaches(status, machine) || 2 * asked > machines.size())) continue;
    ++asked;
    if (machine.nodes.size() > 1) endpoints.push_back(machine_endpoint(machine));
    for (const client::StatusRow* node : machine.nodes) {
      if (is_cut_off || has_answered(status, *node))
        endpoints.push_back(to_text(Endpoint{node->address, node->client_port}));
    }
  }
  std::uint64_t min_layout = is_cut_off ? 0 : status.layout + 1;
  std::string best;
  while (!endpoints.empty() && !patience.is_over()) {
    std::map<std::string, std::future<Result<client::ClusterStatus>>> answers;
    for (; !endpoints.empty() && answers.size() < kMaxAskedAtOnce; endpoints.pop_back())
      answers[endpoints.back()] =
          std::async(std::launch::async, status_at, std::cref(line), endpoints.back());
    for (auto& [endpoint, answer] : answers) {
      const auto seen = answer.get();
      if (!seen || seen->cluster_id != status.cluster_id) continue;
      if (!reaches_majority(*seen) || seen->layout < min_layout) continue;
      min_layout = seen->layout + 1;
      best = endpoint;
    }
  }
  return best;
}

Result<std::unique_ptr<client::Client>> client_of_dc(const client::ClusterStatus& status,
                                                     const CommandLine& line,
                                                     const std::string& dc) {
  client::ClientOptions options = client_options(line, status);
  options.endpoints = endpoints_in_dc(status, dc);
  options.dc = dc;
  options.learn_ring = true;
  // A given endpoint may be the only way to a node, as a forwarded port is.
  CommandLine anywhere = line;
  anywhere.dc.clear();
  for (const std::string& endpoint : line.endpoints) {
    const auto one = client_of_one(anywhere, endpoint);
    const auto its_dc = one ? own_dc(**one, anywhere, status) : one.error();
    if (!its_dc || *its_dc != dc) continue;
    std::erase(options.endpoints, endpoint);
    options.endpoints.insert(options.endpoints.begin(), endpoint);
    break;
  }
  if (options.endpoints.empty()) return invalid("the data centre " + dc + " has no nodes");
  return client::Client::make(std::move(options));
}

Result<std::unique_ptr<client::Client>> client_of_any(client::Client& client,
                                                      const CommandLine& line) {
  const auto status = client.status();
  client::ClientOptions options = status ? client_options(line, *status) : client_options(line);
  options.timeout = std::min<Duration>(line.timeout, 10s);
  if (status) {
    for (const client::MachineRow& machine : machines_of(*status))
      options.endpoints.push_back(machine_endpoint(machine));
  }
  return client::Client::make(std::move(options));
}

}  // namespace parley::cli::backup
