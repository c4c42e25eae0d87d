#include "api/http/kv_request.h"

#include <vector>

#include "api/http/apply_request.h"
#include "api/http/query.h"
#include "api/json/row_json.h"
#include "api/schema/commands.h"
#include "base/option.h"
#include "base/parse_number.h"
#include "base/text.h"

namespace parley::api {
namespace {

// Libraries that name JSON in every request take anything else too, and say so.
bool wants_json(const std::string& accept) {
  return accept.find("application/json") != accept.npos && accept.find("*/*") == accept.npos;
}

Status read_path(std::string_view path, KvRequest& out) {
  const Error unknown = {
      ErrorCode::NotFound,
      "there is no such path; GET, PUT and DELETE take /v1/KEYSPACE/KEY, such as "
      "/v1/default/greeting"};
  if (!path.starts_with(kKeysPath)) return unknown;
  path.remove_prefix(kKeysPath.size());
  const auto slash = path.find('/');
  if (slash == path.npos || slash == 0 || slash + 1 == path.size()) return unknown;
  const auto keyspace = uri_decoded(path.substr(0, slash)),
             key = uri_decoded(path.substr(slash + 1));
  if (!keyspace) return keyspace.error();
  if (!key) return key.error();
  out.keyspace = *keyspace;
  out.key = *key;
  return Done{};
}

Status read_before_write(const std::string& text, BeforeWrite& out) {
  out = text == "put"       ? BeforeWrite::Put
        : text == "replace" ? BeforeWrite::Replace
        : text == "delete"  ? BeforeWrite::Delete
        : text == "update"  ? BeforeWrite::Update
                            : BeforeWrite::No;
  if (out != BeforeWrite::No) return Done{};
  return invalid("before_write must be put, replace, delete or update");
}

Status read_parameter(const std::string& name, const std::string& text, KvRequest& out) {
  if (name == "level") return read_level(text, out.options.level);
  if (name == "dc") return read_dc(text, out.options.dc);
  if (name == "timeout") return read_timeout(text, out.options.timeout);
  if (name == "or") return read_level(text, out.options.or_level, "or");
  if (name == "priority") return read_priority(text, out.options.is_background);
  if (name == "trace") return read_switch(name, text, out.options.trace);
  if (name == "durability") return read_durability(text, out.options.durability);
  if (name == "before_write") return read_before_write(text, out.before_write);
  if (name == "plain") return read_switch(name, text, out.is_plain);
  if (name == "marks_retries") return read_switch(name, text, out.options.is_op_drawn);
  if (name == "read_only") return read_switch(name, text, out.is_read_only);
  if (name == "tagged") return read_switch(name, text, out.has_tagged_replies);
  if (name == "ttl" || name == "expires_at") return read_expiry_field(name, text, out.expiry);
  if (const auto action = action_named(name)) {
    if (out.action != KvAction::Commands)
      return invalid("give only one of incr, ids, lock, renew and unlock");
    out.action = *action;
    out.argument = text;
  } else if (name == "format") {
    if (text != "json" && text != "raw") return invalid("format must be json or raw");
    (out.verb == KvVerb::Get ? out.json : out.has_json_body) = text == "json";
  } else if (name == "inspect" || name == "endpoints") {
    bool on = false;
    Status read = read_switch(name, text, on);
    if (!read || !on) return read;
    if (out.asks != KvAsks::Value) return invalid("inspect and endpoints exclude each other");
    out.asks = name == "inspect" ? KvAsks::Inspection : KvAsks::Endpoints;
  } else {
    return read_switch(name, text, name == "blind" ? out.blind : out.replace);
  }
  return Done{};
}

Status read_query(std::string_view query, bool has_at_least, KvRequest& out) {
  std::vector<std::string> known = {"level", "timeout"};
  if (out.verb == KvVerb::Get) {
    known.insert(known.end(), {"format", "inspect", "endpoints", "or", "before_write"});
  } else if (out.verb == KvVerb::Post) {
    known.insert(known.end(), {"incr", "ids", "lock", "renew", "unlock", "ttl", "expires_at",
                               "read_only", "tagged"});
  } else {
    if (out.verb != KvVerb::Patch)
      known.insert(known.end(), {"blind", "replace", "format", "plain"});
    known.emplace_back("durability");
    if (out.verb != KvVerb::Delete) known.insert(known.end(), {"ttl", "expires_at"});
  }
  if (out.verb != KvVerb::Get) known.emplace_back("marks_retries");
  if (has_at_least && out.verb != KvVerb::Get) known.emplace_back("or");
  known.insert(known.end(), {"priority", "dc", "trace"});
  bool is_raw = false;
  Status read =
      read_parameters(query, known, [&](const std::string& name, const std::string& text) {
        if (name == "format") is_raw = text == "raw";
        return read_parameter(name, text, out);
      });
  if (!read || (!out.options.trace && out.before_write == BeforeWrite::No)) return read;
  if (is_raw || out.asks != KvAsks::Value) {
    return invalid(std::string(out.options.trace ? "trace" : "before_write") +
                   " does not go with format=raw, inspect or endpoints");
  }
  out.json = true;
  return Done{};
}

Status read_preconditions(const KvHeaders& headers, KvRequest& out) {
  Preconditions& to = out.conditions;
  if (headers.if_match) to.if_match = read_tag_list(*headers.if_match, TagComparison::Strong);
  if (headers.if_none_match)
    to.if_none_match = read_tag_list(*headers.if_none_match, TagComparison::Weak);
  if (out.before_write != BeforeWrite::No && !to.empty())
    return invalid("before_write takes no condition: a write with a condition needs no read");
  if (out.verb == KvVerb::Get) return Done{};  // to ignore a malformed one does no harm there
  const std::string rule = " must be *, or an ETag with its double quotes, or a list of these tags";
  if (headers.if_match && !to.if_match) return invalid("If-Match" + rule);
  if (headers.if_none_match && !to.if_none_match) return invalid("If-None-Match" + rule);
  if (headers.fence) {
    const auto token = read_token("Parley-Fence", trimmed(*headers.fence));
    if (!token) return token.error();
    to.fence = *token;
  }
  if (out.runs_commands() && (headers.context || out.blind)) return context_beside_commands();
  return Done{};
}

Status read_first_sent(std::string_view text, KvRequest& out) {
  if (!out.runs_commands())
    return invalid(
        "Parley-First-Sent is for conditions and commands: leave it out of a plain write");
  out.first_sent = {parse_number<std::int64_t>(trimmed(text)).value_or(0)};
  return client::check_first_sent("Parley-First-Sent", out.first_sent, out.op);
}

Status read_at_least(std::string_view list, KvRequest& out) {
  if (out.asks != KvAsks::Value) return invalid("at-least does not go with inspect or endpoints");
  AtLeast wanted{{}, out.options.or_level.has_value()};
  if (Status read = read_at_least_text(list, wanted.tokens); !read) return read;
  // Even without a token, `or` is then taken as it is in a session.
  out.options.at_least = std::make_shared<const AtLeast>(std::move(wanted));
  return Done{};
}

Status read_headers(const KvHeaders& headers, KvRequest& out) {
  if (headers.at_least) {
    if (Status read = read_at_least(*headers.at_least, out); !read) return read;
  }
  if (out.verb == KvVerb::Get) return Done{};
  if (out.verb == KvVerb::Patch && !out.runs_commands() && (headers.context || headers.op_id)) {
    return invalid(
        "PATCH changes the expiry of all values that it finds, and takes no context or op-id");
  }
  if (headers.context) {
    if (Status read = read_context(*headers.context, out); !read) return read;
    out.has_context_header = true;
  }
  if (headers.has_empty_context && out.reads_first() && !out.replace) out.context.emplace();
  if (headers.op_id) {
    if (Status read = read_op_id(*headers.op_id, out.op); !read) return read;
  }
  out.has_json_body = headers.may_have_body && (out.has_json_body || out.verb == KvVerb::Delete);
  if (!out.has_json_body) {
    if (Status fits = check_replacement(out); !fits) return fits;
  }
  if (headers.retry_age) {
    Status read = read_retry_age(*headers.retry_age, out.op, out.options.retry_age);
    if (!read) return read;
  }
  if (headers.first_sent) return read_first_sent(*headers.first_sent, out);
  return Done{};
}

}  // namespace

Error context_beside_commands() {
  return invalid(
      "conditions and commands work on all that the key holds: leave out Parley-Context, the field "
      "context, and blind");
}

Status read_context(std::string_view text, KvRequest& out) {
  out.context = context_from_text(text);
  if (out.context) return Done{};
  return Error{ErrorCode::BadContext, "the context is not what an answer gave"};
}

Status check_replacement(const KvRequest& request) {
  if (request.context && (request.blind || request.replace))
    return invalid("the context says what to replace: leave out blind and replace");
  if (request.blind && request.replace) return invalid("blind and replace exclude each other");
  // Each attempt would read anew, and replace what others have written since the first.
  if (!request.op.is_nil() && request.reads_first()) {
    return invalid(
        "a write with an op-id needs the context of a read, or blind, or a condition such as "
        "If-Match");
  }
  if (request.is_plain && request.verb == KvVerb::Put && (!request.context || request.op.is_nil()))
    return invalid(
        "a plain put needs an op-id, and the context that a read with before_write gave");
  return Done{};
}

Status read_op_id(std::string_view text, OpId& out) {
  const auto bytes = parse_uuid(trimmed(text));
  const auto op = bytes ? OpId::from_bytes(*bytes) : std::nullopt;
  if (!op || op->is_nil()) return invalid("the op-id must be a UUID");
  out = *op;
  return Done{};
}

Status read_retry_age(std::string_view text, const OpId& op, RetryAge& out) {
  if (op.is_nil()) return invalid("the retry age needs the op-id that the first attempt had");
  return read_retry_age(text, out);
}

Status read_retry_age(std::string_view text, RetryAge& out) {
  using Millis = std::chrono::duration<double, std::milli>;
  std::optional<Millis> age;
  if (const auto number = parse_number<double>(trimmed(text))) {
    age = Millis(*number);
  } else if (const auto duration = parse_duration(text)) {
    age = *duration;
  }
  const bool is_in_range = age && age->count() >= 0 && age->count() <= Millis(kMaxRetryAge).count();
  if (!is_in_range) {
    return invalid(
        "the retry age must be the milliseconds that have passed since the first attempt, such as "
        "250, and at most 14 days; it is not '" +
        std::string(text.substr(0, 64)) + "'");
  }
  out = std::chrono::floor<std::chrono::milliseconds>(*age);
  return Done{};
}

Status check_header(std::string_view name, std::optional<KvVerb> verb) {
  const std::string known = lower_case(name);
  const std::string shown(name.substr(0, 64));
  if (verb && (known == "if-match" || known == "if-none-match")) return Done{};
  if (verb != KvVerb::Get && known.starts_with("if-")) {
    return Error{ErrorCode::Unsupported, shown + " has no effect here: " +
                                             (verb ? "send the ETag of your read in If-Match"
                                                   : "a batch takes no conditions")};
  }
  if (verb != KvVerb::Get && known == "content-range") {
    return Error{ErrorCode::Unsupported, shown + " has no effect here: send all of the value"};
  }
  if (!known.starts_with("parley-")) return Done{};
  if (!verb && known == "parley-retry-age") return Done{};
  if (!verb) return invalid(shown + " is not for a batch: each request has fields of its own");
  if (known == "parley-context" || known == "parley-at-least" || known == "parley-op-id")
    return Done{};
  const bool is_for_writes =
      known == "parley-fence" || known == "parley-first-sent" || known == "parley-retry-age";
  if (is_for_writes && verb != KvVerb::Get) return Done{};
  return invalid(
      "there is no header " + shown +
      " here; there are Parley-Context, Parley-At-Least, Parley-Op-Id, Parley-Node, "
      "Parley-Needs, and for writes Parley-Fence, Parley-First-Sent and Parley-Retry-Age");
}

Status check_unconditional_header(std::string_view name, std::string_view why) {
  const std::string known = lower_case(name);
  if (!known.starts_with("if-") && !known.starts_with("parley-")) return Done{};
  return invalid(std::string(name.substr(0, 64)) + " has no effect here: " + std::string(why));
}

Result<KvRequest> read_kv_request(KvVerb verb, std::string_view target, const KvHeaders& headers) {
  KvRequest out;
  out.verb = verb;
  out.json = headers.accept && wants_json(*headers.accept);
  const std::string_view path = target.substr(0, target.find('?'));
  if (const Status read = read_path(path, out); !read) return read.error();
  if (const Status read = read_query(query_of(target), headers.at_least.has_value(), out); !read)
    return read.error();
  if (const Status read = read_preconditions(headers, out); !read) return read.error();
  if (const Status read = read_headers(headers, out); !read) return read.error();
  return out;
}

}  // namespace parley::api
