#include "tools/local/local_cluster.h"

#include <signal.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <filesystem>
#include <numeric>
#include <stdexcept>

namespace parley::local {
namespace {

std::size_t count_lines_with(const std::string& text, const std::string& word) {
  std::size_t count = 0;
  for (auto at = text.find(word); at != std::string::npos; at = text.find(word, at + 1)) ++count;
  return count;
}

std::vector<std::size_t> numbers_from(std::size_t first, std::size_t end) {
  std::vector<std::size_t> out(end - first);
  std::iota(out.begin(), out.end(), first);
  return out;
}

}  // namespace

LocalCluster::LocalCluster(LocalClusterOptions options) : options_(std::move(options)) {
  if (!options_.dcs.empty()) {
    options_.nodes = node_count(options_.dcs);
    options_.seeds = std::min(options_.seeds, options_.dcs.front().nodes);
    if (std::ranges::count(options_.flags, "--allow-faults") == 0)
      options_.flags.emplace_back("--allow-faults");
  }
  if (const Status added = launcher_.add_temporary(options_.nodes); !added)
    throw std::runtime_error(added.error().message);
  nodes_.resize(options_.nodes);
}

std::vector<std::string> LocalCluster::command_of(std::size_t i) const {
  const Node& node = nodes_[i];
  const std::string parleyd = node.parleyd.empty() ? program_folder() + "/parleyd" : node.parleyd;
  NodeCommand command{parleyd, address(i), data_dir(i), options_.name};
  if (options_.replace_data_dir) command.data_dir.clear();
  for (std::size_t seed = 0; seed < options_.seeds; ++seed) {
    command.seeds.push_back(address(seed));
  }
  command.flags = options_.flags;
  command.dc = dc_of(options_.dcs, i);
  command.wan = options_.wan;
  if (i < options_.node_flags.size()) {
    command.flags.insert(command.flags.end(), options_.node_flags[i].begin(),
                         options_.node_flags[i].end());
  }
  return words_of(command);
}

void LocalCluster::add_flags(std::size_t i, const std::vector<std::string>& flags) {
  options_.node_flags.resize(std::max(options_.node_flags.size(), i + 1));
  auto& own = options_.node_flags[i];
  own.insert(own.end(), flags.begin(), flags.end());
}

void LocalCluster::set_flags(std::size_t i, const std::vector<std::string>& flags) {
  if (i < options_.node_flags.size()) options_.node_flags[i].clear();
  add_flags(i, flags);
}

void LocalCluster::launch(std::size_t i) {
  nodes_[i].ready_lines_before = ready_lines(i);
  const auto environment = i < options_.node_environment.size() ? options_.node_environment[i]
                                                                : std::vector<std::string>{};
  (void)launcher_.start(i, command_of(i), environment);
}

bool LocalCluster::start(WallDuration limit) {
  if (!options_.dcs.empty()) return start_dcs(limit);
  return start_nodes(numbers_from(0, size()), limit);
}

bool LocalCluster::start_dcs(WallDuration limit) {
  const Dcs& dcs = options_.dcs;
  const auto take_step = [&](const auto& step, std::size_t node) {
    const Status done = step(*client({node}, 10s, false), dcs, limit, [] { return false; });
    if (!done) why_ = "the centres could not be set up: " + done.error().message;
    return done.ok();
  };
  bool is_up = start_nodes(nodes_in(dcs.front().name), limit) && take_step(add_dcs, 0) &&
               start_nodes(numbers_from(dcs.front().nodes, size()), limit);
  for (std::size_t i = 0; is_up && i < size(); ++i) is_up = take_step(spread_default_keyspace, i);
  return is_up;
}

bool LocalCluster::start_nodes(const std::vector<std::size_t>& nodes, WallDuration limit) {
  for (const std::size_t i : nodes) launch(i);
  for (const std::size_t i : nodes) {
    if (!wait_ready(i, limit)) {
      why_ = "node " + address(i) + " did not get ready: " + log(i);
      return false;
    }
  }
  if (wait_agreed(launcher_.started().size(), limit)) return true;
  why_ = "the nodes do not agree that all are up";
  return false;
}

std::size_t LocalCluster::ready_lines(std::size_t i) const {
  return count_lines_with(out(i), "parleyd ready");
}

bool LocalCluster::wait_ready(std::size_t i, WallDuration limit) {
  return launcher_.await({i}, limit, [&] { return ready_lines(i) > nodes_[i].ready_lines_before; });
}

std::size_t LocalCluster::index_of(const std::string& wanted) const {
  for (std::size_t i = 0; i < size(); ++i) {
    if (address(i) == wanted) return i;
  }
  return size();
}

std::vector<std::size_t> LocalCluster::nodes_in(std::string_view dc) const {
  return local::nodes_in(options_.dcs, dc);
}

void LocalCluster::kill9(std::size_t i) {
  process(i)->signal(SIGKILL);
  process(i)->wait(std::chrono::seconds(10));
}

std::optional<int> LocalCluster::terminate(std::size_t i, WallDuration limit) {
  process(i)->signal(SIGTERM);
  return process(i)->wait(limit);
}

void LocalCluster::stop(std::size_t i) { launcher_.signal(i, SIGSTOP); }
void LocalCluster::resume(std::size_t i) { launcher_.signal(i, SIGCONT); }

bool LocalCluster::wait_sees_up(std::size_t i, const std::vector<std::size_t>& up,
                                WallDuration limit) {
  return wait_sees(i, size(), up, limit);
}

bool LocalCluster::wait_sees(std::size_t i, std::size_t members, const std::vector<std::size_t>& up,
                             WallDuration limit) const {
  const auto asked = client({i}, std::chrono::seconds(1), false);
  return eventually(limit, [&] {
    const auto status = asked->status();
    if (!status.ok() || status->nodes.size() != members) return false;
    return std::all_of(status->nodes.begin(), status->nodes.end(), [&](const auto& row) {
      const bool wanted = std::find(up.begin(), up.end(), index_of(row.address)) != up.end();
      return row.status.starts_with('U') == wanted;
    });
  });
}

bool LocalCluster::wait_settled(WallDuration limit) { return wait_agreed(size(), limit); }

bool LocalCluster::wait_agreed(std::size_t members, WallDuration limit) {
  std::vector<std::size_t> up;
  for (std::size_t i = 0; i < size(); ++i) {
    if (running(i)) up.push_back(i);
  }
  return std::all_of(up.begin(), up.end(),
                     [&](std::size_t i) { return wait_sees(i, members, up, limit); });
}

RunResult LocalCluster::cli(std::size_t i, std::vector<std::string> arguments,
                            const std::string& input) {
  arguments.insert(arguments.begin(), program_folder() + "/parley");
  arguments.push_back("-e");
  arguments.push_back(client_endpoint(i));
  if (!secret_file_.empty()) arguments.insert(arguments.end(), {"--secret-file", secret_file_});
  return run(arguments, input);
}

std::unique_ptr<client::Client> LocalCluster::client(const std::vector<std::size_t>& nodes,
                                                     Duration timeout, bool learn_ring) const {
  return launcher_.client(
      nodes.empty() ? numbers_from(0, size()) : nodes,
      {.timeout = timeout, .learn_ring = learn_ring, .credentials = {.secret_file = secret_file_}});
}

std::vector<std::size_t> LocalCluster::owners(std::size_t i, const std::string& key) {
  std::vector<std::size_t> out;
  const auto replicas = client({i}, std::chrono::seconds(2), false)->endpoints(key);
  if (!replicas.ok()) return out;
  for (const auto& replica : *replicas) out.push_back(index_of(replica.address));
  return out;
}

}  // namespace parley::local
