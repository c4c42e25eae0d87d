// The nodes that Redis clients may use, and which of them is called the master. Both follow from
// the members' records, so nodes with the same view agree (docs/internals/redis.md). Pure.
#pragma once

#include <optional>
#include <string_view>
#include <vector>

#include "membership/view.h"

namespace parley::api {

inline constexpr std::string_view kSwitchMasterChannel = "+switch-master";
inline constexpr std::string_view kNoMasterReason =
    "no node offers its Redis port; they do once they are ready";
inline constexpr std::uint16_t kRedisSlots = 16384;

enum class RedisMode : std::uint8_t { Sentinel, Cluster };

// The nodes of a machine share their port, so together they are one, with the id of the first.
struct RedisNode {
  NodeId id;
  Endpoint at;
  std::uint64_t rank = 0;  // the lowest is the master
};

struct RedisRole {
  std::optional<Endpoint> master = {};  // set at a replica
  std::vector<Endpoint> replicas = {};  // set at the master
};

// The items by which this node's record offers its Redis port. It takes the rank of its machine if
// that serves, and else one behind all others.
Bytes redis_port_items(const membership::View& view, std::uint16_t port, bool is_cluster);
// Those of this node's data centre that are up and serve this mode. The first is the master.
std::vector<RedisNode> redis_nodes(const membership::View& view, RedisMode mode);
// The RedisNode::id of the node that has this view.
NodeId redis_self(const membership::View& view);
// The role in which that node lists itself. One that is not listed is a master without replicas.
RedisRole redis_role(const membership::View& view);
// It has 40 hexadecimal digits, as in Redis.
std::string redis_node_id(const NodeId& node);
// Clients compute it too. It says nothing about where the key is stored.
std::uint16_t redis_slot(ByteView key);

}  // namespace parley::api
