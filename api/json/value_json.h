// Values of any type, and the replies of commands, as JSON. Pure.
//
// A hash is an object of strings, and a set is a list of strings. If one of the strings is not
// UTF-8, all of them are base64, and the field is value_base64. A CRDT set is like a set, and a
// counter is what integer_json() gives.
//
// A CRDT map is like a hash. If fields have concurrent values, "siblings" stands beside it, with a
// list of all values for each of them. Where there is room for only one field, as in a cell of CSV,
// these lists stand in the map itself. Both forms are read.
#pragma once

#include <optional>
#include <vector>

#include "api/json/result_json.h"
#include "base/command.h"

namespace parley::api {

struct TypedValue {
  Bytes value;  // in its stored form
  ValueType type = ValueType::String;
};

inline constexpr const char* kTypeNames = "string, hash or set, or a counter, crdt-set or crdt-map";

// Its stored form is what people read.
constexpr bool is_plain_text(ValueType type) {
  return type == ValueType::String || type == ValueType::Counter;
}

// Under value or value_base64, after "type" unless it is a string.
void put_value(Json& object, const client::Value& value, bool forces_base64 = false);
// The same without "siblings".
void put_in_one_field(Json& object, const client::Value& value, bool forces_base64 = false);
// The reverse. nullopt: neither field is there. Beside a string "type" can only mean a counter,
// and nothing in a foreign object, since other programs have fields of that name. All errors are
// InvalidArgument.
Result<std::optional<TypedValue>> take_value(const Json& object, bool is_foreign = false);
// Of what stands under either field.
Result<Bytes> stored_collection(ValueType type, const Json& json, bool is_base64);
// For objects that have only Parley's fields: "type" must fit the value, if it is there.
Status check_type_field(const Json& object);
// With versions and expiry, as in the answer to a read.
Json values_json(const std::vector<client::Value>& values);
// For people: a string or counter as it is, and other types as JSON on one line.
std::string value_text(const client::Value& value);

// A number, or a decimal string from 2^53 on, where many parsers would round it.
Json integer_json(std::int64_t number);
// null, an integer as above, a string, {"base64":..} for one that is not UTF-8, {"error":..}, or a
// list. A map is a list of [name, value].
Json reply_json(const CommandReply& reply);
// The receipt of put_json(), with "changed" and "replies" if it is ok, and with "found" and
// "values" if a condition has failed.
Json apply_json(const client::ApplyResult& result);
// "outcome", "op_id" (null if it got none), "level", and with unknown "will_finish".
Json batch_json(const client::BatchResult& result);
// "event" is put, delete, reset or synced. The first two have the key, and "values" and "context"
// as in the answer to a read.
Json event_json(const client::FeedEvent& event);

}  // namespace parley::api
