// NodeFolders: how a data directory records its nodes. The first node has the directory itself, as
// on a machine of one node. Each further one has `nodes/NUMBER`, and `nodes/machine` names the
// machine that they have joined.
#pragma once

#include <set>
#include <string>

#include "base/result.h"
#include "tools/daemon/machine/node_report.h"

namespace parley::daemon {

class NodeFolders {
 public:
  explicit NodeFolders(const std::string& data_dir) : root_(data_dir + "/nodes") {}

  const std::string& root() const { return root_; }
  std::string path(NodeNumber number) const { return root_ + "/" + std::to_string(number); }
  // The numbers of the further nodes.
  std::set<NodeNumber> list() const;
  std::uint64_t machine() const;  // 0: it has not joined yet
  bool is_excluded() const;       // as in Supervision

  // All are durable. The last returns the new path of a folder whose node has left.
  Status make_root() const;
  Status add(NodeNumber number, std::uint64_t machine_id) const;
  Status set_excluded(bool excluded) const;
  Result<std::string> set_aside(NodeNumber number) const;

 private:
  std::string root_;
};

}  // namespace parley::daemon
