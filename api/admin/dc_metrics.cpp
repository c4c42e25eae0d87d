#include "api/admin/dc_metrics.h"

#include <algorithm>

#include "base/metric.h"

namespace parley::api {

std::string dc_metrics(const membership::View& view, const std::vector<repair::SyncRow>& peers) {
  MetricRegistry out;
  const auto add = [&out](const char* name, const char* help, MetricLabels labels, double value) {
    out.enlist(MetricRegistry::Kind::Gauge, name, help,
               {std::move(labels), nullptr, nullptr, [value] { return value; }});
  };
  for (const membership::DataCentre& dc : view.dcs) {
    int members = 0, up = 0;
    for (const membership::Member& member : view.members) {
      if (member.record.ring.dc != dc.id) continue;
      ++members;
      if (member.is_reachable() || member.record.node == view.self) ++up;
    }
    add("dc_members", "Members of each data centre.", {{"member_dc", dc.name}}, members);
    add("dc_members_up", "Members of each data centre that are up, and that this node can reach.",
        {{"member_dc", dc.name}}, up);
    const auto left_out = std::ranges::count_if(view.keyspaces, [&dc](const auto& one) {
      return !one.is_dropped() && !one.is_system() && one.after().factors.of(dc.id) == 0;
    });
    add("dc_keyspaces_left_out", "Keyspaces without replicas in each data centre.",
        {{"member_dc", dc.name}}, static_cast<double>(left_out));
    if (dc.id == view.self_dc) continue;
    std::int64_t behind_ms = 0;
    for (const repair::SyncRow& row : peers) {
      const membership::Member* peer = view.find(row.peer);
      if (peer != nullptr && peer->record.ring.dc == dc.id && (peer->is_up() || up == 0))
        behind_ms = std::max(behind_ms, row.behind_ms < 0 ? row.known_ms : row.behind_ms);
    }
    add("dc_behind_seconds",
        "This node has all that another data centre had so long ago. Until their first comparison, "
        "it counts from this node's start.",
        {{"peer_dc", dc.name}}, static_cast<double>(behind_ms) / 1000);
  }
  return out.render();
}

}  // namespace parley::api
