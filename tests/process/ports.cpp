#include "tests/process/ports.h"

#include <capnp/rpc-twoparty.h>
#include <kj/async-io.h>

#include "api/schema/client_codec.h"
#include "api/schema/commands.h"
#include "base/text.h"
#include "tests/process/expected.h"
#include "tests/process/sockets.h"
#include "tests/resp_json.h"

namespace parley::process_test {
namespace {

namespace schema = api::schema;
using Verb = PortRequest::Verb;
using Form = PortRequest::Form;

PortAnswer answer_of(const client::WriteResult& result, bool found = true) {
  PortAnswer out{result.error ? to_text(result.error->code) : found ? "ok" : "absent"};
  out.context = result.context;
  out.receipt = result.level + " " + result.dc + ":";
  for (const auto& replica : result.replicas) out.receipt += " " + replica.dc;
  return out;
}

PortAnswer answer_of(const client::NumberResult& result) {
  if (result.error) return {to_text(result.error->code)};
  return {"ok", std::to_string(result.number)};
}

PortAnswer answer_of(const client::ReadResult& result) {
  if (result.error) return {to_text(result.error->code)};
  return {result.found ? "ok" : "absent", std::to_string(result.values.size()), result.context,
          result.level + " " + result.dc + ":"};
}

PortAnswer json_answer(const PortRequest& request, const Json& json) {
  if (json.contains("error")) return {json["error"].at("code")};
  PortAnswer out{json.value("found", true) ? "ok" : "absent"};
  const Json level = json.value("level", Json());
  out.receipt = level.is_string() ? level.get<std::string>() : level.dump();
  out.receipt += " " + json.value("dc", "") + ":";
  for (const Json& one : json.value("replicas", Json())) out.receipt += " " + one.value("dc", "");
  if (json.contains("value")) out.data = json["value"].dump();
  if (json.contains("replies") && request.verb == Verb::Add)
    out.data = json["replies"].at(0).dump();
  if (request.verb == Verb::Get) out.data = std::to_string(json.at("values").size());
  if (request.verb == Verb::Get || json.contains("context"))
    out.context = from_base64url(json.at("context").get<std::string>()).value_or("malformed");
  return out;
}

std::optional<Bytes> value_of(const PortRequest& request) {
  return request.verb == Verb::Put ? std::optional(request.value) : std::nullopt;
}

std::string context_text(const Bytes& context, bool says_none) {
  return context.empty() && says_none ? "none" : to_base64url(context);
}

// Its name and its text.
std::pair<std::string, std::string> expiry_field(const Expiry& expiry) {
  if (expiry.kind == Expiry::Kind::At) return {"expires_at", rfc3339_text({expiry.millis})};
  return {"ttl", expiry.is_never() ? "never" : std::to_string(expiry.millis) + "ms"};
}

std::string batch_line(const PortRequest& request) {
  Json line = {{"key", request.key}};
  if (request.verb == Verb::Put) line["value"] = request.value;
  if (request.verb == Verb::Delete) line["delete"] = true;
  if (request.expiry)
    line[expiry_field(*request.expiry).first] = expiry_field(*request.expiry).second;
  return line.dump();
}

RangeAnswer range_error(std::string code) {
  std::erase(code, '_');
  return {lower_case(code)};
}

RangeAnswer answer_of(const client::RangePage& page) {
  if (page.error) return range_error(to_text(page.error->code));
  return {"ok", page.rows, 0, page.next};
}

RangeAnswer answer_of(const client::RangeDeletion& result) {
  if (result.error) return range_error(to_text(result.error->code));
  return {"ok", {}, result.deleted, result.next};
}

client::ScannedKey text_row(const std::string& key, const std::string& context) {
  return {key, {}, 0, 0, from_base64url(context).value_or("malformed")};
}

RangeAnswer json_range(const Json& json) {
  if (json.contains("error")) return range_error(json["error"].at("code"));
  RangeAnswer out{"ok", {}, json.value("deleted", 0U)};
  if (!json.at("next").is_null()) out.next = json["next"];
  for (const Json& row : json.value("rows", Json::array())) {
    out.rows.push_back(text_row(row.at("key"), row.at("context")));
    for (const Json& one : row.at("values"))
      out.rows.back().values.emplace_back().value = one.at("value");
  }
  return out;
}

// The ports of text have the same names for these.
std::map<std::string, std::string> range_options(const RangeRequest& request) {
  const client::Range& range = request.range;
  std::map<std::string, std::string> out = {{"from", range.from},
                                            {"to", range.to},
                                            {"after", range.after},
                                            {"limit", std::to_string(range.limit)},
                                            {"timeout", "20s"}};
  std::erase_if(out, [](const auto& one) { return one.second.empty(); });
  if (range.reverse) out["reverse"] = "";
  return out;
}

// It sets only the fields that the request has.
class CapnpPort final : public Port {
 public:
  explicit CapnpPort(const LocalCluster& cluster)
      : stream_(io_.provider->getNetwork()
                    .parseAddress(cluster.client_endpoint(0).c_str())
                    .wait(io_.waitScope)
                    ->connect()
                    .wait(io_.waitScope)),
        rpc_(*stream_),
        service_(rpc_.bootstrap().castAs<schema::Parley>().keyValueRequest().send().getService()) {}
  ~CapnpPort() noexcept override = default;

