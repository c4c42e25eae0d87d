// Which nodes an operator's words mean. Pure.
//
// A name, an address or a row of `status` means a whole machine, and n3 of `parley cluster` counts
// as a name. With ".K" behind the name or row it means one node, as do an address with the peer
// port, and 4 digits or more of an id.
#pragma once

#include <string>
#include <vector>

#include "api/schema/admin_rows.h"
#include "base/result.h"

namespace parley::cli {

struct NamedNode {
  std::string address, node;
  std::uint16_t client_port = 0;
  std::string name = {};
  std::string dc = {};     // empty without centres
  std::uint32_t seat = 0;  // as in StatusRow, like the next
  std::uint16_t peer_port = 0;

  std::string label() const;  // as client::node_address()
};
// In the order of `status`, with the further nodes of a machine behind its first.
using NamedNodes = std::vector<NamedNode>;
NamedNodes nodes_of(const client::ClusterStatus& status);

// Indexes into NamedNodes, ascending.
using NodeIndexes = std::vector<std::size_t>;
NodeIndexes machine_around(const NamedNodes& nodes, std::size_t index);
// "1,2", "west" or "all". InvalidArgument: a word means nobody, or is ambiguous.
Result<NodeIndexes> find_nodes(const NamedNodes& nodes, const std::string& words);

}  // namespace parley::cli
