// The C++ library behind the JSON lines of docs/develop/libraries.md.
#include <algorithm>
#include <deque>
#include <future>
#include <iostream>
#include <mutex>
#include <nlohmann/json.hpp>
#include <utility>

#include "api/client.h"

namespace parley::client {
namespace {

using Json = nlohmann::json;
using std::chrono::milliseconds;

// A watch that gives its events one by one.
struct Follower {
  Follower(Client& client, const WatchOptions& options) : watch(client, options) {}
  Watch watch;
  std::deque<FeedEvent> events;
  std::string before_page, after_page;  // positions
};

// A client, or a session, lock or watch together with the client that has to outlive it.
struct Named {
  std::shared_ptr<Client> client = {};
  std::string keyspace = {};
  std::shared_ptr<Session> session = {};
  std::shared_ptr<Lock> lock = {};
  std::shared_ptr<Follower> follower = {};
};

Bytes unhex(const Json& text) { return from_hex(text.get<std::string>()).value_or(""); }

std::optional<Bytes> optional_bytes(const Json& in, const char* name) {
  return in.contains(name) ? std::optional(unhex(in[name])) : std::nullopt;
}

Bytes bytes(const Json& in, const char* name) { return optional_bytes(in, name).value_or(""); }

std::vector<Bytes> unhex_all(const Json& texts) {
  std::vector<Bytes> out;
  for (const Json& text : texts) out.push_back(unhex(text));
  return out;
}

std::optional<Duration> duration(const Json& in, const char* name) {
  if (!in.contains(name)) return std::nullopt;
  return milliseconds(in[name].get<std::int64_t>());
}

OpId op_field(const Json& in) {
  return OpId::from_bytes(parse_uuid(in.value("op_id", "")).value_or("")).value_or(OpId{});
}

WriteOptions write_options(const Json& in, const Named& on) {
  const milliseconds expiry(in.value("expiry_ms", 0));
  return {.level = in.value("level", ""),
          .context = optional_bytes(in, "context"),
          .op = op_field(in),
          .keyspace = in.value("keyspace", on.keyspace),
          .timeout = duration(in, "timeout_ms"),
          .expiry = expiry.count() > 0 ? Expiry::after(expiry) : Expiry::never(),
          .replace = in.value("replace", false),
          .retry_age = duration(in, "retry_age_ms"),
          .or_level = in.value("or_level", "")};
}

ReadOptions read_options(const WriteOptions& write) {
  return {.level = write.level,
          .keyspace = write.keyspace,
          .timeout = write.timeout,
          .or_level = write.or_level};
}

Json error_json(const Error& error, Outcome outcome = Outcome::NotWritten) {
  return {{"error",
           {{"outcome", outcome == Outcome::Unknown ? "unknown" : "not_written"},
            {"code", to_text(error.code)},
            {"message", error.message}}}};
}

Json values_json(const std::vector<Value>& values) {
  Json out = Json::array();
  for (const Value& one : values) out.push_back(to_hex(one.value));
  return out;
}

Json reply_json(const CommandReply& reply) {
  using Kind = CommandReply::Kind;
  if (reply.kind == Kind::Nil) return nullptr;
  if (reply.kind == Kind::Integer) return {{"number", std::to_string(reply.integer)}};
  if (reply.kind == Kind::Error) return {{"error", reply.text}};
  if (reply.kind == Kind::String || reply.kind == Kind::Status)
    return {{"bytes", to_hex(reply.text)}};
  Json out = Json::array();
  for (std::size_t i = 0; i < reply.items.size(); ++i) {
    if (reply.kind == Kind::Map && i % 2 == 0) out.push_back(Json::array());
    (reply.kind == Kind::Map ? out.back() : out).push_back(reply_json(reply.items[i]));
  }
  return out;
}

template <typename T>
Json result_json(const T& result) {
  if (result.error) {
    Json out = error_json(*result.error, result.outcome);
    if constexpr (requires { result.values; }) out["error"]["values"] = values_json(result.values);
    return out;
  }
  Json out = {
      {"context", to_hex(result.context)}, {"is_degraded", result.is_degraded}, {"dc", result.dc}};
  if constexpr (std::is_same_v<T, ReadResult>) {
    out["values"] = values_json(result.values);
    for (const Value& one : result.values) out["versions"].push_back(one.version);
  } else {
    out["version"] = result.version;
    for (const ReplicaReceipt& one : result.replicas) out["replicas"].push_back(one.state);
  }
  if constexpr (std::is_same_v<T, NumberResult>) out["number"] = std::to_string(result.number);
  if constexpr (std::is_same_v<T, ApplyResult>) {
    for (const CommandReply& one : result.replies) out["replies"].push_back(reply_json(one));
  }
  if constexpr (std::is_same_v<T, MembersResult>) {
    for (const Bytes& one : result.members) out["members"].push_back(to_hex(one));
  }
  if constexpr (std::is_same_v<T, FieldsResult>) {
    for (const auto& [field, value] : result.fields) out["fields"][to_hex(field)] = to_hex(value);
  }
  return out;
}

template <typename T>
Json results_json(const std::vector<T>& results, const char* name) {
  Json all = Json::array();
  for (const T& one : results) {
    if (one.error) return result_json(one);
    all.push_back(result_json(one));
  }
  return {{name, all}};
}

FieldChanges field_changes(const Json& in) {
  FieldChanges out{.remove = unhex_all(in.value("remove", Json::array()))};
  const Json set = in.value("set", Json::object()), add = in.value("add", Json::object());
  for (const auto& one : set.items()) out.set[unhex(one.key())] = unhex(one.value());
  for (const auto& one : add.items())
    out.add[unhex(one.key())] = std::stoll(one.value().get<std::string>());
  return out;
}

// The calls that a Session has too. The result is null for all others.
template <typename Target>
Json run_key_call(Target& db, const Json& in, const WriteOptions& write) {
  const std::string call = in.at("call");
  const Bytes key = bytes(in, "key"), value = bytes(in, "value");
  const ReadOptions read = read_options(write);
  const auto members = unhex_all(in.value("members", Json::array()));
  const auto merge = [&](std::vector<Bytes> seen) -> std::optional<Bytes> {
    if (!in.contains("value")) return std::nullopt;
    std::sort(seen.begin(), seen.end());
    Bytes joined;
    for (const Bytes& one : seen) joined += one;
    return joined + value;
  };
  if (call == "get") return result_json(db.get(key, read));
  if (call == "get_many") return results_json(db.get_batch(unhex_all(in["keys"]), read), "reads");
  if (call == "put") return result_json(db.put(key, value, write));
  if (call == "delete") return result_json(db.del(key, write));
  if (call == "update") return result_json(db.update(key, merge, write));
  if (call == "add") return result_json(db.add(key, std::stoll(in.value("by", "1")), write));
  if (call == "total") return result_json(db.total(key, read));
  if (call == "add_members") return result_json(db.add_members(key, members, write));
  if (call == "remove_members") return result_json(db.remove_members(key, members, write));
  if (call == "members") return result_json(db.members(key, read));
  if (call == "change_fields") return result_json(db.change_fields(key, field_changes(in), write));
  if (call == "add_to_field") return result_json(db.add_to_field(key, value, 1, write));
  if (call == "remove_fields") return result_json(db.remove_fields(key, {value}, write));
  if (call == "fields") return result_json(db.fields(key, read));
  return nullptr;
}

Json write_several(Client& db, const Json& in, const WriteOptions& write) {
  std::vector<PutItem> items;
  std::vector<BatchWrite> writes;
  for (const Json& item : in.at("items")) {
    items.push_back({bytes(item, "key"), optional_bytes(item, "value"),
                     optional_bytes(item, "context"), op_field(item)});
    writes.push_back({item.value("keyspace", ""), items.back().key, items.back().value});
  }
  if (in.at("call") == "batch") return result_json(db.batch(writes, write));
  return results_json(db.put_batch(items, write), "receipts");
}

void add_rows(Json& rows, const std::vector<ScannedKey>& page) {
  for (const ScannedKey& row : page)
    rows.push_back({{"key", to_hex(row.key)}, {"values", values_json(row.values)}});
}

Json run_scan(Client& db, const Json& in, const WriteOptions& write) {
  ScanOptions scan{.limit = in.value("page_size", 0U),
                   .wants = ScanWants::Values,
                   .prefix = bytes(in, "prefix"),
                   .keyspace = write.keyspace,
                   .after = ""};
  for (Json rows = Json::array();;) {
    const ScanPage page = db.scan(scan);
    if (page.error) return error_json(*page.error);
    add_rows(rows, page.rows);
    if (page.is_last()) return {{"rows", rows}};
    scan.from = page.next;
    scan.after = page.after;
  }
}

Json run_range(Client& db, const Json& in, const WriteOptions& write) {
  Range range{bytes(in, "prefix"), bytes(in, "start"), bytes(in, "stop"),
              in.value("reverse", false)};
  if (in.at("call") == "delete_range") {
    const RangeDeletion done = db.delete_range(range, write);
    if (done.error) return error_json(*done.error, done.outcome);
    return {{"number", std::to_string(done.deleted)}};
  }
  std::uint32_t left = in.value("limit", UINT32_MAX);
  for (Json rows = Json::array();;) {
    range.limit = std::min(left, in.value("page_size", 1000U));
    const RangePage page = db.range(range, read_options(write));
    if (page.error) return error_json(*page.error);
    add_rows(rows, page.rows);
    left -= static_cast<std::uint32_t>(page.rows.size());
    if (page.next.empty() || left == 0) return {{"rows", rows}};
    range.after = page.next;
  }
}

Json run_keyspace_call(Client& db, const Json& in) {
  if (in.at("call") == "create_keyspace") {
    const auto made = db.create_keyspace(in.at("name"), {.replication_factor = in.value("rf", 0U),
                                                         .conflict_rule = in.value("conflicts", ""),
                                                         .separator = in.value("separator", "")});
    return made ? Json::object() : error_json(made.error());
  }
  if (in.at("call") == "drop_keyspace") {
    const Status dropped = db.drop_keyspace(in.at("name"));
    return dropped ? Json::object() : error_json(dropped.error());
  }
  if (in.at("call") != "keyspaces") throw std::invalid_argument("unknown call: " + in.dump());
  const auto list = db.keyspaces();
  if (!list) return error_json(list.error());
  Json names = Json::array();
  for (const KeyspaceInfo& one : list->keyspaces) names.push_back(one.name);
  return {{"names", names}};
}

Json run_client_call(Client& db, const Json& in, const WriteOptions& write) {
  if (Json out = run_key_call(db, in, write); !out.is_null()) return out;
  const std::string call = in.at("call");
  const Bytes key = bytes(in, "key");
  Condition condition{in.value("absent", false), in.value("version", "")};
  if (in.contains("fence")) condition.fence = std::stoull(in.value("fence", ""));
  std::vector<Command> commands;
  for (const Json& words : in.value("commands", Json::array()))
    commands.push_back(unhex_all(words));
  if (call == "expire") return result_json(db.expire(key, write.expiry, write));
  if (call == "put_if") return result_json(db.put_if(key, bytes(in, "value"), condition, write));
  if (call == "delete_if") return result_json(db.del_if(key, condition, write));
  if (call == "increment")
    return result_json(db.increment(key, std::stoll(in.value("by", "1")), write));
  if (call == "ids") return result_json(db.ids(in.value("count", 1U), key, write));
  if (call == "apply") return result_json(db.apply(key, commands, write));
  if (call == "query") return result_json(db.query(key, commands, read_options(write)));
  if (call == "put_many" || call == "batch") return write_several(db, in, write);
  if (call == "range" || call == "delete_range") return run_range(db, in, write);
  if (call == "scan") return run_scan(db, in, write);
  return run_keyspace_call(db, in);
}

// Takes the next page, or returns its error.
Json take_page(Follower& follower) {
  const auto page = follower.watch.next();
  if (!page) return error_json(page.error());
  follower.events.assign(page->events.begin(), page->events.end());
  follower.before_page = std::exchange(follower.after_page, page->position);
  return Json::object();
}

Json next_event(Follower& follower) {
  while (follower.events.empty()) {
    if (Json out = take_page(follower); out.contains("error")) return out;
  }
  const FeedEvent event = follower.events.front();
  follower.events.pop_front();
  const char* kind = event.values.empty() ? "delete" : "put";
  if (event.kind == FeedEvent::Kind::Reset) kind = "reset";
  if (event.kind == FeedEvent::Kind::Synced) kind = "synced";
  return {{"kind", kind},
          {"key", to_hex(event.key)},
          {"values", values_json(event.values)},
          {"position", follower.events.empty() ? follower.after_page : follower.before_page}};
}

Json open_client(const Json& in, Named& made) {
  auto client = Client::make({.endpoints = in.at("endpoints").get<std::vector<std::string>>(),
                              .timeout = duration(in, "timeout_ms").value_or(2s),
                              .learn_ring = in.value("discover", true),
                              .in_flight_most = in.value("max_in_flight", 4096U),
                              .credentials = {.password = in.value("password", ""),
                                              .ca_file = in.value("ca_file", ""),
                                              .server_name = in.value("server_name", "")},
                              .dc = in.value("dc", "")});
  if (!client) return error_json(client.error());
  made = {std::move(*client), in.value("keyspace", "default")};
  return Json::object();
}

// A call that makes something leaves it in `on`.
Json run_call(const Json& in, Named& on) {
  const std::string call = in.at("call");
  const WriteOptions write = write_options(in, on);
  if (call == "open") return open_client(in, on);
  if (call == "close") return Json::object();
  if (call == "session") {
    on.session = std::make_shared<Session>(*on.client, in.value("token", ""));
    return Json::object();
  }
  if (call == "token") {
    const std::size_t max_size = in.value("max_size", 2048U);
    return {{"token", on.session->token(max_size)},
            {"holds", on.session->token_holds(bytes(in, "key"), write.keyspace, max_size)},
            {"has_bad_token", on.session->has_bad_token()}};
  }
  if (call == "lock") {
    const LockOptions options{.ttl = milliseconds(in.value("ttl_ms", 30'000)),
                              .keyspace = write.keyspace};
    on.lock = std::make_shared<Lock>(*on.client, bytes(in, "key"), options);
    return result_json(on.lock->acquire(duration(in, "wait_ms").value_or(0s)));
  }
  if (call == "is_held") return {{"is_held", on.lock->is_held()}};
  if (call == "release") return result_json(on.lock->release());
  if (call == "watch") {
    const WatchOptions options{bytes(in, "prefix"), in.value("position", ""), write.keyspace};
    on.follower = std::make_shared<Follower>(*on.client, options);
    on.follower->after_page = options.from;
    return take_page(*on.follower);
  }
  if (call == "next") return next_event(*on.follower);
  return on.session ? run_key_call(*on.session, in, write) : run_client_call(*on.client, in, write);
}

class Adapter {
 public:
  void answer(const Json& in) {
    Json out;
    try {
      Named on = take(in);
      out = run_call(in, on);
      if (in.contains("as") && !out.contains("error")) keep(in.at("as"), on);
    } catch (const std::exception& error) {
      out = {{"error", {{"kind", "Other"}, {"message", error.what()}}}};
    }
    if (!out.contains("error")) out = {{"ok", out}};
    out["id"] = in.at("id");
    const std::lock_guard guard(mutex_);
    std::cout << out.dump(-1, ' ', false, Json::error_handler_t::replace) << std::endl;
  }

 private:
  // What is closed is forgotten, and ends with its last call.
  Named take(const Json& in) {
    if (!in.contains("on")) return {};
    const std::lock_guard guard(mutex_);
    Named on = named_.at(in.at("on"));
    if (in.at("call") == "close") named_.erase(in.at("on").get<std::string>());
    return on;
  }

  void keep(const std::string& name, const Named& made) {
    const std::lock_guard guard(mutex_);
    named_.emplace(name, made);
  }

  std::mutex mutex_;
  std::map<std::string, Named> named_;
};

}  // namespace
}  // namespace parley::client

int main() try {
  using namespace parley::client;
  std::cin.tie(nullptr);  // Otherwise reading would flush what other threads write.
  Adapter adapter;
  std::vector<std::future<void>> calls;
  for (std::string line; std::getline(std::cin, line);) {
    std::erase_if(calls, [](auto& call) {
      return call.wait_for(milliseconds(0)) == std::future_status::ready;
    });
    calls.push_back(std::async(std::launch::async, &Adapter::answer, &adapter, Json::parse(line)));
  }
} catch (const std::exception& error) {
  std::cerr << error.what() << '\n';
  return 1;
}
