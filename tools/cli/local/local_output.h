// What the verbs of `parley cluster` share: which nodes are meant, and what is printed of them.
#pragma once

#include <string>
#include <vector>

#include "tools/cli/line/verb.h"
#include "tools/cli/print/output.h"
#include "tools/local/detached_cluster.h"

namespace parley::cli {

void add_cluster_directory(Verb& verb, ParameterTarget target);

// --dir, which every verb of `parley cluster` takes, and the nodes that some of them take.
struct LocalArgs {
  std::optional<std::string> given_directory;
  std::string directory;
  std::vector<std::string> names;  // n3, 3, an address or a centre

  void declare_directory(Verb& verb) { add_cluster_directory(verb, given_directory); }
  void declare_nodes_and_directory(Verb& verb);
  UsageError check(CommandLine& line);
};

Result<local::DetachedCluster> open_local_cluster(const LocalArgs& args,
                                                  local::ClusterDirectory::Use use);
// In the order given, each once. InvalidArgument: no such node.
Result<local::DetachedCluster::Nodes> nodes_named(const local::ClusterPlan& plan,
                                                  const std::vector<std::string>& names);

const char* to_text(local::DetachedCluster::State state);
std::string names_of(const local::ClusterPlan& plan, const local::DetachedCluster::Nodes& nodes);
// For PARLEY_ENDPOINTS: of every node, or of those in one centre.
std::string endpoints_of(const local::ClusterPlan& plan, const std::string& dc = {});
// `rows` has a heading, and then a row for each node. Without centres it stays as it is.
void add_dc_column(const local::ClusterPlan& plan, Rows& rows);
std::string pid_text(const local::DetachedCluster& cluster, std::size_t i);
Json node_json(const local::DetachedCluster& cluster, std::size_t i);

}  // namespace parley::cli
