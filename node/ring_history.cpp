#include "node/ring_history.h"

#include <utility>

#include "api/admin/peer_calls.h"
#include "base/codec.h"

namespace parley::node {
namespace {

using client::RingEventKind;

constexpr ByteView kHistoryName = "ring_history";
constexpr std::uint8_t kForm = 1;

}  // namespace

RingSeen ring_seen(const membership::View& view) {
  RingSeen out;
  out.digest = view.ring->digest();
  for (const membership::Member& member : view.members) {
    const ring::RingRecord& ring = member.record.ring;
    if (!ring.owns()) continue;
    out.nodes[member.record.node] = {member.record.address, member.record.rack,
                                     static_cast<std::uint32_t>(ring.slots.size())};
  }
  return out;
}

std::vector<api::PeerRingEvent> compare(const RingSeen& before, const RingSeen& now, WallTime at,
                                        const std::set<NodeId>& lost) {
  std::vector<api::PeerRingEvent> events;
  const auto add = [&](RingEventKind what, const NodeId& node, const RingSeen::Node& stand) {
    events.push_back({at, what, node, stand.address, stand.rack, stand.vnodes,
                      static_cast<std::uint32_t>(now.nodes.size()), now.digest});
  };
  for (const auto& [node, stand] : before.nodes) {
    const auto found = now.nodes.find(node);
    if (found == now.nodes.end()) {
      add(lost.contains(node) ? RingEventKind::Removed : RingEventKind::Left, node, stand);
    } else if (found->second.vnodes != stand.vnodes || found->second.rack != stand.rack) {
      add(RingEventKind::Shifted, node, found->second);
    }
  }
  for (const auto& [node, stand] : now.nodes) {
    if (!before.nodes.contains(node)) add(RingEventKind::Joined, node, stand);
  }
  return events;
}

Bytes encode_ring_memory(const RingMemory& memory) {
  ByteWriter out;
  out.number(kForm);
  out.number(memory.last.digest);
  out.number(static_cast<std::uint32_t>(memory.last.nodes.size()));
  for (const auto& [node, stand] : memory.last.nodes) {
    out.raw(node.view());
    out.sized(stand.address);
    out.sized(stand.rack);
    out.number(stand.vnodes);
  }
  out.sized(api::kPeerRingHistory.reply.encode(memory.events));
  return out.take();
}

RingMemory decode_ring_memory(ByteView bytes) {
  ByteReader in(bytes);
  RingMemory memory;
  if (in.number<std::uint8_t>() != kForm) return {};
  memory.last.digest = in.number<std::uint64_t>();
  const auto count = in.number<std::uint32_t>();
  for (std::uint32_t i = 0; i < count && in.ok(); ++i) {
    const auto node = NodeId::from_bytes(in.raw(16));
    RingSeen::Node stand;
    stand.address = in.sized();
    stand.rack = in.sized();
    stand.vnodes = in.number<std::uint32_t>();
    if (node) memory.last.nodes[*node] = std::move(stand);
  }
  auto events = api::kPeerRingHistory.reply.decode(in.sized());
  if (!in.complete() || !events) return {};
  memory.events = std::move(*events);
  return memory;
}

RingHistory::RingHistory(storage::Store& store, runtime::Loop& loop, runtime::Rpc& rpc,
                         const membership::Gossiper& gossiper)
    : store_(store), loop_(loop), gossiper_(gossiper), handlers_(rpc) {
  if (const auto stored = store.named(kHistoryName)) memory_ = decode_ring_memory(*stored);
  handlers_.serve(api::kPeerRingHistory, [this](Done) { return memory_.events; });
}

// While a change is under way nothing has happened yet. What a full disk does not take is written
// with the next event.
void RingHistory::view_changed() {
  const auto view = gossiper_.view();
  if (!view || !view->ring) return;
  for (const membership::Member& member : view->members) {
    if (member.record.ring.is_removed()) lost_.insert(member.record.node);
  }
  if (view->change && view->change->is_of_racks()) saw_racks_change_ = true;
  if (view->change) return;
  const auto lost = std::exchange(lost_, {});
  if (view->ring->digest() == memory_.last.digest) return;
  // When racks are turned on, each node enters one, even if it was started with that name before.
  if (view->ring->spreads() && std::exchange(saw_racks_change_, false)) {
    for (auto& [node, stand] : memory_.last.nodes) stand.rack.clear();
  }
  RingSeen now = ring_seen(*view);
  auto events = compare(memory_.last, now, loop_.wall(), lost);
  if (memory_.last.nodes.empty()) events.clear();  // it has just come to know the ring
  memory_.last = std::move(now);
  auto& all = memory_.events;
  all.insert(all.end(), events.begin(), events.end());
  if (all.size() > api::kMaxRingEvents) {
    all.erase(all.begin(), all.end() - static_cast<std::ptrdiff_t>(api::kMaxRingEvents));
  }
  store_.put_named(Bytes(kHistoryName), encode_ring_memory(memory_), [](const Result<Done>&) {});
}

}  // namespace parley::node
