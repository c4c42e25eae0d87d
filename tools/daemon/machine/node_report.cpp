#include "tools/daemon/machine/node_report.h"

#include "base/codec.h"
#include "membership/layout/machines.h"

namespace parley::daemon {

NodeReport describe_machine(const membership::ViewPtr& view) {
  NodeReport report;
  if (view == nullptr) return report;
  const membership::LayoutMember* self = view->layout->find(view->self);
  if (self == nullptr || self->record.ring.machine != 0) return report;
  const ring::RingRecord& ring = self->record.ring;
  report.machine = ring.machine_id();
  report.is_joining = !self->has_joined;
  report.can_grow = !ring.goes() && !ring.has_left();
  for (const NodeId& node : membership::with_further_nodes(*view->layout, {view->self})) {
    const membership::LayoutMember& member = *view->layout->find(node);
    const NodeNumber number = membership::seat_of(member.record).number;
    if (number <= kFirstNode || number > kMaxNodes || member.record.ring.goes()) continue;
    report.members.insert(number);
    if (member.has_joined) report.owners.insert(number);
  }
  return report;
}

Bytes encode_report(const NodeReport& report) {
  ByteWriter out;
  out.number(static_cast<std::uint64_t>(report.at.time_since_epoch().count()));
  out.sized(report.not_ready);
  out.number(static_cast<std::uint8_t>(report.has_left));
  out.number(report.machine);
  out.number(static_cast<std::uint8_t>(report.can_grow));
  out.number(static_cast<std::uint8_t>(report.is_joining));
  out.number(static_cast<std::uint8_t>(report.is_replaced));
  out.number(static_cast<std::uint8_t>(report.is_periodic));
  out.number(static_cast<std::uint32_t>(report.crashing.size()));
  for (const node::CrashingNode& node : report.crashing) {
    for (const std::uint32_t field : {node.number, node.crashes, node.code}) out.number(field);
  }
  for (const NodeNumber number : report.members) {
    out.number(number);
    out.number(static_cast<std::uint8_t>(report.owners.contains(number)));
  }
  return out.take();
}

std::optional<NodeReport> decode_report(ByteView bytes) {
  ByteReader in(bytes);
  NodeReport report;
  report.at += Duration(static_cast<std::int64_t>(in.number<std::uint64_t>()));
  report.not_ready = in.sized();
  report.has_left = in.number<std::uint8_t>() != 0;
  report.machine = in.number<std::uint64_t>();
  report.can_grow = in.number<std::uint8_t>() != 0;
  report.is_joining = in.number<std::uint8_t>() != 0;
  report.is_replaced = in.number<std::uint8_t>() != 0;
  report.is_periodic = in.number<std::uint8_t>() != 0;
  const auto field = [&in] { return in.number<std::uint32_t>(); };
  for (auto left = field(); left > 0 && in.ok(); --left)
    report.crashing.push_back({field(), field(), field()});
  while (in.ok() && in.left() > 0) {
    const auto number = in.number<NodeNumber>();
    report.members.insert(number);
    if (in.number<std::uint8_t>() != 0) report.owners.insert(number);
  }
  return in.ok() ? std::optional(report) : std::nullopt;
}

}  // namespace parley::daemon