  PortAnswer send(const PortRequest& request) override {
    const Expiry expiry = request.expiry.value_or(Expiry::never());
    switch (request.verb) {
      case Verb::Get: {
        auto call = service_.getRequest();
        call.setKey(client::data_of(request.key));
        return answer_of(result_of(call, request));
      }
      case Verb::Expire: {
        auto call = service_.expireRequest();
        call.setKey(client::data_of(request.key));
        client::write_expiry(expiry, call.initExpiry());
        const auto result = result_of(call, request);
        return answer_of(result, result.found);
      }
      case Verb::Increment:
        return answer_of(
            client::number_result(apply(request, client::increment_commands(1, expiry))));
      case Verb::Add:
        return answer_of(client::number_result(apply(request, {Command{"ADD", "1"}})));
      default: break;
    }
    if (!request.condition) return write(request);
    return answer_of(
        apply(request, request.verb == Verb::Put
                           ? client::put_commands(*request.condition, request.value, expiry)
                           : client::delete_commands(*request.condition)));
  }

  RangeAnswer send_range(const RangeRequest& request) override {
    const PortRequest options{.keyspace = kRangeKeyspace, .level = request.level};
    if (request.deletes) {
      auto call = service_.deleteRangeRequest();
      client::write_range(request.range, call.initRange());
      return answer_of(result_of(call, options));
    }
    auto call = service_.rangeRequest();
    client::write_range(request.range, call.initRange());
    const auto response = ask(call, options);
    auto page = client::read_page(response.getPage());
    page.error = client::read_failure(response.getFailure());
    return answer_of(page);
  }

