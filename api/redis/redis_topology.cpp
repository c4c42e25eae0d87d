#include "api/redis/redis_topology.h"

#include <algorithm>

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

}  // namespace

Bytes redis_port_items(const membership::View& view, std::uint16_t port, bool is_cluster) {
  std::uint64_t rank = 1;
  for (const membership::Member& member : view.members) {
    if (const auto node = redis_node_of(member.record, RedisMode::Sentinel))
      rank = std::max(rank, node->rank + 1);
  }
  ByteWriter out;
  out.number(port);
  out.number(rank);
  out.number(static_cast<std::uint8_t>(is_cluster));
  return with_item({}, kRedisPortItem, out.bytes());
}

std::vector<RedisNode> redis_nodes(const membership::View& view, RedisMode mode) {
  std::vector<RedisNode> nodes;
  for (const membership::Member& member : view.members) {
    const auto node = redis_node_of(member.record, mode);
    if (node && member.serves() && member.record.ring.dc == view.self_dc) nodes.push_back(*node);
  }
  std::ranges::sort(nodes, {}, [](const RedisNode& one) { return std::pair(one.rank, one.id); });
  return nodes;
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
