#include "api/redis/redis_topology.h"

#include <algorithm>
#include <map>
#include <span>

#include "api/http/discovery.h"
#include "base/codec.h"
#include "base/items.h"

namespace parley::api {
namespace {

constexpr std::uint8_t kRedisPortItem = 2;

std::optional<RedisNode> redis_node_of(const membership::NodeRecord& record, RedisMode mode) {
  ByteReader in(find_item(record.items, kRedisPortItem));
  const auto port = in.number<std::uint16_t>();
  const auto rank = in.number<std::uint64_t>();
  const bool is_cluster = in.number<std::uint8_t>() != 0;
  if (!in.ok() || (mode == RedisMode::Cluster && !is_cluster)) return std::nullopt;
  return RedisNode{record.node, record.at(port), rank};
}

std::uint64_t rank_of_offer(const membership::View& view) {
  const membership::Member* self = view.find(view.self);
  std::uint64_t rank = 1;
  for (const membership::Member& member : view.members) {
    const auto node = redis_node_of(member.record, RedisMode::Sentinel);
    if (!node) continue;
    const bool is_sibling = self != nullptr && self != &member &&
                            self->record.ring.machine_id() == member.record.ring.machine_id();
    if (is_sibling && member.serves()) return node->rank;
    rank = std::max(rank, node->rank + 1);
  }
  return rank;
}

}  // namespace

Bytes redis_port_items(const membership::View& view, std::uint16_t port, bool is_cluster) {
  ByteWriter out;
  out.number(port);
  out.number(rank_of_offer(view));
  out.number(static_cast<std::uint8_t>(is_cluster));
  return with_item({}, kRedisPortItem, out.bytes());
}

std::vector<RedisNode> redis_nodes(const membership::View& view, RedisMode mode) {
  std::map<std::uint64_t, RedisNode> machines;
  for (const membership::Member& member : view.members) {
    const membership::NodeRecord& record = member.record;
    const auto node = redis_node_of(record, mode);
    if (!node || !member.serves() || record.ring.dc != view.self_dc) continue;
    const auto [machine, is_new] = machines.emplace(record.ring.machine_id(), *node);
    if (is_new) machine->second.id = first_node_id(view, record);
    machine->second.rank = std::min(machine->second.rank, node->rank);
  }
  std::vector<RedisNode> nodes;
  nodes.reserve(machines.size());
  for (const auto& [machine, node] : machines) nodes.push_back(node);
  std::ranges::sort(nodes, {}, [](const RedisNode& one) { return std::pair(one.rank, one.id); });
  return nodes;
}

NodeId redis_self(const membership::View& view) {
  const membership::Member* self = view.find(view.self);
  return self == nullptr ? view.self : first_node_id(view, self->record);
}

RedisRole redis_role(const membership::View& view) {
  const std::vector<RedisNode> nodes = redis_nodes(view, RedisMode::Sentinel);
  const auto self = std::ranges::find(nodes, redis_self(view), &RedisNode::id);
  if (self == nodes.end()) return {};
  if (self != nodes.begin()) return {.master = nodes.front().at};
  RedisRole role;
  for (const RedisNode& node : std::span(nodes).subspan(1)) role.replicas.push_back(node.at);
  return role;
}

std::string redis_node_id(const NodeId& node) { return to_hex(node.view()) + "00000000"; }

// The hash is CRC-16/XMODEM, of the part in braces if there is one.
std::uint16_t redis_slot(ByteView key) {
  const std::size_t open = key.find('{'), close = key.find('}', open);
  if (close != ByteView::npos && close > open + 1) key = key.substr(open + 1, close - open - 1);
  unsigned crc = 0;
  for (const char byte : key) {
    crc ^= unsigned{static_cast<std::uint8_t>(byte)} << 8U;
    for (int bit = 0; bit < 8; ++bit) crc = (crc << 1U) ^ ((crc & 0x8000U) != 0 ? 0x1021U : 0U);
  }
  return static_cast<std::uint16_t>(crc % kRedisSlots);
}

}  // namespace parley::api
