// The C++ client for cpp_client.py: reads one call from each line of JSON, and prints its result.
// usage: cpp_client ENDPOINTS TIMEOUT_MS LEARN_RING KEYSPACE
#include <iostream>
#include <nlohmann/json.hpp>

#include "api/client.h"

namespace parley::client {
namespace {

using Json = nlohmann::json;

Json exchange_line(const Json& out) {
  std::cout << out << std::endl;
  std::string line;
  return std::getline(std::cin, line) ? Json::parse(line) : Json();
}

std::optional<Bytes> hex_field(const Json& in, const char* name) {
  return in.contains(name) ? from_hex(in[name].get<std::string>()) : std::nullopt;
}

OpId op_field(const Json& in) {
  return OpId::from_bytes(hex_field(in, "op_id").value_or("")).value_or(OpId{});
}

RetryAge retry_age_field(const Json& in) {
  if (!in.contains("retry_age")) return std::nullopt;
  return std::chrono::floor<Duration>(std::chrono::duration<double>(in["retry_age"].get<double>()));
}

template <typename T>
Json result_json(const T& result) {
  if (result.error)
    return {{"error", result.error->message}, {"unknown", result.outcome == Outcome::Unknown}};
  Json out = {{"context", to_hex(result.context)}, {"is_degraded", result.is_degraded}};
  if constexpr (std::is_same_v<T, NumberResult>) out["number"] = result.number;
  if constexpr (std::is_same_v<T, FieldsResult>) out["fields"] = result.fields;
  if constexpr (std::is_same_v<T, ReadResult>) {
    out["values"] = Json::array();
    for (const auto& one : result.values) out["values"].push_back(to_hex(one.value));
  } else {
    out["version"] = result.version;
  }
  return out;
}

Json write_several(Client& db, const Json& in, const WriteOptions& options) {
  std::vector<PutItem> items;
  std::vector<BatchWrite> writes;
  for (const Json& item : in.at("items")) {
    items.push_back({item.value("key", ""), item.value("value", ""), hex_field(item, "context"),
                     op_field(item)});
    writes.push_back({.key = items.back().key, .value = items.back().value});
  }
  if (in.at("call") == "batch") return result_json(db.batch(writes, options));
  for (const WriteResult& result : db.put_batch(items, options)) {
    if (result.error) return result_json(result);
  }
  return Json::object();
}

std::optional<Bytes> ask_python(const std::vector<Bytes>& values) {
  return hex_field(exchange_line({{"values", values}}), "value");
}

Json run_in_session(Session& session, const Json& in, const WriteOptions& write) {
  const std::string call = in.at("call"), key = in.value("key", ""), value = in.value("value", "");
  const ReadOptions read{
      .level = write.level, .keyspace = write.keyspace, .or_level = write.or_level};
  if (call == "get") return result_json(session.get(key, read));
  if (call == "put") return result_json(session.put(key, value, write));
  if (call == "delete") return result_json(session.del(key, write));
  if (call == "update") return result_json(session.update(key, ask_python, write));
  if (call == "add") return result_json(session.add(key, 1, write));
  if (call == "total") return result_json(session.total(key, read));
  if (call == "add_to_field") return result_json(session.add_to_field(key, value, 1, write));
  if (call == "remove_fields") return result_json(session.remove_fields(key, {value}, write));
  if (call == "fields") return result_json(session.fields(key, read));
  Json out = {{"reads", Json::array()}};
  for (const ReadResult& one : session.get_batch(in.value("keys", std::vector<Bytes>()), read))
    out["reads"].push_back(result_json(one));
  return out;
}

Json run_call(Client& db, const std::string& keyspace, const Json& in) {
  const std::string call = in.at("call"), key = in.value("key", ""), value = in.value("value", "");
  const WriteOptions options{.level = in.value("level", ""),
                             .context = hex_field(in, "context"),
                             .op = op_field(in),
                             .keyspace = in.value("keyspace", keyspace),
                             .replace = in.value("replace", false),
                             .retry_age = retry_age_field(in),
                             .or_level = in.value("or_level", "")};
  if (const auto token = hex_field(in, "token")) {
    Session session(db, *token);
    Json out = run_in_session(session, in, options);
    out["token"] = session.token(in.value("max_size", 2048U));
    out["holds"] =
        session.token_holds(in.value("key", ""), options.keyspace, in.value("max_size", 2048U));
    out["has_bad_token"] = session.has_bad_token();
    return out;
  }
  if (call == "get") return result_json(db.get(key, {options.level, keyspace}));
  if (call == "put") return result_json(db.put(key, value, options));
  if (call == "delete") return result_json(db.del(key, options));
  if (call == "update") return result_json(db.update(key, ask_python, options));
  if (call == "increment") return result_json(db.increment(key, 1, options));
  if (call == "put_if")
    return result_json(db.put_if(key, value, {.if_version = in.value("version", "")}, options));
  return write_several(db, in, options);
}

}  // namespace
}  // namespace parley::client

int main(int count, char** words) try {
  using namespace parley::client;
  if (count != 5) return 2;
  const auto db = Client::make({.endpoints = {words[1]},
                                .timeout = std::chrono::milliseconds(std::stoi(words[2])),
                                .learn_ring = std::stoi(words[3]) != 0});
  for (Json in = exchange_line("ready"); !in.is_null();)
    in = exchange_line(run_call(*db.value(), words[4], in));
} catch (const std::exception& error) {
  std::cerr << error.what() << '\n';
  return 1;
}