 private:
  template <typename Params, typename Results>
  capnp::Response<Results> ask(capnp::Request<Params, Results>& call, const PortRequest& request) {
    auto options = call.initOptions();
    options.setTimeoutMs(20'000);
    if (request.keyspace) options.setKeyspace(request.keyspace->c_str());
    if (!request.dc.empty()) options.setDc(request.dc.c_str());
    if (request.level) client::write_level(*request.level, options.initLevel());
    if constexpr (std::is_same_v<decltype(options), schema::WriteOptions::Builder>) {
      options.setIgnoresDefaultTtl(request.expiry.has_value());
      if (request.is_in_memory) options.setDurability(schema::Durability::MEMORY);
    }
    return call.send().wait(io_.waitScope);
  }
  template <typename Call>
  auto result_of(Call& call, const PortRequest& request)
      -> decltype(client::read_result(ask(call, request).getResult())) {
    return client::read_result(ask(call, request).getResult());
  }

  client::ApplyResult apply(const PortRequest& request, const std::vector<Command>& commands) {
    auto call = service_.applyRequest();
    call.initRequest().setKey(client::data_of(request.key));
    client::write_commands(commands, call.getRequest());
    if (!request.op.is_nil()) call.getRequest().setOpId(client::data_of(request.op.view()));
    return result_of(call, request);
  }

  static void fill(const PortRequest& request, schema::Write::Builder out) {
    out.setKey(client::data_of(request.key));
    if (!request.value.empty()) out.setValue(client::data_of(request.value));
    if (request.context) out.setContext(client::data_of(*request.context));
    if (request.expiry) client::write_expiry(*request.expiry, out.initExpiry());
    if (!request.op.is_nil()) out.setOpId(client::data_of(request.op.view()));
    out.setIsDelete(request.verb == Verb::Delete &&
                    (request.form == Form::Bulk || request.flag == "isDelete"));
  }

  PortAnswer write(const PortRequest& request) {
    if (request.form == Form::Batch) {
      auto call = service_.batchRequest();
      client::write_batch({{"", request.key, value_of(request), request.expiry}}, {},
                          call.initRequest());
      return answer_of(result_of(call, request));
    }
    if (request.form == Form::Bulk) {
      auto call = service_.putManyExpiringRequest();
      const unsigned deletes = request.deletes_before;
      auto writes = call.initWrites(deletes + 1);
      for (unsigned i = 0; i < deletes; ++i)
        fill({.verb = Verb::Delete, .key = request.key, .form = Form::Bulk}, writes[i]);
      fill(request, writes[deletes]);
      const auto response = ask(call, request);
      if (const auto failure = client::read_failure(response.getFailure()))
        return {to_text(failure->code)};
      return answer_of(client::read_result(response.getResults()[deletes]));
    }
    const auto single = [&](auto call) {
      fill(request, call.initWrite());
      return answer_of(result_of(call, request));
    };
    if (request.verb == Verb::Delete) return single(service_.deleteRequest());
    return request.expiry ? single(service_.putExpiringRequest()) : single(service_.putRequest());
  }

  kj::AsyncIoContext io_ = kj::setupAsyncIo();
  kj::Own<kj::AsyncIoStream> stream_;
  capnp::TwoPartyClient rpc_;
  schema::KeyValue::Client service_;
};

class LibraryPort final : public Port {
 public:
  explicit LibraryPort(const LocalCluster& cluster)
      : options_{{cluster.client_endpoint(0)}, 20s, false}, db_(cluster.client({0}, 20s)) {}

  PortAnswer send(const PortRequest& request) override {
    if (std::exchange(options_.dc, request.dc) != request.dc)
      db_ = std::move(*client::Client::make(options_));
    const Bytes& key = request.key;
    client::WriteOptions options;
    options.keyspace = request.keyspace.value_or(options.keyspace);
    options.level = request.level.value_or("");
    options.expiry = request.expiry.value_or(Expiry::never());
    options.ignores_default_ttl = request.expiry.has_value();
    options.memory_durability = request.is_in_memory;
    options.op = request.op;
    switch (request.verb) {
      case Verb::Get: return answer_of(db_->get(key, {options.level, options.keyspace, {}}));
      case Verb::Expire: {
        const auto result = db_->expire(key, options.expiry, options);
        return answer_of(result, result.found);
      }
      case Verb::Increment: return answer_of(db_->increment(key, 1, options));
      case Verb::Add: return answer_of(db_->add(key, 1, options));
      default: break;
    }
    const auto value = value_of(request);
    if (const auto& condition = request.condition) {
      return answer_of(value ? db_->put_if(key, *value, *condition, options)
                             : db_->del_if(key, *condition, options));
    }
    if (request.form == Form::Batch) return answer_of(db_->batch({{"", key, value}}, options));
    if (request.form == Form::Bulk) {  // one item alone would be sent as a single call
      return answer_of(
          db_->put_batch(
                 {{"other", {}, {}},
                  {.key = key, .value = value, .context = request.context, .op = request.op}},
                 options)
              .at(1));
    }
    options.context = request.context;
    return answer_of(value ? db_->put(key, *value, options) : db_->del(key, options));
  }

  RangeAnswer send_range(const RangeRequest& request) override {
    if (request.deletes)
      return answer_of(db_->delete_range(request.range, write_at(request.level, kRangeKeyspace)));
    return answer_of(db_->range(request.range, read_at(request.level, kRangeKeyspace)));
  }

