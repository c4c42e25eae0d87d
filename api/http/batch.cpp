#include "api/http/batch.h"

#include <algorithm>
#include <array>
#include <utility>

#include "api/http/kv_reply.h"
#include "api/http/query.h"
#include "api/json/row_json.h"
#include "api/rows/rows.h"
#include "base/text.h"

namespace parley::api {
namespace {

// JSON values in a whole batch, where an item without siblings has up to eleven, and in one line.
constexpr std::size_t kValuesMost = 13 * kRequestsMost, kLineValuesMost = 1000;
constexpr std::size_t kQueryBytesMost = 1_KiB;  // it is read again for each item
constexpr std::size_t kBlankRowsMost = 10 * kRequestsMost;

// Discarded if it is no JSON. TooLarge: what is past so many values was not kept.
Result<Json> parse(std::string_view text, std::size_t values_most) {
  std::size_t events = 0;  // two of each list and object, and of each field
  const auto counted = [&](int, Json::parse_event_t, const Json&) {
    return ++events <= 2 * values_most;
  };
  Json json = Json::parse(text, counted, false);
  if (events > 2 * values_most) return Error{ErrorCode::TooLarge, "it has too many values"};
  return json;
}

// What the same request has in its path, its parameters and its headers.
Status read_fields(const Json& item, std::string& query, KvHeaders& headers) {
  constexpr std::array<std::string_view, 7> kParameters = {
      "level", "timeout", "durability", "blind", "replace", "inspect", "endpoints"};
  constexpr std::array<std::string_view, 6> kElsewhere = {"method", "key",          "key_base64",
                                                          "value",  "value_base64", "values"};
  for (const auto& [name, value] : item.items()) {
    if (std::find(kElsewhere.begin(), kElsewhere.end(), name) != kElsewhere.end()) continue;
    const std::string text = value.is_string() ? value.get<std::string>() : value.dump();
    if (name == "context") {
      headers.context = text;
    } else if (name == "op_id") {
      headers.op_id = text;
    } else if (std::find(kParameters.begin(), kParameters.end(), name) != kParameters.end()) {
      query += "&" + name + "=" + uri_encoded(text);
    } else {
      return invalid("there is no field '" + name.substr(0, 64) + "'");
    }
  }
  return Done{};
}

Result<KvVerb> verb_of(const Json& item) {
  const auto found = item.find("method");
  const bool writes =
      item.contains("value") || item.contains("value_base64") || item.contains("values");
  const Json method = found == item.end() ? Json(writes ? "PUT" : "GET") : *found;
  if (method == "GET") return KvVerb::Get;
  if (method == "PUT") return KvVerb::Put;
  if (method == "DELETE") return KvVerb::Delete;
  return invalid("method must be GET, PUT or DELETE");
}

// No value, one, or the several that an export lists for a key with siblings.
Result<std::vector<Bytes>> read_values(const Json& item) {
  std::vector<Bytes> values;
  auto single = take_bytes(item, "value");
  if (!single) return single.error();
  if (*single) values.push_back(std::move(**single));
  const auto list = item.find("values");
  if (list == item.end()) return values;
  if (!values.empty()) return invalid("value and values exclude each other");
  if (item.contains("op_id"))
    return invalid("an op-id names one write: it does not go with values");
  const Error wrong = invalid("values must be a list of objects with only a value each");
  if (!list->is_array() || list->empty()) return wrong;
  for (const Json& entry : *list) {
    auto value = take_bytes(entry, "value");
    if (!value) return value.error();
    if (!*value || entry.size() != 1) return wrong;
    values.push_back(std::move(**value));
  }
  return values;
}

Result<KvRequest> read_item(const std::string& path, std::string query, const Json& item,
                            Bytes& value) {
  if (!item.is_object()) return invalid("a request must be an object");
  const auto verb = verb_of(item);
  if (!verb) return verb.error();
  const auto key = take_bytes(item, "key");
  if (!key) return key.error();
  if (!*key) return invalid("there is no key");
  auto given = read_values(item);
  if (!given) return given.error();
  if (given->empty() == (*verb == KvVerb::Put)) return invalid("PUT takes a value, and only PUT");
  if (!given->empty()) {
    value = std::move(given->front());
    given->erase(given->begin());
  }
  KvHeaders headers;
  if (const Status read = read_fields(item, query, headers); !read) return read.error();
  auto request = read_kv_request(*verb, path + uri_encoded(**key) + "?" + query, headers);
  if (!request) return request;
  request->json = true;
  request->siblings = std::move(*given);
  return request;
}

Error too_many() {
  return {ErrorCode::TooLarge, "at most " + std::to_string(kRequestsMost) + " requests go in one"};
}

// One request a line. A line that is wrong is refused by itself.
Result<std::vector<BatchItem>> read_lines(const std::string& path, const std::string& query,
                                          std::string_view body) {
  std::vector<BatchItem> items;
  for (std::size_t number = 1; !body.empty(); ++number) {
    const std::string_view line = body.substr(0, body.find('\n'));
    body.remove_prefix(std::min(line.size() + 1, body.size()));
    if (trimmed(line).empty()) continue;
    if (items.size() == kRequestsMost) return too_many();
    const auto item = parse(line, kLineValuesMost);
    Bytes value;
    auto request = !item                  ? Result<KvRequest>(item.error())
                   : item->is_discarded() ? Result<KvRequest>(invalid("the line is no JSON"))
                                          : read_item(path, query, *item, value);
    items.push_back({std::move(request), std::move(value), number});
  }
  return items;
}

// One PUT a row. A row that is wrong is refused by itself.
Result<std::vector<BatchItem>> read_table(const std::string& path, const std::string& query,
                                          const std::string& named, std::string_view body) {
  const auto columns = read_columns(named);
  if (!columns) return invalid("columns wants two, as in sku,price");
  std::vector<BatchItem> items;
  if (trimmed(body).empty()) return items;
  const auto rows = read_csv_rows(body.substr(0, kStartBytes),
                                  {*columns,
                                   "give the option columns the names of those with keys and "
                                   "values, or 1,2 where no line names them",
                                   kBlankRowsMost});
  if (!rows) return rows.error();
  (*rows)->add(body);
  (*rows)->end();
  while (auto row = (*rows)->next()) {
    if (items.size() == kRequestsMost) return too_many();
    if (row->wrong == kTooManyBlankRows) return invalid(row->wrong + ": take them out");
    if (!row->wrong.empty()) {
      items.push_back({invalid(row->wrong), {}, row->line});
      continue;
    }
    auto request = read_kv_request(KvVerb::Put, path + uri_encoded(row->key) + "?" + query, {});
    items.push_back({std::move(request), std::move(row->values.front()), row->line});
  }
  return items;
}

Result<std::vector<BatchItem>> read_list(const std::string& path, const std::string& query,
                                         std::string_view body) {
  const auto json = parse(body, kValuesMost);
  if (!json) return json.error();
  const bool sound = json->is_object() && json->size() == 1 && json->contains("requests") &&
                     json->at("requests").is_array();
  if (!sound) return invalid("the body must be JSON: {\"requests\":[...]}");
  const Json& requests = json->at("requests");
  if (requests.size() > kRequestsMost) return too_many();
  std::vector<BatchItem> items;
  for (const Json& item : requests) {
    Bytes value;
    auto request = read_item(path, query, item, value);
    items.push_back({std::move(request), std::move(value)});
  }
  return items;
}

}  // namespace

std::optional<std::string_view> batch_keyspace(std::string_view target) {
  const std::string_view path = target.substr(0, target.find('?'));
  if (!path.starts_with(kKeysPath)) return std::nullopt;
  const std::string_view keyspace = path.substr(kKeysPath.size());
  if (keyspace.empty() || keyspace.find('/') != keyspace.npos) return std::nullopt;
  return keyspace;
}

Result<std::vector<BatchItem>> read_batch(std::string_view target, std::string_view body) {
  const std::string path = std::string(kKeysPath) + std::string(*batch_keyspace(target)) + "/";
  std::string query(query_of(target));
  const auto format = take_parameter(query, "format"), columns = take_parameter(query, "columns");
  if (!format || !columns) return format ? columns.error() : format.error();
  if (query.size() > kQueryBytesMost) return invalid("the parameters are too long");
  if (body.starts_with("\xff\xfe") || body.starts_with("\xfe\xff")) {
    return invalid("this is UTF-16: save it as UTF-8, or give it to parley import");
  }
  if (body.starts_with(kByteOrderMark)) body.remove_prefix(kByteOrderMark.size());
  if (*format == "csv") return read_table(path, query, *columns, body);
  if (!columns->empty()) return invalid("only the format csv has columns");
  if (*format == "jsonl") return read_lines(path, query, body);
  if (format->empty() || *format == "json") return read_list(path, query, body);
  return invalid("format must be json, jsonl or csv");
}

void BatchReply::add(const HttpReply& answer, bool was_read, std::size_t line) {
  HttpReply late;
  const HttpReply* told = &answer;
  if (is_full() && was_read) {
    late = refusal_reply({ErrorCode::Overloaded, "the answer is full: ask for this key again"});
    told = &late;
  }
  const std::string_view body = told->body;
  text_ += std::string(count_++ == 0 ? "" : ",") + "{\"status\":" + std::to_string(told->status);
  if (line > 0) text_ += ",\"line\":" + std::to_string(line);
  text_ += ",\"body\":";
  text_ += body.substr(0, body.find_last_not_of('\n') + 1);
  text_ += "}";
}

HttpReply BatchReply::take() { return {200, kJsonType, std::move(text_) + "]}\n"}; }

}  // namespace parley::api
