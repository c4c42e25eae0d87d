#include "tools/local/launcher.h"

#include <signal.h>

#include <algorithm>
#include <utility>

#include "tools/local/cluster_directory.h"
#include "tools/local/node_command.h"

namespace parley::local {

Status Launcher::add_temporary(std::size_t count) {
  const auto prefix = fresh_prefix(count);
  if (!prefix) return prefix.error();
  scratch_ = std::make_unique<ScratchDirectory>();
  for (std::size_t number = 1; number <= count; ++number) {
    const std::string path = scratch_->path() + "/node" + std::to_string(number);
    nodes_.push_back({*prefix + std::to_string(number), path, path + ".out", path + ".log"});
  }
  return Done{};
}

void Launcher::add_detached(const ClusterDirectory& directory) {
  working_directory_ = directory.path();
  for (std::size_t i = 0; i < directory.plan().nodes; ++i) {
    Node node{directory.plan().address(i), directory.data_dir(i), directory.out_file(i),
              directory.log_file(i), directory.pid_file(i)};
    node.detached = DetachedProcess::find(node.pid_file, {"--data-dir", node.data_dir});
    nodes_.push_back(std::move(node));
  }
}

Launcher::Nodes Launcher::started() const {
  Nodes out;
  for (std::size_t i = 0; i < size(); ++i) {
    if (nodes_[i].temporary || nodes_[i].detached) out.push_back(i);
  }
  return out;
}

pid_t Launcher::pid(std::size_t i) const {
  const Node& node = nodes_[i];
  if (node.temporary) return node.temporary->exit_code() ? 0 : node.temporary->pid();
  return node.detached && !node.detached->wait_ended(0ms) ? node.detached->pid() : 0;
}

Status Launcher::start(std::size_t i, const std::vector<std::string>& command,
                       const std::vector<std::string>& environment) {
  Node& node = nodes_[i];
  if (node.pid_file.empty()) {
    discard(i);
    node.temporary = std::make_unique<Process>(command, node.out_file, node.log_file, environment);
    return Done{};
  }
  auto process = DetachedProcess::start(
      {command, node.out_file, node.log_file, environment, working_directory_}, node.pid_file);
  if (!process) return process.error();
  node.detached = std::move(*process);
  return Done{};
}

bool Launcher::await(const Nodes& nodes, WallDuration limit,
                     const std::function<bool()>& is_done) const {
  const auto all_live = [&] {
    return std::ranges::all_of(nodes, [this](std::size_t i) { return is_alive(i); });
  };
  return eventually(limit, [&] { return !all_live() || is_done(); }) && all_live();
}

void Launcher::signal(std::size_t i, int number) const {
  const pid_t parent = pid(i);
  if (parent == 0) return;
  const auto children = DetachedProcess::below(parent);
  const Node& node = nodes_[i];
  if (node.temporary) node.temporary->signal(number);
  if (node.detached) node.detached->signal(number);
  for (const DetachedProcess& child : children) child.signal(number);
  if (number != SIGKILL) return;
  // The next start needs their ports and locks.
  for (const DetachedProcess& child : children) child.wait_ended(10s);
}

std::unique_ptr<client::Client> Launcher::client(const Nodes& nodes,
                                                 client::ClientOptions options) const {
  options.endpoints.clear();
  for (const std::size_t i : nodes)
    options.endpoints.push_back(client_endpoint_of(nodes_[i].address));
  return std::move(*client::Client::make(std::move(options)));
}

}  // namespace parley::local
