#include "api/http/kv_reply.h"

#include <algorithm>
#include <string>
#include <utility>

#include "api/http/kv_request.h"
#include "api/json/value_json.h"
#include "base/collection.h"

namespace parley::api {
namespace {

unsigned status_of(ErrorCode code) {
  switch (code) {
    case ErrorCode::InvalidArgument:
    case ErrorCode::BadContext:
    case ErrorCode::NotFound:  // a keyspace or a path: 404 is for keys without a value alone
    case ErrorCode::Unsupported: return 400;
    case ErrorCode::Unauthenticated: return 401;
    case ErrorCode::PermissionDenied:
    case ErrorCode::Refused:
    case ErrorCode::WrongCluster: return 403;
    case ErrorCode::Exists:
    case ErrorCode::SiblingCap: return 409;
    case ErrorCode::ConditionFailed: return 412;
    case ErrorCode::TooLarge: return 413;
    default: return 503;
  }
}

// Milliseconds; 0: what keeps it away does not pass by itself.
std::int64_t retry_after(const Error& error) {
  if (error.retry_after_ms > 0) return error.retry_after_ms;
  switch (error.code) {
    case ErrorCode::Unavailable:
    case ErrorCode::Unreachable:
    case ErrorCode::NoAnswer:
    case ErrorCode::Overloaded:
    case ErrorCode::WrongRing:
    case ErrorCode::Expired:
    case ErrorCode::NotReady: return 1000;
    default: return 0;
  }
}

void tell_context(const Bytes& context, const std::string& level, HttpReply& reply) {
  reply.headers.emplace_back("Parley-Context",
                             context.empty() ? kNoContext : to_base64url(context));
  reply.headers.emplace_back("Parley-Level", level);
}

void tell_mark(const auto& result, HttpReply& reply) {
  if (result.is_degraded) reply.headers.emplace_back(kDegradedHeader, "true");
  if (result.is_partial) reply.headers.emplace_back("Parley-Partial", "true");
}

std::string text_of(const std::optional<replication::Level>& level) {
  return level ? to_text(*level) : "";
}

std::vector<client::TraceRow> trace_of(const std::vector<replication::TraceRow>& rows) {
  std::vector<client::TraceRow> out;
  out.reserve(rows.size());
  for (const auto& row : rows) {
    out.push_back(
        {to_text(row.node), row.address, row.what, row.sent_us, row.answered_us, row.outcome});
  }
  return out;
}

Json update_json(const client::WriteResult& result,
                 const std::vector<replication::TraceRow>& read_trace) {
  Json json = put_json(result);
  if (!read_trace.empty()) json["read_trace"] = trace_json(trace_of(read_trace));
  return json;
}

// Status and body of a read that has succeeded. It may take the value out of the result.
HttpReply found_reply(client::ReadResult& result, bool json, const Preconditions& conditions) {
  if (result.values.size() != 1) return json_reply(get_json(result), result.found ? 409 : 404);
  client::Value& value = result.values.front();
  if (conditions.if_match && !conditions.if_match->matches(value.version)) {
    return error_reply(412, {ErrorCode::ConditionFailed, "the key has another version"},
                       get_json(result));
  }
  const bool is_raw = !json && is_plain_text(value.type);
  const char* type = is_raw ? "application/octet-stream" : kJsonType;
  if (conditions.if_none_match && conditions.if_none_match->matches(value.version))
    return {304, type, ""};
  return {200, type, is_raw ? std::move(value.value) : json_text(get_json(result)) + "\n"};
}

HttpReply failed_write_reply(const client::WriteResult& result, const Json& receipt) {
  const Error error = result.error.value_or(Error{ErrorCode::Internal, "failed"});
  const bool unknown = result.outcome == client::Outcome::Unknown;
  return error_reply(unknown ? 504 : status_of(error.code), error, receipt);
}

}  // namespace

void RetryAdvice::add_to(Json& receipt, const std::optional<Error>& error) const {
  if (is_decided) receipt["decided"] = true;
  if (error && error->code == ErrorCode::ClockSkew && first_sent != WallTime{})
    receipt["first_sent"] = first_sent.millis;
}

HttpReply json_reply(const Json& json, unsigned status) {
  return {status, kJsonType, json_text(json) + "\n"};
}

HttpReply error_reply(unsigned status, Error error, Json receipt) {
  if (status == 503) error.retry_after_ms = retry_after(error);
  Json json = {{"error", error_json(error)}};
  for (const auto& [name, value] : receipt.items()) json[name] = std::move(value);
  HttpReply reply = json_reply(json, status);
  const std::int64_t seconds = (error.retry_after_ms + 999) / 1000;
  if (status == 503 && seconds > 0)
    reply.headers.emplace_back("Retry-After", std::to_string(seconds));
  return reply;
}

std::vector<client::Value> values_of(const std::vector<replication::ReadValue>& values) {
  std::vector<client::Value> out;
  out.reserve(values.size());
  for (const auto& one : values)
    out.push_back({one.value, one.version, one.expires, one.ttl_ms, one.type});
  return out;
}

void add_entity_tag(const std::vector<client::Value>& values, HttpReply& reply) {
  // Proxies refuse answers with long headers. The JSON has the versions too.
  constexpr std::size_t kMaxTaggedValues = 16;
  if (values.empty() || values.size() > kMaxTaggedValues) return;
  std::string tag = "\"";
  for (const client::Value& value : values) tag.append(value.version).append(",");
  tag.back() = '"';
  reply.headers.emplace_back("ETag", std::move(tag));
}

void add_version_headers(const client::WriteResult& result, bool has_value, HttpReply& reply) {
  tell_mark(result, reply);
  if (result.version.empty()) return;
  reply.headers.emplace_back("Parley-Version", result.version);
  tell_context(result.context, result.level, reply);
  if (has_value) reply.headers.emplace_back("ETag", '"' + result.version + '"');
}

void omit_long_headers(HttpReply& reply) {
  // The rest of 4 KiB is for the status line, Parley-Omitted and the headers of every answer.
  constexpr std::size_t kMaxHeaderBytes = 3712, kMaxContextChars = 3072;
  const auto bytes_of = [](const auto& header) {
    return std::string_view(header.first).size() + header.second.size() + 4;
  };
  std::size_t bytes = 0;
  for (const auto& header : reply.headers) bytes += bytes_of(header);
  if (bytes <= kMaxContextChars) return;
  std::string omitted;
  for (const std::string_view name : {"Parley-Context", "Parley-Version", "ETag"}) {
    const auto header =
        std::ranges::find_if(reply.headers, [name](const auto& one) { return one.first == name; });
    if (header == reply.headers.end()) continue;
    const bool fits = name == "Parley-Context" ? header->second.size() <= kMaxContextChars
                                               : bytes <= kMaxHeaderBytes;
    if (fits) continue;
    bytes -= bytes_of(*header);
    reply.headers.erase(header);
    omitted.append(omitted.empty() ? "" : ", ").append(name);
  }
  if (!omitted.empty()) reply.headers.emplace_back("Parley-Omitted", std::move(omitted));
}

client::WriteResult result_of(const replication::WriteReply& reply) {
  client::WriteResult out;
  switch (reply.outcome) {
    case replication::Outcome::Ok: out.outcome = client::Outcome::Ok; break;
    case replication::Outcome::NotWritten: out.outcome = client::Outcome::NotWritten; break;
    case replication::Outcome::Unknown: out.outcome = client::Outcome::Unknown; break;
  }
  out.error = reply.error;
  out.version = reply.version;
  out.context = reply.context;
  out.level = text_of(reply.level);
  out.required = static_cast<std::uint32_t>(reply.required);
  for (const auto& replica : reply.replicas) {
    out.replicas.push_back({to_text(replica.node), replica.address,
                            replication::to_text(replica.state), replica.hint_holder});
    if (reply.view) out.replicas.back().dc = reply.view->dc_name(reply.view->dc_of(replica.node));
  }
  if (reply.view) out.dc = reply.view->dc_name(reply.view->self_dc);
  out.hint_holders = reply.hint_holders;
  replication::SessionMark::of(reply).add_to(out);
  out.trace = trace_of(reply.trace);
  return out;
}

client::ReadResult result_of(const replication::ReadReply& reply) {
  client::ReadResult out;
  const bool ok = reply.outcome == replication::Outcome::Ok;
  out.outcome = ok ? client::Outcome::Ok : client::Outcome::NotWritten;
  out.error = reply.error;
  out.found = reply.found;
  out.values = values_of(reply.values);
  out.context = reply.context;
  out.level = text_of(reply.level);
  out.required = static_cast<std::uint32_t>(reply.required);
  out.asked = static_cast<std::uint32_t>(reply.asked);
  out.answered = static_cast<std::uint32_t>(reply.answered);
  out.agreed = static_cast<std::uint32_t>(reply.agreed);
  out.repaired = static_cast<std::uint32_t>(reply.repaired);
  replication::SessionMark::of(reply).add_to(out);
  out.from_hint = reply.from_hint;
  out.trace = trace_of(reply.trace);
  if (reply.view) out.dc = reply.view->dc_name(reply.view->self_dc);
  return out;
}

HttpReply write_reply(const replication::WriteReply& reply, bool is_put,
                      const std::vector<replication::TraceRow>& read_trace,
                      const RetryAdvice& advice) {
  const client::WriteResult result = result_of(reply);
  Json receipt = update_json(result, read_trace);
  HttpReply out;
  if (result.outcome == client::Outcome::Ok) {
    if (reply.touched) receipt["found"] = reply.touched->values > 0;
    out = json_reply(receipt, receipt.value("found", true) ? 200 : 404);
  } else {
    advice.add_to(receipt, result.error);
    out = failed_write_reply(result, receipt);
  }
  add_version_headers(result, is_put && out.status == 200, out);
  return out;
}

HttpReply atomic_batch_reply(const replication::BatchReply& reply, const RetryAdvice& advice) {
  const client::BatchResult result{result_of(reply), reply.op, reply.will_finish};
  Json receipt = batch_json(result);
  if (result.outcome == client::Outcome::Ok) return json_reply(receipt);
  advice.add_to(receipt, result.error);
  return failed_write_reply(result, receipt);
}

HttpReply context_reply(const kv::Plan& plan, const kv::Update& update,
                        const replication::ReadReply& seen) {
  // The write will have a timeout of its own, so the read has used none of its time.
  if (auto end = kv::end_after_read(plan, update, seen, plan.begun, plan.begun)) {
    end->read_trace = seen.trace;
    return update_reply(std::move(*end));
  }
  const Bytes context = seen.outcome == replication::Outcome::Ok ? seen.context : Bytes();
  const std::string level = to_text(plan.level);
  const replication::SessionMark mark = kv::mark_of_read(plan, seen);
  Json json = {{"context", to_base64url(context)}, {"level", level_json(level)}};
  if (mark.is_degraded) json["degraded"] = true;
  if (mark.is_partial) json["partial"] = true;
  if (!seen.trace.empty()) json["trace"] = trace_json(trace_of(seen.trace));
  HttpReply out = json_reply(json);
  tell_mark(mark, out);
  tell_context(context, level, out);
  return out;
}

replication::WriteReply receipt_of(const kv::RangeDeleted& page) {
  replication::WriteReply out;
  out.outcome = page.outcome;
  out.error = page.error;
  out.level = page.level;
  return out;
}

HttpReply range_delete_reply(const kv::RangeDeleted& page) {
  const client::WriteResult result = result_of(receipt_of(page));
  Json json = {{"outcome", put_json(result).at("outcome")},
               {"deleted", page.deleted},
               {"level", level_json(result.level)}};
  if (page.is_degraded) json["degraded"] = true;
  if (result.outcome != client::Outcome::Ok) return failed_write_reply(result, json);
  json["next"] = page.next.empty() ? Json(nullptr) : Json(to_base64url(page.next));
  HttpReply out = json_reply(json);
  if (page.is_degraded) out.headers.emplace_back(kDegradedHeader, "true");
  return out;
}

HttpReply read_reply(const replication::ReadReply& reply, bool json,
                     const Preconditions& conditions) {
  client::ReadResult result = result_of(reply);
  if (result.outcome != client::Outcome::Ok) {
    Json receipt = get_json(result);
    receipt.erase("found");  // nobody can say
    receipt.erase("values");
    const Error error = result.error.value_or(Error{ErrorCode::Unavailable, "failed"});
    return error_reply(status_of(error.code), error, receipt);
  }
  HttpReply out = found_reply(result, json, conditions);
  add_entity_tag(result.values, out);
  if (result.values.size() == 1) {
    const client::Value& value = result.values.front();
    out.headers.emplace_back("Parley-Version", value.version);
    out.headers.emplace_back("Vary", "Accept");
    if (value.type != ValueType::String)
      out.headers.emplace_back("Parley-Type", to_text(value.type));
    if (value.expires.millis != 0) {
      out.headers.emplace_back("Parley-Expires-At", rfc3339_text(value.expires));
      out.headers.emplace_back("Parley-TTL-Ms", std::to_string(value.ttl_ms));
    }
  }
  tell_mark(result, out);
  if (!result.dc.empty()) out.headers.emplace_back("Parley-DC", result.dc);
  if (result.from_hint) out.headers.emplace_back("Parley-From-Hint", "true");
  tell_context(result.context, result.level, out);
  return out;
}

HttpReply refusal_reply(const Error& error, bool writes) {
  Json receipt = Json::object();
  if (writes) receipt["outcome"] = "not_written";
  return error_reply(status_of(error.code), error, receipt);
}

HttpReply conflict_reply(const std::string& message, const Json& receipt) {
  Json json = {{"error", {{"code", "conflict"}, {"message", message}}}};
  json.update(receipt);
  return json_reply(json, 409);
}

HttpReply update_reply(kv::Updated updated, bool is_put) {
  using End = kv::Updated::End;
  replication::WriteReply& reply = updated.reply;
  if (updated.end == End::Refused) return refusal_reply(*reply.error, true);
  if (updated.end == End::Conflict) {
    const std::string why =
        "not written: the key has " + std::to_string(*updated.values_found) +
        " concurrent values; write with the context of a read, or say replace or blind";
    return conflict_reply(why, update_json(result_of(reply), updated.read_trace));
  }
  if (updated.end == End::ReadFailed) {
    reply.error->message.insert(0, "not written, as the read before it failed: ");
  }
  return write_reply(reply, is_put, updated.read_trace);
}

}  // namespace parley::api
