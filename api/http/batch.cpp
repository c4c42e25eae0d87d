#include "api/http/batch.h"

#include <algorithm>
#include <array>
#include <utility>

#include "api/http/kv_reply.h"
#include "api/http/query.h"
#include "api/json/row_json.h"
#include "api/json/value_json.h"
#include "api/rows/foreign_fields.h"
#include "api/rows/json_rows.h"
#include "api/rows/repeated_keys.h"
#include "api/rows/text_decoder.h"
#include "base/text.h"

namespace parley::api {
namespace {

// JSON values in a whole batch, where an item without siblings has up to twenty, and in one line,
// where each of up to 1,024 siblings has up to five.
constexpr std::size_t kValuesMost = 20 * kRequestsMost, kLineValuesMost = 5200;
constexpr std::size_t kQueryBytesMost = 1_KiB;  // it is read again for each item
constexpr std::size_t kBlankRowsMost = 10 * kRequestsMost;

// What the same request has in its path, its parameters and its headers.
Status read_fields(const Json& item, std::string& query, KvHeaders& headers) {
  constexpr std::array<std::string_view, 13> kParameters = {
      "level", "timeout",  "durability", "blind",        "replace", "inspect",      "endpoints",
      "or",    "priority", "dc",         "before_write", "plain",   "marks_retries"};
  for (const auto& [name, value] : item.items()) {
    if (name == "method" || is_row_field(name)) continue;
    const std::string text = value.is_string() ? value.get<std::string>() : value.dump();
    if (name == "context") {
      headers.context = text;
    } else if (name == "at_least") {
      std::string& list = headers.at_least.emplace();
      for (const Json& token : value.is_array() ? value : Json::array({value})) {
        if (!token.is_string()) return invalid("at_least must be a context, or a list of contexts");
        list.append(token.get<std::string>()).append(",");
      }
    } else if (name == "op_id") {
      headers.op_id = text;
    } else if (name == "retry_age") {
      headers.retry_age = text;
    } else if (std::find(kParameters.begin(), kParameters.end(), name) != kParameters.end()) {
      query += "&" + name + "=" + uri_encoded(text);
    } else {
      return invalid(unknown_field_text(name));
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
  if (method == "PATCH") return KvVerb::Patch;
  return invalid("method must be GET, PUT, DELETE or PATCH");
}

// False: the object has none.
Result<bool> add_value_of(const Json& object, Row& row) {
  if (const Status fits = check_type_field(object); !fits) return fits.error();
  auto taken = take_value(object);
  if (!taken) return taken.error();
  std::optional<TypedValue>& one = *taken;
  if (!one) return false;
  row.values.push_back(std::move(one->value));
  row.types.push_back(one->type);
  return true;
}

// No value, one, or the several that an export lists for a key with siblings.
Result<Row> read_values(const Json& item) {
  Row row;
  const auto single = add_value_of(item, row);
  if (!single) return single.error();
  const auto list = item.find("values");
  if (list == item.end()) return row;
  if (*single) return invalid("value and values exclude each other");
  if (item.contains("op_id"))
    return invalid("an op-id names one write: it does not go with values");
  const Error wrong = invalid("values must be a list of objects with only a value each");
  if (!list->is_array() || list->empty()) return wrong;
  for (const Json& entry : *list) {
    const auto value = add_value_of(entry, row);
    if (!value) return value.error();
    const auto expiry = take_expiry(entry);
    if (!expiry) return expiry.error();
    if (!*value || entry.size() != 1 + entry.count("ttl") + entry.count("expires_at") +
                                       entry.count("type") + entry.count("siblings"))
      return wrong;
    row.expiries.push_back(*expiry);
  }
  return row;
}

// Returns the first value. Those without an expiry of their own get that of the request.
Bytes move_values(Row& row, KvRequest& request) {
  const auto expiry_of = [&row, common = request.expiry](std::size_t i) {
    return row.expiry_of(i) ? row.expiry_of(i) : common;
  };
  request.expiry = expiry_of(0);
  request.type = row.type_of(0);
  for (std::size_t i = 1; i < row.values.size(); ++i) {
    request.siblings.push_back({std::move(row.values[i]), expiry_of(i), row.type_of(i)});
  }
  return std::move(row.values.front());
}

Result<KvRequest> read_item(const std::string& path, std::string query, const Json& item,
                            Bytes& value, const std::optional<Expiry>& taken_expiry = {}) {
  if (!item.is_object()) return invalid("a request must be an object");
  const auto verb = verb_of(item);
  if (!verb) return verb.error();
  const auto key = take_bytes(item, "key");
  if (!key) return key.error();
  if (!*key) return invalid("there is no key");
  auto given = read_values(item);
  if (!given) return given.error();
  if (given->values.empty() == (*verb == KvVerb::Put))
    return invalid("PUT takes a value, and only PUT");
  const auto expiry = taken_expiry ? taken_expiry : take_expiry(item);
  if (!expiry) return expiry.error();
  if (*expiry && *verb != KvVerb::Put && *verb != KvVerb::Patch)
    return invalid("only PUT and PATCH take an expiry");
  KvHeaders headers;
  if (const Status read = read_fields(item, query, headers); !read) return read.error();
  auto request = read_kv_request(*verb, path + uri_encoded(**key) + "?" + query, headers);
  if (!request) return request;
  request->json = true;
  if (*expiry) request->expiry = *expiry;
  if (*verb == KvVerb::Put) value = move_values(*given, *request);
  return request;
}

Error too_many() {
  return {ErrorCode::TooLarge,
          "at most " + std::to_string(kRequestsMost) + " requests go in one: send them in parts"};
}

// One request an object, and a wrong one is refused by itself. Without a method it is a row.
Result<BatchBody> read_lines(const std::string& path, const std::string& query,
                             std::string_view body, const ImportOptions& options) {
  if (options.null_text) return invalid("only the formats csv and tsv take null");
  BatchBody out;
  JsonItems items;
  items.add(body);
  items.end();
  std::optional<std::uint64_t> database;
  for (std::size_t count = 0; const auto item = items.next(); ++count) {
    if (count == kRequestsMost) return too_many();
    auto json = parse_item(*item, options.max_line_values);
    if (!json && count == 0 && item->is_alone && !item->text.starts_with('{'))
      json = invalid(json.error().message + "; CSV needs " + options.spell("format", "csv"));
    const bool is_row = json && !json->contains("method");
    std::optional<Expiry> expiry;
    if (is_row) {
      const auto is_wanted = adopt_fields(*json, options, expiry, database);
      if (is_wanted && !*is_wanted) continue;
      if (!is_wanted) json = is_wanted.error();
    }
    if (!json && is_doubt(json.error())) return invalid(at_line(item->line, json.error().message));
    Bytes value;
    auto request = json ? read_item(path, query, *json, value, expiry) : json.error();
    out.items.push_back({std::move(request), std::move(value), item->line, is_row});
  }
  return out;
}

// One PUT a row. A row that is wrong is refused by itself.
Result<BatchBody> read_puts(const std::string& path, const std::string& query,
                            std::string_view body, RowReader& rows) {
  BatchBody out;
  rows.add(body);
  rows.end();
  while (auto row = rows.next()) {
    if (out.items.size() == kRequestsMost) return too_many();
    if (row->is_fatal) return invalid(at_line(row->line, row->wrong));
    if (!row->wrong.empty()) {
      out.items.push_back({invalid(row->wrong), {}, row->line});
      continue;
    }
    auto request = read_kv_request(KvVerb::Put, path + uri_encoded(row->key) + "?" + query, {});
    Bytes value = request ? move_values(*row, *request) : Bytes();
    out.items.push_back({std::move(request), std::move(value), row->line, true});
  }
  return out;
}

bool begins_as_request_list(std::string_view body) {
  body = trimmed(body);
  return body.starts_with('{') && trimmed(body.substr(1)).starts_with("\"requests\"");
}

Result<BatchBody> read_list(const std::string& path, const std::string& query,
                            std::string_view body) {
  const auto json = parse_json(body, kValuesMost);
  if (!json && json.error().code == ErrorCode::TooLarge) return json.error();
  const bool sound = json && json->is_object() && json->size() == 1 && json->contains("requests") &&
                     json->at("requests").is_array();
  if (!sound) {
    return invalid(
        "the body must be JSON: {\"requests\":[...]}; " +
        (!json && begins_as_request_list(body)
             ? json.error().message
             : "rows need their Content-Type, or format=jsonl for any JSON, or format=csv"));
  }
  const Json& requests = json->at("requests");
  if (requests.size() > kRequestsMost) return too_many();
  BatchBody out;
  for (const Json& item : requests) {
    Bytes value;
    auto request = read_item(path, query, item, value);
    out.items.push_back({std::move(request), std::move(value)});
  }
  return out;
}

// A list of requests is known by its beginning, whatever type its sender claims.
std::string format_of_body(std::string_view content_type, std::string_view body) {
  if (begins_as_request_list(body)) return "json";
  const std::string type = lower_case(trimmed(content_type.substr(0, content_type.find(';'))));
  if (type.ends_with("csv")) return "csv";
  if (type == "text/tab-separated-values") return "tsv";
  const bool has_lines =
      type.ends_with("ndjson") || type.ends_with("jsonl") || type.ends_with("jsonlines");
  return has_lines ? "jsonl" : "json";
}

Result<ImportOptions> take_import_options(std::string& query, const BatchSource& source) {
  ImportWords words;
  if (("&" + query).contains("&null=")) words.null_text.emplace();
  std::string null_text;
  for (const auto& [name, word] : {std::pair{"columns", &words.columns},
                                   {"separator", &words.separator},
                                   {"quoting", &words.quoting},
                                   {"header", &words.header},
                                   {"encoding", &words.encoding},
                                   {"expiry", &words.expiry},
                                   {"db", &words.db},
                                   {"null", &null_text}}) {
    auto given = take_parameter(query, name);
    if (!given) return given.error();
    *word = std::move(*given);
  }
  if (words.null_text) words.null_text = null_text;
  ImportOptions options;
  options.before_name = "";
  options.after_name = source.is_redis ? " " : "=";
  options.may_have_lost_line_ends = !source.is_redis;
  options.max_blank_rows = kBlankRowsMost;
  options.max_line_values = kLineValuesMost;
  if (const Status read = options.read(words); !read) return read.error();
  return options;
}

Result<BatchBody> read_text(const std::string& path, const std::string& query,
                            std::string_view text, const std::string& format_name,
                            ImportOptions options) {
  if (format_name == "json") {
    auto list = read_list(path, query, text);
    if (!list || options.columns.empty() || options.columns == read_columns("key,value"))
      return list;
    return invalid("the format json has no columns");
  }
  const auto format = row_format_of(format_name);
  if (!format) return invalid("format must be json, jsonl, csv or tsv");
  if (trimmed(text).empty()) return BatchBody{};
  const bool is_json = format == RowFormat::JsonLines;
  if (is_json && options.columns.empty()) return read_lines(path, query, text, options);
  if (format == RowFormat::Tsv && options.separator == 0) options.separator = '\t';
  const std::string_view start = text.substr(0, kStartBytes);
  if (is_json && options.places()) return invalid("only the format csv has columns with numbers");
  const auto rows = is_json ? read_json_rows(start, options) : read_csv_rows(start, options);
  return rows ? read_puts(path, query, text, **rows) : rows.error();
}

Status take_total_timeout(std::string& query, std::optional<Duration>& out) {
  const auto text = take_parameter(query, "total_timeout");
  if (!text) return text.error();
  if (text->empty() || read_timeout(*text, out)) return Done{};
  return invalid("total_timeout must be a duration of 1ms or more, such as 1500ms");
}

Status mark_retries(std::string_view age_text, BatchBody& batch) {
  RetryAge age;
  if (Status read = read_retry_age(age_text, age); !read) return read;
  const auto lacks_op = [](const BatchItem& one) {
    return one.request && one.request->op.is_nil();
  };
  if (std::ranges::all_of(batch.items, lacks_op))
    return invalid("the retry age needs the op-ids that the first attempt had, in the field op_id");
  for (BatchItem& item : batch.items) {
    if (item.request && !lacks_op(item) && !item.request->options.retry_age)
      item.request->options.retry_age = age;
  }
  return Done{};
}

// It may come without a value, as other switches do.
Result<bool> take_last_wins(std::string& query) {
  if (const auto at = ("&" + query + "&").find("&last_wins&"); at != query.npos)
    query.insert(at + std::string_view("last_wins").size(), "=");
  if (!("&" + query).contains("&last_wins=")) return false;
  const auto text = take_parameter(query, "last_wins");
  bool is_on = false;
  const Status read = text ? read_switch("last_wins", *text, is_on) : text.error();
  return read ? Result<bool>(is_on) : read.error();
}

// Rows with a context or `blind` say themselves what is to happen.
void plan_rows(BatchBody& batch, bool last_wins, const ImportOptions& options) {
  RepeatedKeys repeated;
  for (BatchItem& item : batch.items) {
    const bool is_row = std::exchange(item.keeps_other_value, false);
    if (!is_row || !item.request || item.request->verb != KvVerb::Put ||
        !item.request->reads_first())
      continue;
    item.keeps_other_value = !item.request->replace;
    std::vector<Bytes> values = {item.value};
    for (const auto& one : item.request->siblings) values.push_back(one.value);
    const std::size_t earlier = repeated.add(item.line, item.request->key, values);
    if (earlier > 0 && !(last_wins && item.request->replace))
      item.conflict = "not written: " + repeated_key_text(earlier, options);
  }
}

}  // namespace

std::optional<std::string_view> batch_keyspace(std::string_view target) {
  const std::string_view path = target.substr(0, target.find('?'));
  if (!path.starts_with(kKeysPath)) return std::nullopt;
  const std::string_view keyspace = path.substr(kKeysPath.size());
  if (keyspace.empty() || keyspace.find('/') != keyspace.npos) return std::nullopt;
  return keyspace;
}

Result<BatchBody> read_batch(std::string_view target, std::string_view body,
                             const BatchSource& source) {
  const std::string path = std::string(kKeysPath) + std::string(*batch_keyspace(target)) + "/";
  std::string query(query_of(target));
  auto format = take_parameter(query, "format");
  const auto options = take_import_options(query, source);
  if (!format || !options) return format ? options.error() : format.error();
  const auto last_wins = take_last_wins(query);
  if (!last_wins) return last_wins.error();
  std::optional<Duration> total_timeout;
  if (const Status read = take_total_timeout(query, total_timeout); !read) return read.error();
  if (query.size() > kQueryBytesMost) return invalid("the parameters are too long");
  const auto text = decode_text(body, kBatchBytesMost, *options);
  if (!text) return text.error();
  if (format->empty()) format = format_of_body(source.content_type, *text);
  auto batch = read_text(path, query, *text, *format, *options);
  if (!batch) return batch;
  for (const auto& item : batch->items) {
    if (item.request && item.request->options.trace)
      return invalid("trace is only for a request that is sent by itself");
  }
  if (source.retry_age) {
    if (const Status marked = mark_retries(*source.retry_age, *batch); !marked)
      return marked.error();
  }
  plan_rows(*batch, *last_wins, *options);
  batch->total_timeout = total_timeout;
  batch->unpacked_bytes = text->size() - std::min(text->size(), body.size());
  return batch;
}

HttpReply BatchReply::left_out() {
  return refusal_reply({ErrorCode::Overloaded, "the answer is full: ask for this key again"});
}

void BatchReply::add(const HttpReply& answer, bool was_read, std::size_t line) {
  HttpReply late;
  const HttpReply* told = &answer;
  if (is_full() && was_read) {
    late = left_out();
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
