#include "api/http/apply_request.h"

#include <utility>

#include "api/json/row_json.h"
#include "api/rows/json_rows.h"
#include "api/schema/commands.h"
#include "base/parse_number.h"
#include "base/text.h"
#include "values/limits.h"

namespace parley::api {
namespace {

using Commands = std::vector<Command>;

constexpr std::size_t kMaxCommandValues = 50'000;  // as parse_json() counts them
using values::kMaxIdsAtOnce;
constexpr Expiry kDefaultLease = Expiry::after(30s);

std::optional<Bytes> argument_of(Json& json) {
  if (json.is_string()) return std::move(json.get_ref<std::string&>());
  if (json.is_number_integer()) return json.dump();
  const auto coded = json.find("base64");
  if (coded == json.end() || json.size() != 1 || !coded->is_string()) return std::nullopt;
  return from_base64(coded->get<std::string>());
}

Result<Commands> commands_in(std::string_view body) {
  const std::string wanted =
      R"(POST to a key takes JSON such as {"commands":[["HSET","name","Ann"]]}, or one of the )"
      "parameters incr, ids, lock, renew and unlock; PUT stores a value";
  auto json = parse_json(body, kMaxCommandValues);
  if (!json && trimmed(body).starts_with('{'))
    return Error{json.error().code, "the body: " + json.error().message};
  if (json && json->contains("commands") && json->contains("context"))
    return context_beside_commands();
  if (!json || json->size() != 1 || !json->contains("commands")) return invalid(wanted);
  Json& list = json->at("commands");
  if (!list.is_array() || list.empty()) return invalid(wanted);
  Commands commands;
  commands.reserve(list.size());
  for (Json& words : list) {
    if (!words.is_array() || words.empty()) return invalid(wanted);
    Command& command = commands.emplace_back();
    command.reserve(words.size());
    for (Json& word : words) {
      auto bytes = argument_of(word);
      if (!bytes) {
        return invalid("command " + std::to_string(commands.size()) +
                       R"(: each element must be a string, a whole number or {"base64":"..."})");
      }
      command.push_back(std::move(*bytes));
    }
  }
  return commands;
}

// 1 if there is no text.
std::optional<std::int64_t> amount_of(std::string_view text) {
  if (text.empty()) return 1;
  return parse_number<std::int64_t>(trimmed(text));  // the + of "+5" arrives as a space
}

// So the command line and the libraries mean the same lock or sequence by the same name.
Status check_named(const Bytes& key, const Bytes& prefix, const std::string& what) {
  if (key.size() > prefix.size() && key.starts_with(prefix)) return Done{};
  return invalid("the path of the " + what + " NAME is /v1/KEYSPACE/" + prefix + "NAME");
}

Result<Commands> lock_commands(const KvRequest& request) {
  if (const Status named = check_named(request.key, client::lock_key(""), "lock"); !named)
    return named.error();
  const Expiry lease = request.expiry.value_or(kDefaultLease);
  if (lease.kind != Expiry::Kind::After) return invalid("a lock needs a lease such as ttl=30s");
  const std::string ttl = std::to_string(lease.millis);
  if (request.action == KvAction::Lock) {
    if (request.argument.empty())
      return invalid("say lock=HOLDER, with a name that no other caller uses, such as a UUID");
    return Commands{Command{"LOCK", request.argument, ttl}};
  }
  const bool renews = request.action == KvAction::Renew;
  const auto token = read_token(renews ? "renew" : "unlock", request.argument);
  if (!token) return token.error();
  const std::string text = std::to_string(*token);
  return Commands{renews ? Command{"RENEW", text, ttl} : Command{"UNLOCK", text}};
}

Result<Commands> post_commands(const KvRequest& request, const Bytes& body) {
  const KvAction action = request.action;
  const bool shuns_default_ttl =
      action == KvAction::Commands && request.expiry && request.expiry->is_never();
  const bool takes_expiry = action == KvAction::Increment || action == KvAction::Lock ||
                            action == KvAction::Renew || shuns_default_ttl;
  if (request.expiry && !takes_expiry) {
    return invalid(
        "a POST takes an expiry only with incr, lock or renew. To expire any key, also a counter, "
        "CRDT set or map, send PATCH with ?ttl=1h afterwards; other commands can have PEXPIRE in "
        "their list");
  }
  if (action == KvAction::Commands) return commands_in(body);
  // Some libraries cannot send a POST without JSON.
  if (const auto text = trimmed(body); !text.empty() && text != "{}" && text != "null")
    return invalid("incr, ids, lock, renew and unlock take no body, but a value as in incr=5");
  if (action != KvAction::Increment && action != KvAction::Ids) return lock_commands(request);
  const auto amount = amount_of(request.argument);
  if (action == KvAction::Increment) {
    if (!amount) return invalid("incr must be a whole number of 64 bits");
    return client::increment_commands(*amount, request.expiry.value_or(Expiry::never()));
  }
  if (const Status named = check_named(request.key, client::sequence_key(""), "sequence"); !named)
    return named.error();
  if (!amount || *amount < 1 || *amount > kMaxIdsAtOnce)
    return invalid("ids must be a number from 1 to " + std::to_string(kMaxIdsAtOnce));
  return Commands{Command{"IDS", std::to_string(*amount)}};
}

Command expiry_command(const Expiry& expiry) {
  if (expiry.is_never()) return {"PERSIST"};
  return {expiry.kind == Expiry::Kind::At ? "PEXPIREAT" : "PEXPIRE", std::to_string(expiry.millis)};
}

}  // namespace

std::optional<KvAction> action_named(std::string_view parameter) {
  if (parameter == "incr") return KvAction::Increment;
  if (parameter == "ids") return KvAction::Ids;
  if (parameter == "lock") return KvAction::Lock;
  if (parameter == "renew") return KvAction::Renew;
  if (parameter == "unlock") return KvAction::Unlock;
  return std::nullopt;
}

Result<Commands> commands_of(const KvRequest& request, Bytes body) {
  const Expiry expiry = request.expiry.value_or(Expiry::never());
  switch (request.verb) {
    case KvVerb::Put: return client::put_commands({}, std::move(body), expiry);
    case KvVerb::Delete: return client::delete_commands({});
    case KvVerb::Patch: return Commands{Command{"IFPRESENT"}, expiry_command(expiry)};
    default: return post_commands(request, body);
  }
}

}  // namespace parley::api
