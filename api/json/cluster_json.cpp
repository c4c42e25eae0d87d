#include "api/json/cluster_json.h"

#include <algorithm>

#include "api/json/listed_json.h"
#include "api/json/row_json.h"
#include "api/schema/machine_rows.h"
#include "base/collection.h"

namespace parley::api {
namespace {

Json machines_json(const client::ClusterStatus& status) {
  Json out = Json::array();
  for (const client::MachineRow& machine : machines_of(status)) {
    const Json total = field_json(machine.total);
    Json row;
    for (const char* key : {"name", "address", "status", "rack", "load_bytes", "owns", "hints_for",
                            "faults", "free_bytes", "capacity_bytes"})
      row[key] = total.at(key);
    if (!status.dcs.empty()) row["dc"] = machine.total.dc;
    for (const client::StatusRow* node : machine.nodes) row["nodes"].push_back(node->node);
    row["nodes_up"] = machine.nodes_up();
    out.push_back(std::move(row));
  }
  return out;
}

}  // namespace

Json field_json(const client::PurgeStatus& status) { return purge_json(status); }

Json field_json(const std::vector<client::DcFactor>& factors) {
  Json out = Json::object();
  for (const client::DcFactor& one : factors) out[one.dc] = one.factor;
  return out;
}

bool is_unused_dc_field(const std::string& name, const Json& value) {
  constexpr std::string_view kFields[] = {"dc",      "dcs",   "holder_dc",     "peer_dc",
                                          "factors", "homes", "later_factors", "later_homes"};
  if (std::ranges::count(kFields, std::string_view(name)) == 0) return false;
  return value.is_string() ? value.get_ref<const std::string&>().empty() : value.empty();
}

Json field_json(const client::StatusRow& row) {
  Json out = listed_json(row, {.omitted = {"dc", "tokens", "client_port", "clock_ahead_ms",
                                           "has_clock", "machine", "seat", "peer_port"}});
  if (row.capacity_bytes == 0) out["free_bytes"] = out["capacity_bytes"] = nullptr;
  if (row.seat != 0) {
    out["seat"] = row.seat;
    out["client_port"] = row.client_port;
    out["peer_port"] = row.peer_port;
  }
  return out;
}

Json field_json(const client::InspectRow& row) {
  Json out = listed_json(row, {.first = {"address", "version", "context", "digest", "tombstone",
                                         "hints_pending", "reachable"},
                               .omitted = {"is_serial", "type", "expires_ms", "satisfies"}});
  if (row.is_serial) out["serial"] = true;
  if (row.type != ValueType::String) out["type"] = to_text(row.type);
  put_expiry(out, {row.expires_ms});
  return out;
}

Json status_json(const client::ClusterStatus& status) {
  Json out = listed_json(status, {.renamed = {{"cluster_name", "cluster"}},
                                  .first = {"nodes", "ring_digest", "views_agree", "cluster",
                                            "cluster_id", "spreads_over_racks"}});
  if (shares_machines(status)) out["machines"] = machines_json(status);
  if (status.dcs.empty()) return out;
  for (std::size_t i = 0; i < status.nodes.size(); ++i) out["nodes"][i]["dc"] = status.nodes[i].dc;
  return out;
}

Json diagnosis_json(const client::Diagnosis& diagnosis) {
  if (diagnosis.machines > 0) return listed_json(diagnosis);
  return listed_json(diagnosis, {.omitted = {"machines", "machines_up"}});
}

Json purge_json(const client::PurgeStatus& status) {
  Json out =
      listed_json(status, {.first = {"erased_to"}, .omitted = {"erased_to_ms", "target_ms"}});
  if (status.erased_to_ms > 0) out["erased_to"] = rfc3339_text({status.erased_to_ms});
  if (status.held_up_by.empty()) out["held_up_by"] = out["reason"] = nullptr;
  return out;
}

Json waiting_json(const std::vector<client::WaitingRow>& waiting) { return field_json(waiting); }

Json inspect_json(const client::InspectResult& result) {
  return listed_json(result, {.omitted = {"exists", "session_reads"}});
}

Json endpoints_json(const std::vector<client::ReplicaAddress>& replicas) {
  return {{"replicas", field_json(replicas)}};
}

}  // namespace parley::api
