// An object has the fields of its struct's list (api/schema/admin_fields.h), under their names and
// in their order. The functions here only state where the released JSON differs from that.
#include "api/json/cluster_json.h"

#include "api/json/row_json.h"
#include "api/schema/admin_fields.h"
#include "base/collection.h"

namespace parley::api {
namespace {

Json field_json(const client::StatusRow& row);
Json field_json(const client::InspectRow& row);
Json field_json(const client::PurgeStatus& status) { return purge_json(status); }
template <typename T>
Json field_json(const T& value);

template <typename T>
Json field_json(const std::vector<T>& rows) {
  Json out = Json::array();
  for (const T& row : rows) out.push_back(field_json(row));
  return out;
}

struct JsonShape {
  std::vector<const char*> first = {};  // these keys lead, and are null unless they are set
  std::vector<const char*> omitted = {};
};

template <typename T>
Json listed_json(const T& value, const JsonShape& shape = {}) {
  const auto names = split_field_names(FieldList<T>::kNames);
  Json out;
  for (const char* name : shape.first) out[name] = nullptr;
  FieldList<T>::visit(value, [&](std::size_t position, const auto& member) {
    out[names[position]] = field_json(member);
  });
  for (const char* name : shape.omitted) out.erase(name);
  return out;
}

template <typename T>
Json field_json(const T& value) {
  if constexpr (requires { FieldList<T>::kNames; })
    return listed_json(value);
  else
    return value;
}

Json field_json(const client::StatusRow& row) {
  Json out = listed_json(row, {.omitted = {"dc", "tokens", "client_port"}});
  if (row.capacity_bytes == 0) out["free_bytes"] = out["capacity_bytes"] = nullptr;
  return out;
}

Json field_json(const client::InspectRow& row) {
  Json out = listed_json(row, {.first = {"address", "version", "context", "digest", "tombstone",
                                         "hints_pending", "reachable"},
                               .omitted = {"is_serial", "type", "expires_ms"}});
  if (row.is_serial) out["serial"] = true;
  if (row.type != ValueType::String) out["type"] = to_text(row.type);
  put_expiry(out, {row.expires_ms});
  return out;
}

}  // namespace

Json status_json(const client::ClusterStatus& status) {
  Json out = listed_json(status, {.first = {"nodes", "ring_digest", "views_agree", "cluster",
                                            "cluster_id", "spreads_over_racks"},
                                  .omitted = {"cluster_name"}});
  out["cluster"] = status.cluster_name;
  return out;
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
  return listed_json(result, {.omitted = {"exists"}});
}

Json endpoints_json(const std::vector<client::ReplicaAddress>& replicas) {
  return {{"replicas", field_json(replicas)}};
}

}  // namespace parley::api
