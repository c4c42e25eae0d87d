// The JSON object of a struct has the fields of its list (api/schema/admin_fields.h), under their
// names and in their order. A caller only states where the released JSON differs from that, so a
// new field shows by itself.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "api/json/result_json.h"
#include "api/schema/admin_fields.h"

namespace parley::api {

struct JsonShape {
  std::map<std::string, std::string> renamed = {};  // from the list's name to the key
  std::vector<const char*> first = {};  // these keys lead, and are null unless they are set
  std::vector<const char*> omitted = {};
};

// These structs have a shape of their own wherever they stand (cluster_json.cpp).
Json field_json(const client::StatusRow& row);
Json field_json(const client::InspectRow& row);
Json field_json(const client::PurgeStatus& status);
Json field_json(const std::vector<client::DcFactor>& factors);

// A cluster without data centres shows none of their fields.
bool is_unused_dc_field(const std::string& name, const Json& value);

template <typename T>
Json field_json(const T& value);

template <typename T>
Json field_json(const std::vector<T>& rows) {
  Json out = Json::array();
  for (const T& row : rows) out.push_back(field_json(row));
  return out;
}

template <typename T>
Json listed_json(const T& value, const JsonShape& shape = {}) {
  auto names = wire::split_field_names(wire::FieldList<T>::kNames);
  for (std::string& name : names) {
    if (shape.renamed.contains(name)) name = shape.renamed.at(name);
  }
  Json out;
  for (const char* name : shape.first) out[name] = nullptr;
  wire::FieldList<T>::visit(value, [&](std::size_t position, const auto& member) {
    const std::string& name = names[position];
    Json field = field_json(member);
    if (out.contains(name) || !is_unused_dc_field(name, field)) out[name] = std::move(field);
  });
  for (const char* name : shape.omitted) out.erase(name);
  return out;
}

template <typename T>
Json field_json(const T& value) {
  if constexpr (requires { wire::FieldList<T>::kNames; })
    return listed_json(value);
  else
    return value;
}

}  // namespace parley::api
