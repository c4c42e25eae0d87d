#include "api/http/apply_reply.h"

#include <algorithm>
#include <utility>

#include "api/http/kv_reply.h"
#include "api/json/value_json.h"

namespace parley::api {
namespace {

bool is_error_reply(const CommandReply& reply) { return reply.kind == CommandReply::Kind::Error; }

// Null: the request has done what it says, or a part of it.
const CommandReply* failure_of(const client::ApplyResult& result, bool is_list) {
  if (result.replies.empty() || !is_error_reply(result.replies.back())) return nullptr;
  if (!is_list) return &result.replies.back();
  const bool did_nothing =
      !result.has_changed && std::ranges::all_of(result.replies, is_error_reply);
  return did_nothing ? &result.replies.front() : nullptr;
}

HttpReply failed_command_reply(const Bytes& message, Json receipt) {
  receipt["outcome"] = "not_written";
  if (!message.starts_with("CONFLICT"))
    receipt["error"] = {{"code", "command_failed"}, {"message", message}};
  return conflict_reply(message, receipt);
}

HttpReply failed_condition_reply(KvVerb verb, const client::ApplyResult& result, const Error& error,
                                 const RetryAdvice& advice) {
  // Preconditions do not count where the answer would be 404 without them.
  const bool is_missing = verb == KvVerb::Patch && result.values.empty();
  Json receipt = apply_json(result);
  advice.add_to(receipt, error);
  HttpReply out = error_reply(is_missing ? 404 : 412, error, std::move(receipt));
  add_entity_tag(result.values, out);
  return out;
}

// Unlike reply_json(), it lets a program tell the kind of each reply without knowing the command.
Json tagged_reply_json(const CommandReply& reply) {
  using Kind = CommandReply::Kind;
  if (reply.kind != Kind::Array && reply.kind != Kind::Map && reply.kind != Kind::Set) {
    Json json = reply_json(reply);
    const bool is_large = reply.kind == Kind::Integer && json.is_string();
    return is_large ? Json::object({{"integer", json}}) : json;
  }
  const bool is_map = reply.kind == Kind::Map;
  Json list = Json::array();
  for (std::size_t i = 0; i < reply.items.size(); ++i) {
    if (is_map && i % 2 == 0) list.push_back(Json::array());
    (is_map ? list.back() : list).push_back(tagged_reply_json(reply.items[i]));
  }
  if (reply.kind == Kind::Array) return list;
  Json tagged;
  tagged[is_map ? "map" : "set"] = std::move(list);
  return tagged;
}

Json tagged_apply_json(const client::ApplyResult& result) {
  Json json = put_json(result);
  json["changed"] = result.has_changed;
  Json& replies = json["replies"] = Json::array();
  for (const CommandReply& reply : result.replies) replies.push_back(tagged_reply_json(reply));
  return json;
}

void put_number(KvAction action, std::int64_t number, Json& json) {
  if (action == KvAction::Increment) json["value"] = integer_json(number);
  if (action == KvAction::Lock) json["token"] = std::to_string(number);
  if (action == KvAction::Ids) json["id"] = std::to_string(number);
}

}  // namespace

HttpReply apply_reply(const KvRequest& request, replication::ApplyReply reply) {
  client::ApplyResult result{result_of(reply), std::move(reply.replies), values_of(reply.values),
                             reply.has_changed};
  const RetryAdvice advice{reply.is_decided && !request.op.is_nil(),
                           request.first_sent == WallTime{} ? WallTime{} : reply.now};
  if (reply.outcome != replication::Outcome::Ok) {
    if (reply.error && reply.error->code == ErrorCode::ConditionFailed)
      return failed_condition_reply(request.verb, result, *reply.error, advice);
    return write_reply(reply, false, {}, advice);
  }
  auto& replies = result.replies;
  const std::size_t checks = std::min(request.conditions.commands().size(), replies.size());
  replies.erase(replies.begin(), replies.begin() + static_cast<std::ptrdiff_t>(checks));
  const bool is_list = request.verb == KvVerb::Post && request.action == KvAction::Commands;
  Json json = !is_list                     ? put_json(result)
              : request.has_tagged_replies ? tagged_apply_json(result)
                                           : apply_json(result);
  if (const CommandReply* failure = failure_of(result, is_list)) {
    advice.add_to(json, std::nullopt);
    return failed_command_reply(failure->text, std::move(json));
  }
  if (!replies.empty()) put_number(request.action, replies.back().integer, json);
  if (request.verb == KvVerb::Patch) json["found"] = true;
  HttpReply out = json_reply(json);
  add_version_headers(result, request.verb != KvVerb::Delete, out);
  return out;
}

HttpReply no_room_reply(const Error& why, bool may_have_written) {
  if (!may_have_written) return refusal_reply(why, true);
  return error_reply(
      504,
      {ErrorCode::Unknown,
       "the commands were carried out, but there is no room for their replies: " + why.message},
      {{"outcome", "unknown"}});
}

}  // namespace parley::api
