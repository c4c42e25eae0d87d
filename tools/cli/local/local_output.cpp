#include "tools/cli/local/local_output.h"

#include <algorithm>
#include <cstdlib>

#include "base/text.h"
#include "tools/local/node_command.h"

namespace parley::cli {

using local::ClusterDirectory;
using local::ClusterPlan;
using local::DetachedCluster;

void add_cluster_directory(Verb& verb, ParameterTarget target) {
  verb.option("--dir", "DIRECTORY", std::move(target),
              "Keep the cluster's data and logs in this directory [PARLEY_CLUSTER_DIR, or "
              "parley-cluster]");
}

void LocalArgs::declare_nodes_and_directory(Verb& verb) {
  verb.argument("NODE", names,
                "One or more nodes, by name (n1), number (1), address or data centre");
  declare_directory(verb);
}

UsageError LocalArgs::check(CommandLine&) {
  const char* from_environment = std::getenv("PARLEY_CLUSTER_DIR");
  const std::string usual = from_environment != nullptr ? from_environment : "";
  directory = given_directory.value_or(usual.empty() ? "parley-cluster" : usual);
  if (directory.empty()) return "--dir must not be empty";
  return std::nullopt;
}

Result<DetachedCluster> open_local_cluster(const LocalArgs& args, ClusterDirectory::Use use) {
  auto directory = ClusterDirectory::open(args.directory, use);
  if (!directory.ok()) return directory.error();
  return DetachedCluster(std::move(*directory));
}

Result<DetachedCluster::Nodes> nodes_named(const ClusterPlan& plan,
                                           const std::vector<std::string>& names) {
  DetachedCluster::Nodes out;
  for (const std::string& name : names) {
    std::size_t i = 0;
    while (i < plan.nodes && name != plan.name(i) && name != plan.address(i) &&
           name != std::to_string(i + 1)) {
      ++i;
    }
    const auto named = i < plan.nodes ? std::vector{i} : local::nodes_in(plan.dcs, name);
    if (named.empty()) {
      if (plan.has_machines() && name.starts_with('n') && name.find('.') != std::string::npos)
        return invalid("parley cluster takes whole machines, such as n1, and not '" + name + "'");
      std::string there = plan.nodes == 1 ? "is n1" : "are n1 to " + plan.name(i - 1);
      if (!plan.dcs.empty()) there += " in " + local::dcs_text(plan.dcs);
      return Error{ErrorCode::InvalidArgument, "there is no node '" + name + "': there " + there};
    }
    for (const std::size_t node : named) {
      if (std::ranges::count(out, node) == 0) out.push_back(node);
    }
  }
  return out;
}

const char* to_text(DetachedCluster::State state) {
  switch (state) {
    case DetachedCluster::State::Running: return "running";
    case DetachedCluster::State::Paused: return "paused";
    case DetachedCluster::State::Dead: return "dead";
  }
  return "?";
}

std::string names_of(const ClusterPlan& plan, const DetachedCluster::Nodes& nodes) {
  if (nodes.size() == plan.nodes && nodes.size() > 2) return "n1 to " + plan.name(plan.nodes - 1);
  std::string out;
  for (const std::size_t i : nodes) out += (out.empty() ? "" : ", ") + plan.name(i);
  return out;
}

std::string endpoints_of(const ClusterPlan& plan, const std::string& dc) {
  std::string out;
  for (std::size_t i = 0; i < plan.nodes; ++i) {
    if (!dc.empty() && lower_case(plan.dc(i)) != lower_case(dc)) continue;
    out += (out.empty() ? "" : ",") + local::client_endpoint_of(plan.address(i));
  }
  return out;
}

void add_dc_column(const ClusterPlan& plan, Rows& rows) {
  if (plan.dcs.empty()) return;
  for (std::size_t i = 0; i < rows.size(); ++i)
    rows[i].insert(rows[i].begin() + 1, i == 0 ? "DC" : plan.dc(i - 1));
}

std::string pid_text(const DetachedCluster& cluster, std::size_t i) {
  const pid_t pid = cluster.pid(i);
  return pid == 0 ? "-" : std::to_string(pid);
}

Json node_json(const DetachedCluster& cluster, std::size_t i) {
  const ClusterPlan& plan = cluster.plan();
  const pid_t pid = cluster.pid(i);
  Json json = {{"name", plan.name(i)},
               {"address", plan.address(i)},
               {"endpoint", local::client_endpoint_of(plan.address(i))},
               {"http", local::http_endpoint_of(plan.address(i))},
               {"rack", plan.rack(i)},
               {"pid", pid == 0 ? Json(nullptr) : Json(pid)},
               {"state", to_text(cluster.state(i))}};
  if (!plan.dcs.empty()) json["dc"] = plan.dc(i);
  return json;
}

}  // namespace parley::cli
