// Tells from the named values of a data directory which node it belongs to. Pure.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"

namespace parley::membership {

// This value begins with a byte for its format, and the node's id (node/start/node_identity.h).
inline constexpr const char* kIdentityName = "identity";

// What the values do not tell is empty.
struct StoredOwner {
  NodeId node;
  std::string cluster_name, name, address;
  std::vector<std::uint32_t> further_seats;  // of a machine's first node
};

StoredOwner stored_owner(const std::map<Bytes, Bytes, std::less<>>& named);

}  // namespace parley::membership
