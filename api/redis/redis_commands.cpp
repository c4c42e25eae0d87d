#include "api/redis/redis_commands.h"

#include <set>
#include <utility>

#include "base/text.h"
#include "values/expire_advice.h"

namespace parley::api {
namespace {

const std::map<std::string, RedisRow>& rows();

// A node that does not serve yet cannot tell, and the command itself will say so.
bool is_offered(const RedisSession& session, const RedisWord& word) {
  return word.kind != RedisKind::Flushes || session.redis_compat().value_or(true);
}

std::map<std::string, RedisRow> offered_rows(const RedisSession& session) {
  auto out = rows();
  std::erase_if(out, [&session](const auto& one) { return !is_offered(session, one.second.word); });
  return out;
}

// As COMMAND INFO has it: its words, or at least how many, what it does, and which words are keys.
// Clients in cluster mode route by it, and need more.
void describe(const RedisWord& word, bool is_cluster, RespAnswer& out) {
  const auto least = static_cast<std::int64_t>(word.least);
  const auto step = static_cast<std::int64_t>(word.key_step);
  const bool one_key = 1 + word.key_step >= word.most;
  const std::int64_t first = step > 0 ? 1 : 0;
  const bool is_pubsub = is_cluster && rows().at(std::string(word.name)).group == "pubsub";
  const bool has_flag = is_pubsub || step > 0 || word.writes() || word.is_script;
  out.array(is_cluster ? 7 : 6).bytes(lower_case(std::string(word.name)));
  out.number(word.least == word.most ? least : -least).array(word.is_script ? 2 : has_flag ? 1 : 0);
  if (has_flag) out.text(is_pubsub ? "pubsub" : word.writes() ? "write" : "readonly");
  if (word.is_script) out.text("movablekeys");
  out.number(first).number(one_key ? first : -first).number(one_key ? first : step);
  if (is_cluster) out.array(0);  // ACL categories
}

void command_keys(RedisSession& session, const RedisCall& call) {
  const std::vector<Bytes> words(call.words.begin() + 2, call.words.end());
  const RedisWord* word = words.empty() ? nullptr : word_of(words[0]);
  if (word == nullptr) return session.refuse(call, "ERR Invalid command specified");
  if (first_key_word(*word, words) == 0)
    return session.refuse(call, "ERR The command has no key arguments");
  const std::vector<ByteView> keys = keys_of(*word, words);
  RespAnswer out = session.answer();
  out.array(keys.size());
  for (const ByteView key : keys) out.bytes(key);
  call.done(out.take());
}

// Of those that are named, or of all. As in Redis, names that are not known are left out.
void command_docs(RedisSession& session, RedisCall&& call) {
  std::set<std::string> named;
  for (std::size_t i = 2; i < call.words.size(); ++i) named.insert(capitals(call.words[i]));
  std::vector<const RedisRow*> told;
  for (const auto& [name, row] : rows()) {
    if (!is_offered(session, row.word)) continue;
    if (named.empty() || named.contains(name)) told.push_back(&row);
  }
  RespAnswer out = session.answer();
  out.map(told.size());
  for (const RedisRow* row : told) {
    out.bytes(lower_case(row->word.name)).map(2);
    out.bytes("summary").bytes(row->summary).bytes("group").bytes(row->group);
  }
  call.done(out.take());
}

void command_command(RedisSession& session, RedisCall&& call) {
  const std::string what = call.words.size() > 1 ? capitals(call.words[1]) : "";
  const auto offered = offered_rows(session);
  if (what == "COUNT") {
    if (call.words.size() > 2) return session.refuse(call, wrong_arguments("command|count"));
    return call.done(session.answer().number(static_cast<std::int64_t>(offered.size())).take());
  }
  if (what == "GETKEYS" && session.port.is_cluster) return command_keys(session, call);
  if (what == "DOCS") return command_docs(session, std::move(call));
  RespAnswer out = session.answer();
  if (what == "LIST" && call.words.size() == 2) {
    out.array(offered.size());
    for (const auto& [name, row] : offered) out.bytes(lower_case(name));
    return call.done(out.take());
  }
  if (!what.empty() && what != "INFO") {
    return session.refuse(call, "NOTSUPPORTED COMMAND " + what.substr(0, 64));
  }
  if (call.words.size() <= 2) {
    out.array(offered.size());
    for (const auto& [name, row] : offered) describe(row.word, session.port.is_cluster, out);
    return call.done(out.take());
  }
  out.array(call.words.size() - 2);
  for (std::size_t i = 2; i < call.words.size(); ++i) {
    const RedisWord* word = word_of(call.words[i]);
    if (word != nullptr && is_offered(session, *word)) {
      describe(*word, session.port.is_cluster, out);
    } else {
      out.nothing();
    }
  }
  call.done(out.take());
}

const std::map<std::string, RedisRow>& rows() {
  static const auto kByName = [] {
    std::map<std::string, RedisRow> out = {{"COMMAND",
                                            {Right::Login,
                                             {"COMMAND", 1, kAnyNumber},
                                             command_command,
                                             "server",
                                             "Describes the commands."}}};
    for (const auto& table :
         {cluster_commands(), connection_commands(), data_commands(), database_commands(),
          expiry_commands(), info_commands(), pubsub_commands(), range_commands(),
          receipt_commands(), scan_commands(), script_commands(), sentinel_commands(),
          transaction_commands(), transfer_commands(), wait_commands()}) {
      for (const RedisRow& row : table) PARLEY_CHECK(out.emplace(row.word.name, row).second);
    }
    // Those that have a row by now need no leader in their plain forms.
    for (const RedisRow& row : table_commands()) out.emplace(row.word.name, row);
    return out;
  }();
  return kByName;
}

RedisCall::Part part_of(const RedisSession& session, std::string_view name) {
  using Part = RedisCall::Part;
  if (!session.transaction) return name == "WATCH" ? Part::Watch : Part::None;
  if (name == "EXEC") return Part::Exec;
  const bool runs_now =
      name == "DISCARD" || name == "MULTI" || name == "WATCH" || name == "RESET" || name == "QUIT";
  return runs_now ? Part::None : Part::Queued;
}

}  // namespace

const RedisWord* word_of(const Bytes& name) {
  const auto found = rows().find(capitals(name));
  return found == rows().end() ? nullptr : &found->second.word;
}

void run_command(RedisSession& session, RedisCall&& call, const std::optional<Error>& refusal) {
  const std::string name = capitals(call.words.front());
  const auto found = rows().find(name);
  const bool is_served = found != rows().end() && is_offered(session, found->second.word);
  const NotServed missing = is_served ? NotServed{} : not_served(name);
  if (is_served ? found->second.word.writes() : missing.writes) {
    call.number = ++session.writes;
  }
  if (is_served) call.key_word = first_key_word(found->second.word, call.words);
  if (missing.key_first && call.words.size() > 1) call.key_word = 1;
  if (name != "AUTH") ++session.commands;
  call.part = part_of(session, name);
  const Right right = is_served ? found->second.right : Right::Login;
  const DatabaseState database = resolve_database(session);
  if (session.terms.has_own_keyspace) call.database = session.terms.database;
  const Status allowed = session.access.authorize(
      *session.caller, right,
      name.ends_with("SUBSCRIBE") ? keyspace_of_subscription(session, call.words)
                                  : session.terms.keyspace);
  if (!allowed)
    return session.refuse(call, error_line(allowed.error(), call.number > 0 ? "no" : ""));
  if (refusal) return session.refuse(call, error_line(*refusal, "no"));
  if (!is_served) return session.refuse(call, missing.why);
  const RedisWord& word = found->second.word;
  if (call.words.size() < word.least || call.words.size() > word.most) {
    const bool may_name_ttl = name == "PARLEY.ADD" && call.words.size() > word.most;
    return session.refuse(
        call,
        wrong_arguments(name) + (may_name_ttl ? std::string(". ") + values::kExpireAdvice : ""));
  }
  if (session.only_listens() && !name.ends_with("SUBSCRIBE") && name != "PING" && name != "QUIT" &&
      name != "RESET") {
    return session.refuse(call, "ERR Can't execute '" + lower_case(name) +
                                    "': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / "
                                    "RESET are allowed in this context");
  }
  const bool uses_keys = right == Right::Read || right == Right::Write;
  if (uses_keys && database == DatabaseState::OutOfRange) {
    return session.refuse(call, kNoSuchDatabaseLine);
  }
  const RedisRun run = call.part == RedisCall::Part::Queued ? queue_command : found->second.run;
  if (uses_keys && database == DatabaseState::Unused && word.kind != RedisKind::Flushes) {
    return create_database_and_run(session, std::move(call), run);
  }
  run(session, std::move(call));
}

}  // namespace parley::api
