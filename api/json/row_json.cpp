#include "api/json/row_json.h"

#include <algorithm>
#include <utility>

#include "api/json/value_json.h"

namespace parley::api {

void put_bytes(Json& object, const std::string& name, const Bytes& bytes) {
  if (is_utf8(bytes)) {
    object[name] = bytes;
  } else {
    object[name + "_base64"] = to_base64(bytes);
  }
}

std::optional<Bytes> from_base64(std::string text) {
  std::replace(text.begin(), text.end(), '+', '-');
  std::replace(text.begin(), text.end(), '/', '_');
  while (text.ends_with('=')) text.pop_back();
  return from_base64url(text);
}

Result<std::optional<Bytes>> take_bytes(const Json& object, const std::string& name) {
  const auto invalid = [](std::string why) {
    return Error{ErrorCode::InvalidArgument, std::move(why)};
  };
  const auto text = object.find(name), coded = object.find(name + "_base64");
  if (text != object.end() && coded != object.end()) return invalid("there are two of " + name);
  const auto& found = text != object.end() ? text : coded;
  if (found == object.end()) return std::optional<Bytes>();
  if (!found->is_string()) return invalid(found.key() + " must be a string");
  const auto& string = found->get_ref<const std::string&>();
  if (found == text) return std::optional<Bytes>(string);
  auto bytes = from_base64(string);
  if (!bytes) return invalid(found.key() + " is no base64");
  return std::optional<Bytes>(std::move(*bytes));
}

void put_expiry(Json& object, WallTime expires) {
  if (expires.millis != 0) object["expires_at"] = rfc3339_text(expires);
}

Result<std::optional<Expiry>> take_expiry(const Json& object) {
  std::optional<Expiry> out;
  for (const char* name : {"ttl", "expires_at"}) {
    const auto field = object.find(name);
    if (field == object.end() || field->is_null()) continue;
    const std::string text = field->is_string() ? field->get<std::string>() : json_text(*field);
    if (const Status read = read_expiry_field(name, text, out); !read) return read.error();
  }
  return out;
}

Status read_expiry_field(const std::string& name, std::string_view text,
                         std::optional<Expiry>& out) {
  if (out) return invalid("give only one ttl or expires_at");
  const auto expiry = name == "ttl" ? parse_ttl(text) : parse_expiry_time(text);
  if (!expiry) return invalid(name + ": " + expiry.error().message);
  out = *expiry;
  return Done{};
}

Json row_json(const client::ScannedKey& row, bool forces_base64) {
  const auto put_one = [forces_base64](Json& object, const client::Value& value) {
    put_value(object, value, forces_base64);
    put_expiry(object, value.expires);
  };
  Json json;
  put_bytes(json, "key", row.key);
  if (row.values.size() == 1) put_one(json, row.values.front());
  if (row.values.size() <= 1) return json;
  Json values = Json::array();
  for (const client::Value& value : row.values) {
    Json one;
    put_one(one, value);
    values.push_back(std::move(one));
  }
  json["values"] = std::move(values);
  return json;
}

}  // namespace parley::api