 private:
  client::ClientOptions options_;
  std::unique_ptr<client::Client> db_;
};

class HttpPort final : public Port {
 public:
  explicit HttpPort(const LocalCluster& cluster) : address_(cluster.address(0)) {}

  PortAnswer send(const PortRequest& request) override {
    constexpr std::array kMethods = {"GET", "PUT", "DELETE", "PATCH", "POST", "POST"};
    const std::string method = kMethods.at(static_cast<std::size_t>(request.verb));
    const std::string keyspace = request.keyspace.value_or("");
    const std::string path = "/v1/" + (keyspace.empty() ? "default" : keyspace);
    Parameters given = {{"timeout", "20s"}};
    if (!request.dc.empty()) given["dc"] = request.dc;
    if (request.level) given["level"] = *request.level;
    if (request.form == Form::Batch)
      return json_answer(request, ask("POST", path + ":batch", given, batch_line(request)));
    if (request.expiry) given.insert(expiry_field(*request.expiry));
    if (request.is_in_memory) given["durability"] = "memory";
    if (!request.flag.empty()) given[request.flag] = "true";
    if (request.form == Form::Bulk) {
      given.insert({{"method", method}, {"key", request.key}});
      if (request.verb == Verb::Put) given["value"] = request.value;
      if (!request.op.is_nil()) given["op_id"] = to_text(request.op);
      if (request.context) given["context"] = context_text(*request.context, request.says_none);
      const Json all = ask("POST", path, {}, Json{{"requests", Json::array({given})}}.dump());
      return json_answer(request, all.contains("error") ? all : all.front().at(0).at("body"));
    }
    if (request.verb == Verb::Get) given["format"] = "json";
    if (request.verb == Verb::Increment) given["incr"] = "";
    const std::string body =
        request.verb == Verb::Add ? R"({"commands":[["ADD",1]]})" : request.value;
    return json_answer(request,
                       ask(method, path + "/" + request.key, given, body, headers_of(request)));
  }

  RangeAnswer send_range(const RangeRequest& request) override {
    Parameters given = range_options(request);
    given.insert({{"prefix", request.range.prefix}, {"level", request.level}});
    const std::string path = std::string("/v1/") + kRangeKeyspace + ":range";
    return json_range(ask(request.deletes ? "DELETE" : "GET", path, given, ""));
  }

 private:
  using Parameters = std::map<std::string, std::string>;

  static std::string headers_of(const PortRequest& request) {
    std::string out;
    if (request.context)
      out += "Parley-Context: " + context_text(*request.context, request.says_none) + "\r\n";
    if (!request.op.is_nil()) out += "Parley-Op-Id: " + to_text(request.op) + "\r\n";
    const client::Condition condition = request.condition.value_or(client::Condition{});
    if (condition.if_absent) out += "If-None-Match: *\r\n";
    if (!condition.if_version.empty()) out += "If-Match: \"" + condition.if_version + "\"\r\n";
    if (condition.fence) out += "Parley-Fence: " + std::to_string(*condition.fence) + "\r\n";
    return out;
  }

  Json ask(const std::string& method, const std::string& path, const Parameters& given,
           const std::string& body, const std::string& headers = "") const {
    std::string text = method + " " + path + "?";
    for (const auto& [name, value] : given) text += name + "=" + value + "&";
    text += " HTTP/1.0\r\n" + headers + "Content-Length: " + std::to_string(body.size());
    const std::string answer = send_tcp(address_, 7404, text + "\r\n\r\n" + body, 30s).answer;
    return Json::parse(answer.substr(answer.find("\r\n\r\n")));
  }

  const std::string address_;
};

class CliPort final : public Port {
 public:
  explicit CliPort(LocalCluster& cluster) : cluster_(cluster) {}

