#include "api/json/keyspace_json.h"

#include <cstdint>
#include <limits>

#include "api/json/listed_json.h"
#include "base/text.h"

namespace parley::api {
namespace {

template <typename Number>
Status read_number_setting(const std::string& name, const Json& json, Number& out) {
  constexpr auto kMax = static_cast<std::uint64_t>(std::numeric_limits<Number>::max());
  if (!json.is_number_unsigned() || json.get<std::uint64_t>() > kMax)
    return invalid(name + " must be a whole number from 0 to " + std::to_string(kMax));
  out = json.get<Number>();
  return Done{};
}

Status read_text_setting(const std::string& name, const Json& json, std::string& out) {
  if (!json.is_string() || json.get_ref<const std::string&>().empty())
    return invalid(name + " must be a string that is not empty");
  out = json.get<std::string>();
  return Done{};
}

Status read_level_setting(const std::string& name, const Json& json, std::string& out) {
  return read_text_setting(name, json.is_number() ? Json(json.dump()) : json, out);
}

Status read_factors_setting(const Json& json, std::vector<client::DcFactor>& out) {
  if (!json.is_object()) return invalid(R"(factors must be an object such as {"west":3})");
  for (const auto& [dc, factor] : json.items()) {
    out.push_back({dc});
    if (Status read = read_number_setting("a factor", factor, out.back().factor); !read)
      return read;
  }
  return Done{};
}

Status read_homes_setting(const Json& json, std::vector<std::string>& out) {
  if (!json.is_array()) return invalid(R"(homes must be a list such as ["west"])");
  for (const Json& home : json) {
    if (Status read = read_text_setting("a home", home, out.emplace_back()); !read) return read;
  }
  return Done{};
}

Status read_setting(const std::string& name, const Json& json, client::KeyspaceSettings& out) {
  if (name == "replication_factor") {
    if (json == 0) return invalid("replication_factor must be 1 or more");
    return read_number_setting(name, json, out.replication_factor);
  }
  if (name == "factors") return read_factors_setting(json, out.factors);
  if (name == "homes") return read_homes_setting(json, out.homes);
  if (name == "conflict_rule") return read_text_setting(name, json, out.conflict_rule);
  if (name == "separator") return read_text_setting(name, json, out.separator);
  if (name == "read") return read_level_setting(name, json, out.read_level);
  if (name == "write") return read_level_setting(name, json, out.write_level);
  if (name == "ttl_ms") return read_number_setting(name, json, out.ttl_ms.emplace());
  if (name == "feed_bytes") return read_number_setting(name, json, out.feed_bytes.emplace());
  return invalid("there is no setting '" + key_text(name.substr(0, 64)) +
                 "'; there are replication_factor, factors, homes, conflict_rule, separator, read, "
                 "write, ttl_ms and feed_bytes");
}

}  // namespace

Json keyspace_json(const client::KeyspaceInfo& keyspace) {
  Json json = listed_json(
      keyspace, {.renamed = {{"name", "keyspace"}},
                 .first = {"keyspace", "id", "replication_factor", "later_factor", "conflict_rule",
                           "read", "write", "ttl_ms", "feed_bytes"},
                 .omitted = {"read_level", "write_level", "dropped_at_ms", "is_truncated"}});
  json["read"] = level_json(keyspace.read_level);
  json["write"] = level_json(keyspace.write_level);
  for (const char* name : {"later_factor", "ttl_ms", "feed_bytes"}) {
    if (json[name] == 0) json[name] = nullptr;
  }
  if (keyspace.separator.empty()) json["separator"] = nullptr;
  if (keyspace.dropped_at_ms != 0) {
    json["dropped_at"] = rfc3339_text({keyspace.dropped_at_ms});
    json["truncated"] = keyspace.is_truncated;
  }
  return json;
}

Json keyspaces_json(const std::vector<client::KeyspaceInfo>& keyspaces) {
  Json rows = Json::array();
  for (const client::KeyspaceInfo& keyspace : keyspaces) rows.push_back(keyspace_json(keyspace));
  return rows;
}

Result<client::KeyspaceSettings> keyspace_settings_of(const Json& json) {
  if (!json.is_object())
    return invalid(R"(the settings must be an object such as {"replication_factor":3})");
  client::KeyspaceSettings out;
  for (const auto& [name, value] : json.items()) {
    if (value.is_null()) continue;
    if (const Status read = read_setting(name, value, out); !read) return read.error();
  }
  return out;
}

}  // namespace parley::api
