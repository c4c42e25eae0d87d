#include "membership/link_table.h"

#include <utility>

#include "runtime/rpc/rpc_redial.h"

namespace parley::membership {
namespace {

// Late hellos do not count for so long after a suspicion, as probes can miss a slow member.
constexpr Duration kSlowAfterSuspicion = 10s;

}  // namespace

void LinkTable::on_view(const View& view) {
  std::erase_if(links_, [&view](const auto& entry) {
    const Member* member = view.find(entry.first);
    return member == nullptr || member->record.generation != entry.second.failure.generation;
  });
  // A member behind a broken link may be taken for dead now and then, which mends nothing.
  for (auto& [node, link] : links_) {
    if (!view.find(node)->is_up()) link.failures = 0;
  }
}

void LinkTable::on_open(Instant now, const NodeId& node) {
  const auto found = links_.find(node);
  if (found == links_.end()) return;
  Link& link = found->second;
  if (!link.works_at) link.works_at = now + kSettleTime;
  if (!link.is_broken || now >= *link.works_at) links_.erase(found);
}

void LinkTable::on_closed(const NodeId& node) {
  if (const auto found = links_.find(node); found != links_.end()) found->second.works_at.reset();
}

void LinkTable::on_dial_failed(Instant now, const Member& member, const std::string& reason) {
  const Link first{{member.record.generation}, now, member.incarnation};
  const auto [entry, is_new] = links_.try_emplace(member.record.node, first);
  Link& link = entry->second;
  if (link.is_broken) return;
  const bool was_down = !is_new && link.failures == 0;
  if (was_down) link.first_failure = now;
  // A member that is late with its hello, and with its answers to probes too, is only slow.
  const bool was_suspected =
      std::exchange(link.incarnation, member.incarnation) != member.incarnation ||
      member.liveness != Liveness::Alive;
  if ((was_down || was_suspected) && reason.ends_with(runtime::kNoHello))
    link.first_failure = now + kSlowAfterSuspicion;
  link.failure.reason = reason;
  link.is_broken = ++link.failures >= kMinFailures && now - link.first_failure >= kSettleTime &&
                   member.liveness == Liveness::Alive;
}

BrokenLinks LinkTable::broken() const {
  BrokenLinks out;
  for (const auto& [node, link] : links_) {
    if (link.is_broken) out.emplace(node, link.failure);
  }
  return out;
}

Bytes encode_node_ids(const std::vector<NodeId>& nodes) {
  Bytes out;
  for (const NodeId& node : nodes) out += node.view();
  return out;
}

Result<std::vector<NodeId>> decode_node_ids(ByteView bytes) {
  constexpr std::size_t kIdBytes = sizeof(NodeId::octets), kMaxIds = 65536;
  std::vector<NodeId> out;
  for (std::size_t at = 0; at < bytes.size(); at += kIdBytes) {
    const auto node = NodeId::from_bytes(bytes.substr(at, kIdBytes));
    if (!node || out.size() == kMaxIds)
      return Error{ErrorCode::InvalidArgument, "malformed list of members"};
    out.push_back(*node);
  }
  return out;
}

}  // namespace parley::membership
