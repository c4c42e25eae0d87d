#include "api/http/json_body.h"

#include <utility>

#include "api/json/value_json.h"
#include "api/rows/json_rows.h"

namespace parley::api {
namespace {

constexpr std::size_t kMaxBodyValues = 64;  // as parse_json() counts them

Error wrong_body(KvVerb verb, const std::string& why) {
  return invalid(why +
                 (verb == KvVerb::Put
                      ? R"(; a PUT with format=json takes JSON such as {"value":"...",)"
                      : "; a DELETE with a body takes JSON such as {") +
                 R"("context":"..."})");
}

Status read_context_field(const Json& field, KvRequest& request) {
  if (!field.is_string()) return invalid("the field 'context' must be a string");
  if (request.runs_commands()) return context_beside_commands();
  if (request.has_context_header)
    return invalid("give the context in Parley-Context or in the body, not in both");
  return read_context(field.get_ref<const std::string&>(), request);
}

Result<Bytes> read_value(const Json& json, KvRequest& request) {
  if (const Status fits = check_type_field(json); !fits) return fits.error();
  auto taken = take_value(json);
  if (!taken) return taken.error();
  std::optional<TypedValue>& typed = *taken;
  if (!typed) return wrong_body(request.verb, "the body has no value");
  if (typed->type != ValueType::String && request.runs_commands())
    return invalid("a PUT with a condition takes only a string: POST commands instead");
  request.type = typed->type;
  return std::move(typed->value);
}

Result<Bytes> read_fields(std::string_view body, KvRequest& request) {
  const bool is_put = request.verb == KvVerb::Put;
  if (!is_put && body.empty()) return Bytes();
  const auto json = parse_json(body, kMaxBodyValues);
  if (!json) return wrong_body(request.verb, "the body: " + json.error().message);
  if (!json->is_object()) return wrong_body(request.verb, "the body is no object");
  for (const auto& [name, field] : json->items()) {
    if (name == "context") {
      if (const Status read = read_context_field(field, request); !read) return read.error();
    } else if (!is_put || (name != "value" && name != "value_base64" && name != "type" &&
                           name != "siblings")) {
      return wrong_body(request.verb, unknown_field_text(name));
    }
  }
  return is_put ? read_value(*json, request) : Bytes();
}

}  // namespace

Result<Bytes> read_json_body(std::string_view body, KvRequest& request) {
  auto value = read_fields(body, request);
  if (!value) return value;
  if (const Status fits = check_replacement(request); !fits) return fits.error();
  return value;
}

}  // namespace parley::api
