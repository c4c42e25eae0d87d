#include "api/json/value_json.h"

#include <algorithm>
#include <deque>
#include <map>
#include <span>
#include <utility>

#include "api/json/row_json.h"
#include "base/collection.h"
#include "base/text.h"

namespace parley::api {
namespace {

// A field with concurrent values gets a list of them.
Json collection_json(ValueType type, const std::vector<ByteView>& strings, bool is_base64) {
  const auto text = [is_base64](ByteView one) { return is_base64 ? to_base64(one) : Bytes(one); };
  if (!has_fields(type)) {
    Json::array_t members;
    members.reserve(strings.size());
    for (const ByteView member : strings) members.emplace_back(text(member));
    return members;
  }
  Json::object_t fields;
  fields.reserve(strings.size() / 2);
  // Inserting by name would search all earlier fields.
  for (std::size_t i = 0; i + 1 < strings.size(); i += 2) {
    if (i == 0 || strings[i] != strings[i - 2]) {
      fields.emplace_back(text(strings[i]), text(strings[i + 1]));
      continue;
    }
    Json& values = fields.back().second;
    if (values.is_string()) values = Json::array({std::move(values)});
    values.push_back(text(strings[i + 1]));
  }
  return fields;
}

const char* value_field_of(const Json& object) {
  return object.contains("value") ? "value" : "value_base64";
}

// Leaves the first value of each field in the map, so that a program always finds strings there.
void split_off_siblings(Json& object) {
  Json& map = object.at(value_field_of(object));
  if (!map.is_object()) return;
  Json::object_t siblings;
  for (auto& [field, value] : map.get_ref<Json::object_t&>()) {
    if (!value.is_array()) continue;
    siblings.emplace_back(field, std::move(value));
    value = siblings.back().second.front();
  }
  if (!siblings.empty()) object["siblings"] = std::move(siblings);
}

// The reverse of split_off_siblings().
Result<Json> with_siblings(Json map, const Json& siblings) {
  const Error wrong = invalid(
      "'siblings' must give fields of the map a list each, which begins with the field's value: "
      "to settle a field, take it out of 'siblings'");
  if (!map.is_object() || siblings.is_null()) return map;
  if (!siblings.is_object()) return wrong;
  std::map<std::string_view, Json*> values;
  for (auto& [field, value] : map.get_ref<Json::object_t&>()) values.emplace(field, &value);
  for (const auto& [field, list] : siblings.get_ref<const Json::object_t&>()) {
    const auto found = values.find(field);
    if (found == values.end() || !list.is_array() || list.empty() || list.front() != *found->second)
      return wrong;
    *found->second = list;
  }
  return map;
}

Error wrong_shape(ValueType type) {
  if (type == ValueType::Counter)
    return invalid("the value of a counter must be a whole number of 64 bits");
  if (!has_fields(type))
    return invalid(R"(the value of a set must be a list of strings, such as ["a","7"])");
  return invalid(std::string("the value of a ") + to_text(type) +
                 R"( must be an object of strings, such as {"age":"7"})");
}

Result<ValueType> type_field_of(const Json& object) {
  const auto field = object.find("type");
  if (field == object.end() || field->is_null()) return ValueType::String;
  const auto type = parse_value_type(
      field->is_string() ? lower_case(trimmed(field->get_ref<const std::string&>())) : "");
  if (!type)
    return invalid(std::string("a value is a ") + kTypeNames + ", and this 'type' is not known");
  return *type;
}

Result<Bytes> stored_counter(const Json& json, bool is_base64) {
  Bytes text = json.is_string() ? json.get<std::string>() : json_text(json);
  if (is_base64 || !decode_collection(ValueType::Counter, text))
    return wrong_shape(ValueType::Counter);
  return text;
}

std::size_t count_fields(ValueType type, ByteView stored) {
  const auto strings = decode_collection(type, stored);
  std::size_t count = 0;
  for (std::size_t i = 0; strings && i < strings->size(); i += 2)
    count += i == 0 || (*strings)[i] != (*strings)[i - 2] ? 1 : 0;
  return count;
}

}  // namespace

void put_in_one_field(Json& object, const client::Value& value, bool forces_base64) {
  if (value.type != ValueType::String) {
    object["type"] = to_text(value.type);
    if (const auto strings = decode_collection(value.type, value.value)) {
      if (value.type == ValueType::Counter) {
        object["value"] = integer_json(std::stoll(value.value));
        return;
      }
      const bool is_base64 = forces_base64 || !std::ranges::all_of(*strings, is_utf8);
      object[is_base64 ? "value_base64" : "value"] =
          collection_json(value.type, *strings, is_base64);
      return;
    }
  }
  if (!forces_base64) return put_bytes(object, "value", value.value);
  object["value_base64"] = to_base64(value.value);
}

void put_value(Json& object, const client::Value& value, bool forces_base64) {
  put_in_one_field(object, value, forces_base64);
  // Base64 is forced on a line that is too long, which must not have a value twice.
  if (value.type == ValueType::CrdtMap && !forces_base64) split_off_siblings(object);
}

Result<Bytes> stored_collection(ValueType type, const Json& json, bool is_base64) {
  if (type == ValueType::Counter) return stored_counter(json, is_base64);
  const bool is_object = has_fields(type);
  if (is_object ? !json.is_object() : !json.is_array()) return wrong_shape(type);
  if (json.empty() && !is_crdt(type))
    return invalid(std::string("a ") + to_text(type) + " cannot be empty");
  std::vector<ByteView> strings;
  strings.reserve(json.size() * (is_object ? 2 : 1));
  for (auto item = json.begin(); item != json.end(); ++item) {
    const bool is_list = type == ValueType::CrdtMap && item->is_array() && !item->empty();
    for (const Json& one :
         is_list ? std::span(item->get_ref<const Json::array_t&>()) : std::span(&*item, 1)) {
      if (!one.is_string()) return wrong_shape(type);
      if (is_object) strings.emplace_back(item.key());
      strings.emplace_back(one.get_ref<const std::string&>());
    }
  }
  std::deque<Bytes> decoded;
  for (std::size_t i = 0; is_base64 && i < strings.size(); ++i) {
    auto bytes = from_base64(std::string(strings[i]));
    if (!bytes) return invalid("each string in value_base64 must be base64");
    strings[i] = decoded.emplace_back(std::move(*bytes));
  }
  Bytes stored = encode_collection(type, strings);
  if (!is_object || count_fields(type, stored) == json.size()) return stored;
  return invalid(std::string("a field of the ") + to_text(type) + " is there twice");
}

Result<std::optional<TypedValue>> take_value(const Json& object, bool is_foreign) {
  auto bytes = take_bytes(object, "value");
  const auto type = type_field_of(object);
  if (bytes) {
    std::optional<Bytes>& found = *bytes;
    if (!found) return std::optional<TypedValue>();
    if (is_foreign || !type || *type != ValueType::Counter)
      return std::optional(TypedValue{std::move(*found)});
  }
  const bool is_base64 = object.contains("value_base64");
  if (is_base64 && object.contains("value")) return bytes.error();
  if (!type || *type == ValueType::String) return bytes.error();
  const Json& given = object.at(value_field_of(object));
  const bool has_siblings = *type == ValueType::CrdtMap && object.contains("siblings");
  const Result<Json> whole = has_siblings ? with_siblings(given, object.at("siblings")) : Json();
  if (!whole) return whole.error();
  auto stored = stored_collection(*type, has_siblings ? *whole : given, is_base64);
  if (!stored) return stored.error();
  return std::optional(TypedValue{std::move(*stored), *type});
}

Status check_type_field(const Json& object) {
  const auto type = type_field_of(object);
  if (!type) return type.error();
  if (*type != ValueType::CrdtMap && object.contains("siblings"))
    return invalid("the field 'siblings' must stand beside the value of a crdt-map");
  if (*type == ValueType::String) return Done{};
  const auto value = object.find(value_field_of(object));
  if (value == object.end()) return invalid("the field 'type' must stand beside a value");
  if (*type != ValueType::Counter && !value->is_structured()) return wrong_shape(*type);
  return Done{};
}

Json values_json(const std::vector<client::Value>& values) {
  constexpr std::size_t kMaxFields = 5;
  Json out = Json::array();
  for (const client::Value& value : values) {
    Json row = Json::object();
    row.get_ref<Json::object_t&>().reserve(kMaxFields);  // growing would copy the value
    put_value(row, value);
    row["version"] = value.version;
    put_expiry(row, value.expires);
    if (value.expires.millis != 0) row["ttl_ms"] = value.ttl_ms;
    out.push_back(std::move(row));
  }
  return out;
}

std::string value_text(const client::Value& value) {
  if (is_plain_text(value.type)) return value.value;
  Json json;
  put_in_one_field(json, value);
  return json_text(json.contains("value") ? json.at("value") : json);
}

Json integer_json(std::int64_t number) {
  constexpr std::int64_t kInexact = std::int64_t{1} << 53;
  return number > -kInexact && number < kInexact ? Json(number) : Json(std::to_string(number));
}

Json reply_json(const CommandReply& reply) {
  using Kind = CommandReply::Kind;
  switch (reply.kind) {
    case Kind::Nil: return nullptr;
    case Kind::Integer: return integer_json(reply.integer);
    case Kind::Error: return Json::object({{"error", reply.text}});
    case Kind::String:
    case Kind::Status:
      if (is_utf8(reply.text)) return reply.text;
      return Json::object({{"base64", to_base64(reply.text)}});
    case Kind::Array:
    case Kind::Map:
    case Kind::Set: break;
  }
  const bool is_map = reply.kind == Kind::Map;
  Json list = Json::array();
  for (std::size_t i = 0; i < reply.items.size(); ++i) {
    if (is_map && i % 2 == 0) list.push_back(Json::array());
    (is_map ? list.back() : list).push_back(reply_json(reply.items[i]));
  }
  return list;
}

Json apply_json(const client::ApplyResult& result) {
  Json json = put_json(result);
  if (result.outcome == client::Outcome::Ok) {
    json["changed"] = result.has_changed;
    Json& replies = json["replies"] = Json::array();
    for (const CommandReply& reply : result.replies) replies.push_back(reply_json(reply));
  } else if (result.error && result.error->code == ErrorCode::ConditionFailed) {
    json["found"] = !result.values.empty();
    json["values"] = values_json(result.values);
  }
  return json;
}

Json batch_json(const client::BatchResult& result) {
  Json json = {{"outcome", put_json(result).at("outcome")},
               {"op_id", result.op.is_nil() ? Json() : Json(to_text(result.op))},
               {"level", level_json(result.level)}};
  if (result.outcome == client::Outcome::Unknown) json["will_finish"] = result.will_finish;
  return json;
}

Json event_json(const client::FeedEvent& event) {
  using Kind = client::FeedEvent::Kind;
  Json json;
  if (event.kind != Kind::Change) {
    json["event"] = event.kind == Kind::Reset ? "reset" : "synced";
    return json;
  }
  json["event"] = event.values.empty() ? "delete" : "put";
  put_bytes(json, "key", event.key);
  json["values"] = values_json(event.values);
  json["context"] = to_base64url(event.context);
  return json;
}

}  // namespace parley::api
