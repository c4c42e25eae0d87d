#include "api/json/cluster_json.h"

#include <utility>

#include "api/json/row_json.h"
#include "base/collection.h"

namespace parley::api {

Json status_json(const client::ClusterStatus& status) {
  Json nodes = Json::array();
  for (const auto& node : status.nodes) {
    const bool knows_room = node.capacity_bytes > 0;
    nodes.push_back({{"address", node.address},
                     {"status", node.status},
                     {"node", node.node},
                     {"rack", node.rack},
                     {"load_bytes", node.load_bytes},
                     {"owns", node.owns},
                     {"hints_for", node.hints_for},
                     {"faults", node.faults},
                     {"free_bytes", knows_room ? Json(node.free_bytes) : Json()},
                     {"capacity_bytes", knows_room ? Json(node.capacity_bytes) : Json()}});
  }
  return {{"nodes", std::move(nodes)},
          {"ring_digest", status.ring_digest},
          {"views_agree", status.views_agree},
          {"cluster", status.cluster_name},
          {"cluster_id", status.cluster_id},
          {"spreads_over_racks", status.spreads_over_racks},
          {"no_answer", status.no_answer},
          {"waiting", waiting_json(status.waiting)},
          {"purge", purge_json(status.purge)},
          {"layout", status.layout},
          {"missed_change", status.missed_change}};
}

Json purge_json(const client::PurgeStatus& status) {
  const bool is_held_up = !status.held_up_by.empty();
  return {
      {"erased_to", status.erased_to_ms > 0 ? Json(rfc3339_text({status.erased_to_ms})) : Json()},
      {"running", status.running},
      {"held_up_by", is_held_up ? Json(status.held_up_by) : Json()},
      {"reason", is_held_up ? Json(status.reason) : Json()},
      {"old_disks", status.old_disks}};
}

Json waiting_json(const std::vector<client::WaitingRow>& waiting) {
  Json rows = Json::array();
  for (const auto& row : waiting) {
    rows.push_back({{"address", row.address}, {"node", row.node}, {"waits_for", row.waits_for}});
  }
  return rows;
}

Json inspect_json(const client::InspectResult& result) {
  Json rows = Json::array();
  for (const auto& row : result.replicas) {
    rows.push_back({{"address", row.address},
                    {"version", row.version},
                    {"context", row.context},
                    {"digest", row.digest},
                    {"tombstone", row.tombstone},
                    {"hints_pending", row.hints_pending},
                    {"reachable", row.reachable},
                    {"node", row.node},
                    {"damaged", row.damaged},
                    {"not_ready", row.not_ready}});
    if (row.is_serial) rows.back()["serial"] = true;
    if (row.type != ValueType::String) rows.back()["type"] = to_text(row.type);
    put_expiry(rows.back(), {row.expires_ms});
  }
  return {{"replicas", std::move(rows)}, {"diverged", result.diverged}};
}

Json endpoints_json(const std::vector<client::ReplicaAddress>& replicas) {
  Json rows = Json::array();
  for (const auto& row : replicas) rows.push_back({{"address", row.address}, {"node", row.node}});
  return {{"replicas", std::move(rows)}};
}

}  // namespace parley::api
