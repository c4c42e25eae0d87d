// Commands that run and keep scripts. The whole script travels to the leader of its key, so only
// the node that the client talks to has to know its SHA-1.
#include <utility>

#include "api/redis/redis_commands.h"
#include "values/script/script.h"

namespace parley::api {
namespace {

void eval_command(RedisSession& session, RedisCall&& call) {
  if (number_of(call.words[2]) != 0u) return table_command(session, std::move(call));
  const auto source = script_of(call.words, session.scripts.cache);
  if (!source) return session.refuse(call, source.error().message);
  const WallTime now = session.access.loop().wall();
  const auto seed = static_cast<std::uint64_t>(now.millis) ^ (++session.scripts.runs << 32);
  const auto arguments = std::span(call.words).subspan(3);
  call.done(
      session.answer().reply(values::run_script_without_key(*source, arguments, now, seed)).take());
}

void flush_scripts(RedisSession& session, const RedisCall& call) {
  const std::string mode = call.words.size() > 2 ? capitals(call.words[2].substr(0, 16)) : "SYNC";
  if (call.words.size() > 3 || (mode != "SYNC" && mode != "ASYNC")) {
    return session.refuse(call, "ERR SCRIPT FLUSH only support SYNC|ASYNC option");
  }
  const Status allowed =
      session.access.authorize(*session.caller, Right::Write, session.terms.keyspace);
  if (!allowed) return session.refuse(call, error_line(allowed.error(), ""));
  session.scripts.cache.clear();
  call.done(session.answer().text("OK").take());
}

void script_command(RedisSession& session, RedisCall&& call) {
  const std::string what = capitals(call.words[1].substr(0, 64));
  const auto arguments = std::span(call.words).subspan(2);
  if (what == "FLUSH") return flush_scripts(session, call);
  // Scripts end within their budget, so there is never one to kill.
  if (what == "KILL") return session.refuse(call, "NOTBUSY No scripts in execution right now.");
  if (what != "LOAD" && what != "EXISTS")
    return session.refuse(call, "NOTSUPPORTED SCRIPT " + what);
  if (arguments.empty() || (what == "LOAD" && arguments.size() > 1)) {
    return session.refuse(call, wrong_arguments("script|" + what));
  }
  RespAnswer out = session.answer();
  if (what == "LOAD") {
    const auto sha1 = session.scripts.cache.load(arguments[0]);
    return call.done((sha1 ? out.bytes(*sha1) : out.error(sha1.error().message)).take());
  }
  out.array(arguments.size());
  for (const Bytes& sha1 : arguments)
    out.number(session.scripts.cache.find(sha1) != nullptr ? 1 : 0);
  call.done(out.take());
}

RedisRow eval_row(Right right, std::string_view name, std::string_view summary) {
  const RedisKind kind = right == Right::Write ? RedisKind::ReadsAndWrites : RedisKind::Reads;
  return {right,
          {.name = name, .least = 3, .most = kAnyNumber, .kind = kind, .is_script = true},
          eval_command,
          "scripting",
          summary};
}

}  // namespace

bool runs_lua_here(const RedisWord& word, const std::vector<Bytes>& words, ScriptCache& scripts) {
  if (words.size() < 3) return false;
  if (!word.is_script) return word.name == "SCRIPT" && capitals(words[1].substr(0, 8)) == "LOAD";
  if (number_of(words[2]) == 0u) return true;
  return !word.name.starts_with("EVALSHA") && words[1].size() <= values::kMaxScriptBytes &&
         scripts.find(values::script_sha1(words[1])) == nullptr;
}

std::vector<RedisRow> script_commands() {
  return {
      eval_row(Right::Write, "EVAL", "Runs a script on one key, as one step."),
      eval_row(Right::Write, "EVALSHA", "Runs a script that this node knows by its SHA-1."),
      eval_row(Right::Read, "EVAL_RO", "Runs a script that only reads."),
      eval_row(Right::Read, "EVALSHA_RO", "Runs a script that only reads, by its SHA-1."),
      {Right::Read,
       {"SCRIPT", 2, kAnyNumber},
       script_command,
       "scripting",
       "Loads, looks for or forgets the scripts of this node."},
  };
}

}  // namespace parley::api