  PortAnswer send(const PortRequest& request) override {
    constexpr std::array kVerbs = {"get", "put", "del", "expire", "incr", "add"};
    std::vector<std::string> words = {kVerbs.at(static_cast<std::size_t>(request.verb)),
                                      request.key};
    const auto add = [&words](const std::string& name, const std::string& text) {
      words.insert(words.end(), {name, text});
    };
    if (request.verb == Verb::Add) words.insert(words.begin(), "counter");
    if (request.verb == Verb::Put) words.push_back(request.value);
    if (request.expiry) {
      const auto [name, text] = expiry_field(*request.expiry);
      if (name != "ttl") words.emplace_back("--expires-at");
      if (name == "ttl" && request.verb != Verb::Expire) words.emplace_back("--ttl");
      words.push_back(text);
    }
    if (request.form == Form::Batch) words = {"batch", "-"};
    add("--timeout", "20s");
    if (request.keyspace) add("-k", *request.keyspace);
    if (!request.dc.empty()) add("--dc", request.dc);
    if (request.level) add("-c", *request.level);
    if (request.context) add("--context", context_text(*request.context, request.says_none));
    if (request.is_in_memory) add("--durability", "memory");
    if (!request.flag.empty()) words.push_back("--" + request.flag);
    if (!request.op.is_nil()) add("--op-id", to_text(request.op));
    const client::Condition condition = request.condition.value_or(client::Condition{});
    if (condition.if_absent) words.emplace_back("--if-absent");
    if (!condition.if_version.empty()) add("--if-version", condition.if_version);
    if (condition.fence) add("--fence", std::to_string(*condition.fence));
    const std::string input = request.form == Form::Batch ? batch_line(request) : "";
    return json_answer(request, cli_json(cluster_, 0, words, input).json);
  }

  RangeAnswer send_range(const RangeRequest& request) override {
    std::vector<std::string> words = {"range", request.range.prefix, "-k", kRangeKeyspace,
                                      "-c",    request.level};
    for (const auto& [name, text] : range_options(request)) {
      words.push_back("--" + name);
      if (!text.empty()) words.push_back(text);
    }
    if (request.deletes) words.emplace_back("--delete");
    return json_range(cli_json(cluster_, 0, words).json);
  }

 private:
  LocalCluster& cluster_;
};

class RedisRangePort final : public RangePort {
 public:
  explicit RedisRangePort(const LocalCluster& cluster) : cluster_(cluster) {}

  RangeAnswer send_range(const RangeRequest& request) override {
    std::string line = request.deletes ? "PARLEY.DELRANGE " : "PARLEY.RANGE ";
    line += request.range.prefix + " LEVEL " + request.level;
    for (const auto& [name, text] : range_options(request)) line += " " + name + " " + text;
    const Json reply = ask_redis(cluster_, line);
    if (reply.is_string()) {
      const std::string error = reply;
      return range_error(error.substr(1, error.find_first_of(" :") - 1));
    }
    const std::string next = reply.at(0) == "0" ? "" : reply[0];
    if (request.deletes) return {"ok", {}, reply.at(1), next};
    RangeAnswer out{"ok", {}, 0, next};
    for (const Json& row : reply.at(1)) {
      out.rows.push_back(text_row(row.at(0), row.at(1)));
      for (std::size_t i = 2; i < row.size(); ++i)
        out.rows.back().values.emplace_back().value = row[i];
    }
    return out;
  }

 private:
  const LocalCluster& cluster_;
};

}  // namespace

Json ask_redis(const LocalCluster& cluster, const std::string& line) {
  const auto got = send_tcp(cluster.address(0), 7403, "SELECT 1\r\n" + line + "\r\nQUIT\r\n", 30s);
  std::string_view replies = got.answer;
  REQUIRE(take_resp<Json>(replies) == "+OK");
  return take_resp<Json>(replies);
}

std::unique_ptr<RangePort> open_redis_port(const LocalCluster& cluster) {
  return std::make_unique<RedisRangePort>(cluster);
}

std::unique_ptr<Port> open_port(const std::string& name, LocalCluster& cluster) {
  if (name == "capnp") return std::make_unique<CapnpPort>(cluster);
  if (name == "library") return std::make_unique<LibraryPort>(cluster);
  if (name == "http") return std::make_unique<HttpPort>(cluster);
  return std::make_unique<CliPort>(cluster);
}

}  // namespace parley::process_test
