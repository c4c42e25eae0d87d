// Commands for programs that know Parley: receipts, contexts and levels.
#include <utility>

#include "api/http/kv_reply.h"
#include "api/http/query.h"
#include "api/json/result_json.h"
#include "api/json/row_json.h"
#include "api/redis/redis_commands.h"
#include "base/level_advice.h"
#include "base/option.h"
#include "base/text.h"

namespace parley::api {
namespace {

using replication::WriteReply;

void receipt_command(RedisSession& session, RedisCall&& call) {
  if (!session.last_write) return call.done(session.answer().nothing().take());
  Json json;
  if (!session.last_write->key.empty()) put_bytes(json, "key", session.last_write->key);
  json.update(put_json(result_of(session.last_write->reply)));
  if (!session.last_write->trouble.empty()) json["error"] = session.last_write->trouble;
  call.done(session.answer().bytes(json_text(json)).take());
}

void level_command(RedisSession& session, RedisCall&& call) {
  RedisTerms terms = session.terms;
  if (call.words.size() % 2 == 0) return session.refuse(call, "ERR syntax error in PARLEY.LEVEL");
  for (std::size_t i = 1; i < call.words.size(); i += 2) {
    const std::string what = lower_case(call.words[i]), value = lower_case(call.words[i + 1]);
    if (what == "durability" && (value == "fsync" || value == "memory")) {
      terms.durability =
          value == "memory" ? storage::Durability::Memory : storage::Durability::Fsync;
      continue;
    }
    if (what == "dc" && read_dc(call.words[i + 1], terms.dc)) continue;
    if (const auto advice = level_advice(value); !advice.empty())
      return session.refuse(call, "ERR " + std::string(advice));
    const auto level = replication::parse_level(value);
    if (!level || (what != "read" && what != "write")) {
      return session.refuse(
          call, "ERR PARLEY.LEVEL [READ level] [WRITE level] [DURABILITY fsync|memory] [DC name]");
    }
    (what == "read" ? terms.read : terms.write) = *level;
  }
  session.terms = std::move(terms);
  call.done(session.answer().text("OK").take());
}

std::optional<std::string>* header_named(const std::string& option, KvHeaders& headers) {
  if (option == "context") return &headers.context;
  if (option == "op_id") return &headers.op_id;
  return option == "retry_age" || option == "retryage" ? &headers.retry_age : nullptr;
}

// As a request of the HTTP API: the options are its parameters and headers.
void carry_out(RedisSession& session, RedisCall&& call, KvVerb verb, KvAsks asks = KvAsks::Value) {
  const bool writes = verb != KvVerb::Get;
  const std::string syntax = writes ? "ERR syntax error written=no: " : "ERR syntax error: ";
  auto parameters = session.terms.parameters(writes);
  if (asks == KvAsks::Inspection) parameters["inspect"] = "";
  KvHeaders headers{kJsonType};
  for (std::size_t i = verb == KvVerb::Put ? 3 : 2; i < call.words.size(); ++i) {
    std::string name = lower_case(call.words[i].substr(0, 64));
    if (name == "opid") name = "op_id";
    const bool is_switch = name == "blind" || name == "replace";
    std::optional<std::string>* const header = header_named(name, headers);
    if (!is_switch && header == nullptr && name != "level" && name != "timeout" &&
        name != "durability" && name != "ttl" && name != "expires_at") {
      return session.refuse(call, syntax + "there is no option " + name);
    }
    if (!is_switch && i + 1 == call.words.size()) {
      return session.refuse(call, syntax + name + " needs a value");
    }
    if (header != nullptr) {
      *header = call.words[++i];
    } else {
      parameters[name] = is_switch ? Bytes() : call.words[++i];
    }
  }
  const std::string path = session.terms.keyspace + "/" + uri_encoded(call.words[1]);
  auto request = read_kv_request(verb, http_target(path, parameters), headers);
  auto job = request ? session.work.plan(session.caller, std::move(*request)) : request.error();
  if (!job) return session.refuse(call, error_line(job.error(), writes ? "no" : ""));
  job->wrote = session.alive.guard([&session, number = call.number, database = call.database,
                                    key = call.words[1]](const WriteReply& reply) {
    session.note(number, database, key, reply);
  });
  Bytes value = verb == KvVerb::Put ? std::move(call.words[2]) : Bytes();
  session.keep(session.work.carry_out(std::move(*job), std::move(value))
                   .then([&session, out = session.answer(), call = std::move(call),
                          writes](HttpReply&& reply) mutable {
                     const std::string trouble = error_line(reply, writes);
                     if (!trouble.empty()) return session.refuse(call, trouble);
                     call.done(out.bytes(trimmed(reply.body)).take());
                   }));
}

void parley_get_command(RedisSession& session, RedisCall&& call) {
  carry_out(session, std::move(call), KvVerb::Get);
}

void parley_set_command(RedisSession& session, RedisCall&& call) {
  carry_out(session, std::move(call), KvVerb::Put);
}

void parley_del_command(RedisSession& session, RedisCall&& call) {
  carry_out(session, std::move(call), KvVerb::Delete);
}

void parley_inspect_command(RedisSession& session, RedisCall&& call) {
  carry_out(session, std::move(call), KvVerb::Get, KvAsks::Inspection);
}

}  // namespace

std::vector<RedisRow> receipt_commands() {
  return {
      {Right::Read,
       {"PARLEY.GET", 2, 8, kAnyNumber, RedisKind::Reads},
       parley_get_command,
       "parley",
       "Reads all values of a key, and their context."},
      {Right::Write,
       {"PARLEY.SET", 3, 20, kAnyNumber, RedisKind::Writes},
       parley_set_command,
       "parley",
       "Writes a value, and answers with the receipt."},
      {Right::Write,
       {"PARLEY.DEL", 2, 18, kAnyNumber, RedisKind::Writes},
       parley_del_command,
       "parley",
       "Deletes a key, and answers with the receipt."},
      {Right::Read,
       {"PARLEY.INSPECT", 2, 2, 1},
       parley_inspect_command,
       "parley",
       "Tells what each replica has of a key."},
      {Right::Login,
       {"PARLEY.RECEIPT", 1, 1, 0, RedisKind::Waits},
       receipt_command,
       "parley",
       "Tells what became of the last write of this connection."},
      {Right::Login,
       {"PARLEY.LEVEL", 1, 9, 0, RedisKind::Steers},
       level_command,
       "parley",
       "Chooses the levels, the durability and the data centre of this connection."},
  };
}

}  // namespace parley::api
