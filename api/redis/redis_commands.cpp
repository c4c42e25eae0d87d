// RedisSession: the commands that are served, and what COMMAND tells of them.
#include <set>
#include <utility>

#include "api/redis/redis_session.h"
#include "base/text.h"

namespace parley::api {
namespace {

constexpr std::size_t kAnyNumber = RespReader::kWordsMost;

struct CommandDoc {
  const char *group, *summary;
};
constexpr const char* kNoTime =
    "Answers -1 if the key has a value and -2 if not, as nothing expires.";
const std::map<std::string_view, CommandDoc> kCommandDocs = {
    {"GET", {"string", "Reads the value of a key."}},
    {"MGET", {"string", "Reads several keys, each by itself."}},
    {"EXISTS", {"generic", "Counts the keys that have a value."}},
    {"STRLEN", {"string", "Tells the length of a value."}},
    {"TYPE", {"generic", "Answers string or none."}},
    {"TTL", {"generic", kNoTime}},
    {"PTTL", {"generic", kNoTime}},
    {"EXPIRETIME", {"generic", kNoTime}},
    {"PEXPIRETIME", {"generic", kNoTime}},
    {"PERSIST", {"generic", "Answers 0, as nothing expires."}},
    {"SET", {"string", "Writes a value, and takes no options."}},
    {"MSET", {"string", "Writes several keys, each by itself."}},
    {"DEL", {"generic", "Deletes keys, each by itself."}},
    {"UNLINK", {"generic", "Does what DEL does."}},
    {"SCAN", {"generic", "Lists keys, a page at a time."}},
    {"KEYS", {"generic", "Lists all keys that match a pattern."}},
    {"DBSIZE", {"server", "Counts the keys, or estimates their number."}},
    {"WAIT", {"generic", "Tells how many disks beyond the first have the last writes."}},
    {"WAITAOF", {"generic", "Tells how many disks have the last writes."}},
    {"PARLEY.GET", {"parley", "Reads all values of a key, and their context."}},
    {"PARLEY.SET", {"parley", "Writes a value, and answers with the receipt."}},
    {"PARLEY.DEL", {"parley", "Deletes a key, and answers with the receipt."}},
    {"PARLEY.INSPECT", {"parley", "Tells what each replica has of a key."}},
    {"PARLEY.EXPORT", {"parley", "Gives keys and values as JSON Lines or CSV, a page at a time."}},
    {"PARLEY.COUNT", {"parley", "Counts keys exactly, a page at a time."}},
    {"PARLEY.IMPORT", {"parley", "Writes the rows of JSON Lines or CSV."}},
    {"PARLEY.RECEIPT", {"parley", "Tells what became of the last write of this connection."}},
    {"PARLEY.LEVEL", {"parley", "Chooses the levels and the durability of this connection."}},
    {"PING", {"connection", "Answers PONG, or the given text."}},
    {"ECHO", {"connection", "Answers the given text."}},
    {"QUIT", {"connection", "Closes the connection."}},
    {"RESET", {"connection", "Makes the connection like a new one."}},
    {"SELECT", {"connection", "Chooses levels by a number. All numbers have the same keys."}},
    {"HELLO", {"connection", "Chooses version 2 or 3 of the protocol."}},
    {"AUTH", {"connection", "Is refused, as there are no passwords."}},
    {"CLIENT", {"connection", "Names or describes this connection."}},
    {"COMMAND", {"server", "Describes the commands."}},
    {"CONFIG", {"server", "Lists nothing: see parley info."}},
    {"INFO", {"server", "Tells the version, and whether the node serves."}},
    {"TIME", {"server", "Tells the time of this node."}},
    {"READONLY", {"connection", "Makes this connection read at the level one."}},
    {"READWRITE", {"connection", "Takes back READONLY."}},
    {"MULTI", {"transactions", "Is refused, and so is all that follows until EXEC or DISCARD."}},
    {"EXEC", {"transactions", "Ends a refused MULTI with an error."}},
    {"DISCARD", {"transactions", "Ends a refused MULTI."}},
};

// As COMMAND INFO has it: its words, or at least how many, what it does, and which words are keys.
void describe(const RedisWord& word, RespAnswer& out) {
  const auto least = static_cast<std::int64_t>(word.least);
  const auto step = static_cast<std::int64_t>(word.key_step);
  const bool one_key = 1 + word.key_step >= word.most;
  const std::int64_t first = step > 0 ? 1 : 0;
  const bool has_flag = step > 0 || word.writes();
  out.array(6).bytes(lower_case(std::string(word.name)));
  out.number(word.least == word.most ? least : -least).array(has_flag ? 1 : 0);
  if (has_flag) out.text(word.writes() ? "write" : "readonly");
  out.number(first).number(one_key ? first : -first).number(one_key ? first : step);
}

}  // namespace

const std::map<std::string, RedisSession::Entry>& RedisSession::entries() {
  using S = RedisSession;
  static const std::vector<Entry> kAll = {
      {{"GET", 2, 2, 1, RedisKind::Reads}, &S::get},
      {{"MGET", 2, kAnyNumber, 1, RedisKind::Reads}, &S::mget},
      {{"EXISTS", 2, kAnyNumber, 1}, &S::exists},
      {{"STRLEN", 2, 2, 1}, &S::string_length},
      {{"TYPE", 2, 2, 1}, &S::type},
      {{"TTL", 2, 2, 1}, &S::time_to_live},
      {{"PTTL", 2, 2, 1}, &S::time_to_live},
      {{"EXPIRETIME", 2, 2, 1}, &S::time_to_live},
      {{"PEXPIRETIME", 2, 2, 1}, &S::time_to_live},
      {{"PERSIST", 2, 2, 1}, &S::persist},
      {{"SET", 3, kAnyNumber, kAnyNumber, RedisKind::Writes}, &S::set},
      {{"MSET", 3, kAnyNumber, 2, RedisKind::Writes}, &S::mset},
      {{"DEL", 2, kAnyNumber, 1, RedisKind::Writes}, &S::del},
      {{"UNLINK", 2, kAnyNumber, 1, RedisKind::Writes}, &S::del},
      {{"SCAN", 2, 8, 0, RedisKind::Lists}, &S::scan},
      {{"KEYS", 2, 2, 0, RedisKind::Lists}, &S::keys},
      {{"DBSIZE", 1, 1, 0, RedisKind::Lists}, &S::database_size},
      {{"WAIT", 3, 3, 0, RedisKind::Waits}, &S::wait},
      {{"WAITAOF", 4, 4, 0, RedisKind::Waits}, &S::wait_for_disks},
      {{"PARLEY.GET", 2, 8, kAnyNumber, RedisKind::Reads}, &S::parley_get},
      {{"PARLEY.SET", 3, 16, kAnyNumber, RedisKind::Writes}, &S::parley_set},
      {{"PARLEY.DEL", 2, 16, kAnyNumber, RedisKind::Writes}, &S::parley_del},
      {{"PARLEY.INSPECT", 2, 2, 1}, &S::parley_inspect},
      {{"PARLEY.EXPORT", 2, 13, 0, RedisKind::Lists}, &S::parley_export},
      {{"PARLEY.COUNT", 2, 8, 0, RedisKind::Lists}, &S::parley_count},
      {{"PARLEY.IMPORT", 2, 13, 0, RedisKind::Imports}, &S::parley_import},
      {{"PARLEY.RECEIPT", 1, 1, 0, RedisKind::Waits}, &S::receipt},
      {{"PARLEY.LEVEL", 1, 7, 0, RedisKind::Steers}, &S::level},
      {{"PING", 1, 2}, &S::ping},
      {{"ECHO", 2, 2}, &S::echo},
      {{"QUIT", 1, kAnyNumber, 0, RedisKind::Steers}, &S::quit},
      {{"RESET", 1, 1, 0, RedisKind::Steers}, &S::reset},
      {{"SELECT", 2, 2, 0, RedisKind::Steers}, &S::select},
      {{"HELLO", 1, 7}, &S::hello},
      {{"AUTH", 2, 3}, &S::auth},
      {{"CLIENT", 2, kAnyNumber}, &S::client},
      {{"COMMAND", 1, kAnyNumber}, &S::command},
      {{"CONFIG", 2, kAnyNumber}, &S::config},
      {{"INFO", 1, kAnyNumber}, &S::info},
      {{"TIME", 1, 1}, &S::time},
      {{"READONLY", 1, 1, 0, RedisKind::Steers}, &S::read_only},
      {{"READWRITE", 1, 1, 0, RedisKind::Steers}, &S::read_write},
      {{"MULTI", 1, 1, 0, RedisKind::Steers}, &S::multi},
      {{"EXEC", 1, 1, 0, RedisKind::Steers}, &S::exec},
      {{"DISCARD", 1, 1, 0, RedisKind::Steers}, &S::discard},
  };
  static const auto kByName = [] {
    std::map<std::string, Entry> out;
    for (const Entry& entry : kAll) out.emplace(entry.word.name, entry);
    return out;
  }();
  return kByName;
}

const RedisWord* RedisSession::word_of(const Bytes& name) {
  const auto found = entries().find(capitals(name));
  return found == entries().end() ? nullptr : &found->second.word;
}

// Of those that are named, or of all. As in Redis, names that are not known are left out.
void RedisSession::command_docs(Call&& call) {
  std::set<std::string> named;
  for (std::size_t i = 2; i < call.words.size(); ++i) named.insert(capitals(call.words[i]));
  std::vector<const Entry*> told;
  for (const auto& [name, entry] : entries()) {
    if (named.empty() || named.contains(name)) told.push_back(&entry);
  }
  RespAnswer out = answer();
  out.map(told.size());
  for (const Entry* entry : told) {
    const CommandDoc& doc = kCommandDocs.at(entry->word.name);
    out.bytes(lower_case(entry->word.name)).map(2);
    out.bytes("summary").bytes(doc.summary).bytes("group").bytes(doc.group);
  }
  call.done(out.take());
}

void RedisSession::command(Call&& call) {
  const std::string what = call.words.size() > 1 ? capitals(call.words[1]) : "";
  if (what == "COUNT") {
    if (call.words.size() > 2) return refuse(call, wrong_arguments("command|count"));
    return call.done(answer().number(static_cast<std::int64_t>(entries().size())).take());
  }
  if (what == "DOCS") return command_docs(std::move(call));
  RespAnswer out = answer();
  if (what == "LIST" && call.words.size() == 2) {
    out.array(entries().size());
    for (const auto& [name, entry] : entries()) out.bytes(lower_case(name));
    return call.done(out.take());
  }
  if (!what.empty() && what != "INFO") {
    return refuse(call, "NOTSUPPORTED COMMAND " + what.substr(0, 64));
  }
  if (call.words.size() <= 2) {
    out.array(entries().size());
    for (const auto& [name, entry] : entries()) describe(entry.word, out);
    return call.done(out.take());
  }
  out.array(call.words.size() - 2);
  for (std::size_t i = 2; i < call.words.size(); ++i) {
    const RedisWord* word = word_of(call.words[i]);
    if (word != nullptr) describe(*word, out);
    if (word == nullptr) out.nothing();
  }
  call.done(out.take());
}

}  // namespace parley::api
