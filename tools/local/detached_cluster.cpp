#include "tools/local/detached_cluster.h"

#include <signal.h>

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <filesystem>
#include <fstream>
#include <sstream>
#include <utility>

#include "base/print_stderr.h"
#include "tools/local/node_command.h"

namespace parley::local {
namespace {

using Clock = std::chrono::steady_clock;

constexpr std::size_t kSeedsMost = 3;
constexpr Duration kAnswerPatience = 1s, kQuietWait = 3s, kEditTimeout = 10s;
constexpr std::uintmax_t kLastWordsBytes = 256 * 1024;
constexpr const char* kNeedsSecret =
    "it needs a login: give its secret as a flag, as in `parley cluster up -- --secret-file FILE`";

std::string secret_file_of(const ClusterPlan& plan) {
  constexpr std::string_view kJoined = "--secret-file=";
  std::string file;
  for (std::size_t i = 0; i < plan.flags.size(); ++i) {
    if (plan.flags[i].starts_with(kJoined)) file = plan.flags[i].substr(kJoined.size());
    if (i > 0 && plan.flags[i - 1] == "--secret-file") file = plan.flags[i];
  }
  return file;
}

// Each centre has seeds, or a first node that has lost its data and its centre would found a
// cluster.
bool is_seed(const ClusterPlan& plan, std::size_t i) {
  if (plan.is_adding_dcs && plan.dc(i) != plan.dc(0)) return false;
  return i < kSeedsMost || plan.dc(i) != plan.dc(i - kSeedsMost);
}

NodeCommand command_of(const std::string& parleyd, const ClusterPlan& plan, std::size_t i) {
  NodeCommand command{parleyd, plan.address(i), "", "local"};
  for (std::size_t seed = 0; seed < plan.nodes; ++seed) {
    if (is_seed(plan, seed)) command.seeds.push_back(plan.address(seed));
  }
  command.dc = plan.dc(i);
  command.wan = plan.wan;
  command.nodes = plan.nodes_per_machine;
  command.flags = {"--rack", plan.rack(i)};
  if (plan.has_machines()) command.flags.push_back("--name=" + plan.name(i));
  if (plan.allow_faults) command.flags.push_back("--allow-faults");
  const auto lacks = [&plan](const char* flag) {
    return std::ranges::none_of(plan.flags,
                                [flag](const auto& one) { return one.starts_with(flag); });
  };
  if (plan.redis_compat && lacks("--redis-compat")) command.flags.emplace_back("--redis-compat");
  if (plan.redis_compat && lacks("--redis-port")) command.flags.emplace_back("--redis-port=7403");
  command.flags.insert(command.flags.end(), plan.flags.begin(), plan.flags.end());
  return command;
}

// What parleyd says to people stands on lines of its own among its log.
std::string last_line_of_parleyd(const std::string& text) {
  static const std::string kSays = "parleyd: ";
  std::string found;
  std::istringstream lines(text);
  for (std::string line; std::getline(lines, line);) {
    if (line.starts_with(kSays)) found = line.substr(kSays.size());
  }
  return found;
}

bool sees_up(client::Client& client, const std::set<std::string>& addresses) {
  const auto status = client.status();
  if (!status.ok()) return false;
  std::set<std::string> up;
  for (const auto& node : status->nodes) {
    if (node.status.starts_with('U'))
      up.insert(node.address);
    else if (node.machine != 0 && addresses.contains(node.address))
      return false;
  }
  return std::includes(up.begin(), up.end(), addresses.begin(), addresses.end());
}

std::string why_machine_not_ready(client::Client& client, const std::string& address,
                                  std::size_t min_nodes) {
  const auto status = client.status();
  if (!status) return status.error().message;
  std::size_t ready = 0;
  for (const auto& node : status->nodes) {
    if (node.address != address) continue;
    if (!node.has_clock) return node.name + " does not answer";
    if (!node.not_ready.empty()) return node.name + ": " + node.not_ready;
    if (node.status == "UJ") return node.name + " is joining";
    ++ready;
  }
  if (ready >= min_nodes) return "";
  return std::to_string(ready) + " of its " + std::to_string(min_nodes) + " nodes have joined";
}

}  // namespace

Status check_flags(const std::string& parleyd, const ClusterPlan& plan) {
  const auto ours = flag_that_is_ours(plan.flags);
  if (ours == "--nodes")
    return invalid("--nodes is given by parley cluster itself: use --nodes-per-machine");
  if (ours) return Error{ErrorCode::InvalidArgument, *ours + " is given by parley cluster itself"};
  NodeCommand command = command_of(parleyd, plan, 0);
  // In front: a last flag that lacks its value would take this for it.
  command.flags.insert(command.flags.begin(), "--check-config");
  const RunResult said = run(words_of(command));
  if (said.exit_code == 0) return Done{};
  const std::string why = last_line_of_parleyd(said.err);
  return Error{ErrorCode::InvalidArgument,
               "parleyd does not take these flags: " + (why.empty() ? said.err : why)};
}

DetachedCluster::DetachedCluster(ClusterDirectory directory)
    : directory_(std::move(directory)), log_before_(plan().nodes) {
  launcher_.add_detached(directory_);
}

DetachedCluster::State DetachedCluster::state(std::size_t i) const {
  const auto& process = launcher_[i].detached;
  switch (process ? process->state() : DetachedProcess::State::Ended) {
    case DetachedProcess::State::Running: return State::Running;
    case DetachedProcess::State::Paused: return State::Paused;
    case DetachedProcess::State::Ended: return State::Dead;
  }
  return State::Dead;
}

DetachedCluster::Nodes DetachedCluster::in_state(State wanted) const {
  Nodes out;
  for (std::size_t i = 0; i < launcher_.size(); ++i) {
    if (state(i) == wanted) out.push_back(i);
  }
  return out;
}

Status DetachedCluster::start(const std::string& parleyd, const Nodes& nodes) {
  for (const std::size_t i : nodes) {
    const auto taken = taken_endpoint(plan().address(i));
    if (!taken) continue;
    return Error{ErrorCode::Unavailable, plan().name(i) + " cannot be started: " + *taken +
                                             " is in use by another program"};
  }
  for (const std::size_t i : nodes) {
    NodeCommand command = command_of(parleyd, plan(), i);
    command.data_dir = directory_.data_dir(i);
    std::error_code none;
    const auto size = std::filesystem::file_size(directory_.log_file(i), none);
    log_before_[i] = none ? std::uintmax_t{0} : size;
    if (Status started = launcher_.start(i, words_of(command)); !started) return started;
  }
  return Done{};
}

DetachedCluster::Nodes DetachedCluster::clear_left(const Nodes& nodes) {
  Nodes out;
  for (const std::size_t i : nodes) {
    // What its log says of an earlier start may be about data that is gone already.
    if (!log_before_[i] || state(i) != State::Dead) continue;
    const std::string last = last_words(i);
    const bool is_out = last.starts_with("this node has left its cluster") ||
                        last.starts_with("this node was removed from its cluster");
    if (!is_out) continue;
    std::error_code failed;
    const std::filesystem::path left = directory_.left_dir(i);
    std::filesystem::create_directory(left, failed);
    int number = 1;
    while (std::filesystem::exists(left / std::to_string(number), failed)) ++number;
    std::filesystem::rename(directory_.data_dir(i), left / std::to_string(number), failed);
    if (!failed) out.push_back(i);
  }
  return out;
}

void DetachedCluster::ask_to_end(std::size_t i) const {
  if (const auto& process = launcher_[i].detached) process->signal(SIGTERM);
  signal(i, SIGCONT);
}

bool DetachedCluster::wait_dead(std::size_t i, WallDuration limit) {
  return eventually(limit, [&] { return !launcher_.is_alive(i); });
}

Status DetachedCluster::add_dcs(WallDuration limit, const std::function<bool()>& stop) const {
  if (plan().dcs.empty()) return Done{};
  // A node that has yet to learn of its removal lists outdated centres, so all are asked.
  for (const std::size_t i : in_state(State::Running)) {
    const auto has_ended = [&] { return state(i) == State::Dead; };
    const auto client = client_of(i, kEditTimeout);
    if (!client) return client.error();
    Status added =
        local::add_dcs(**client, plan().dcs, limit, [&] { return stop() || has_ended(); });
    if (!added && !has_ended()) return added;
  }
  return Done{};
}

Status DetachedCluster::spread_default_keyspace(WallDuration limit,
                                                const std::function<bool()>& stop) const {
  for (const std::size_t i : in_state(State::Running)) {
    const auto client = client_of(i, kEditTimeout);
    if (!client) return client.error();
    Status spread = local::spread_default_keyspace(**client, plan().dcs, limit, stop);
    if (!spread) return spread;
  }
  return Done{};
}

std::string DetachedCluster::why_not_ready(std::size_t i) const {
  const auto client = client_of(i, kAnswerPatience);
  return client ? why_not_ready(i, **client) : client.error().message;
}

std::string DetachedCluster::why_not_ready(std::size_t i, client::Client& client) const {
  const auto info = client.info();
  if (!info.ok())
    return info.error().code == ErrorCode::Unauthenticated ? kNeedsSecret : info.error().message;
  if (info->ready != "ready") return info->ready;
  if (!plan().has_machines()) return "";
  // Only a start adds the nodes that were decommissioned since the last one.
  return why_machine_not_ready(client, plan().address(i),
                               log_before_[i] ? plan().nodes_per_machine : 1);
}

std::optional<std::pair<std::string, client::ClusterStatus>> DetachedCluster::ask_cluster(
    Duration timeout) const {
  for (const std::size_t i : in_state(State::Running)) {
    const auto client = client_of(i, timeout);
    if (!client) break;
    auto status = (*client)->status();
    if (status.ok() && !status->nodes.empty()) return std::pair(plan().name(i), *status);
  }
  return std::nullopt;
}

void DetachedCluster::tell_wait(Clock::time_point begun, std::size_t i, const std::string& why) {
  if (Clock::now() - begun < kQuietWait) return;
  const std::string text = plan().name(i) + ": " + why;
  if (std::exchange(told_, text) != text) print_stderr("still waiting for %s\n", text.c_str());
}

Status DetachedCluster::wait_ready(const Nodes& nodes, bool settled, WallDuration limit,
                                   const std::function<bool()>& stop) {
  const auto begun = Clock::now();
  const auto deadline = begun + limit;
  std::set<std::string> addresses;
  for (const std::size_t i : nodes) addresses.insert(plan().address(i));
  const auto wait = [&](std::size_t i, const std::function<bool()>& done) {
    const auto left = std::chrono::duration_cast<WallDuration>(deadline - Clock::now());
    return launcher_.await({i}, left, [&] { return stop() || done(); });
  };
  for (const bool whole : settled ? std::vector{false, true} : std::vector{false}) {
    for (const std::size_t i : nodes) {
      const auto client = client_of(i, kAnswerPatience);
      if (!client) return client.error();
      std::string why = "it does not see all the others up";
      const bool done = wait(i, [&] {
        if (!whole) why = why_not_ready(i, **client);
        if (whole ? sees_up(**client, addresses) : why.empty() || why == kNeedsSecret) return true;
        tell_wait(begun, i, why);
        return false;
      });
      const std::string name = plan().name(i);
      if (state(i) == State::Dead) {
        return Error{ErrorCode::Unavailable, name + " ended: " + last_words(i)};
      }
      if (why == kNeedsSecret) return invalid(name + ": " + why);
      if (!done || stop()) return Error{ErrorCode::Unknown, name + " is not ready yet: " + why};
    }
  }
  return Done{};
}

Result<std::unique_ptr<client::Client>> DetachedCluster::client_of(std::size_t i,
                                                                   Duration timeout) const {
  return client::Client::make({.endpoints = {client_endpoint_of(plan().address(i))},
                               .timeout = timeout,
                               .learn_ring = false,
                               .credentials = {.secret_file = secret_file_of(plan())}});
}

std::string DetachedCluster::last_words(std::size_t i) const {
  const std::string path = directory_.log_file(i);
  std::ifstream file(path, std::ios::binary);
  file.seekg(static_cast<std::streamoff>(log_before_[i].value_or(0)));
  std::string text(kLastWordsBytes, '\0');
  file.read(text.data(), std::ssize(text));
  text.resize(static_cast<std::size_t>(file.gcount()));
  const std::string said = last_line_of_parleyd(text);
  return said.empty() ? "see " + path : said;
}

}  // namespace parley::local
