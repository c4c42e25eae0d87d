#include "api/redis/redis_step.h"

#include <algorithm>
#include <utility>

namespace parley::api {
namespace {

constexpr std::string_view kOwnPrefix = "PARLEY.";

// Commands of Redis that take several keys, and what they do to each.
struct PerKeyCommand {
  std::string_view name, row;
  RedisStep::Reply reply;
};
constexpr PerKeyCommand kPerKeyCommands[] = {{"MGET", "GET", RedisStep::Reply::Values},
                                             {"MSET", "SET", RedisStep::Reply::Ok},
                                             {"DEL", "DEL", RedisStep::Reply::Sum},
                                             {"UNLINK", "DEL", RedisStep::Reply::Sum},
                                             {"EXISTS", "EXISTS", RedisStep::Reply::Sum}};

RedisStep known_step(CommandReply::Kind kind, Bytes text) {
  return {.reply = RedisStep::Reply::Known, .known = {kind, 0, std::move(text)}};
}

void add_to_step(RedisStep& step, const Bytes& key, Command command,
                 std::span<const Bytes> arguments) {
  command.insert(command.end(), arguments.begin(), arguments.end());
  step.keys.push_back(key);
  step.commands.push_back(std::move(command));
}

RedisStep per_key_step(const PerKeyCommand& command, std::size_t key_step,
                       std::span<const Bytes> words) {
  if ((words.size() - 1) % key_step != 0) {
    return known_step(CommandReply::Kind::Error, wrong_arguments(words[0]));
  }
  RedisStep step{.reply = command.reply};
  for (std::size_t i = 1; i < words.size(); i += key_step) {
    add_to_step(step, words[i], {Bytes(command.row)}, words.subspan(i + 1, key_step - 1));
  }
  return step;
}

Result<RedisStep> script_step(const RedisWord& word, const std::vector<Bytes>& words,
                              ScriptCache& scripts) {
  constexpr auto kError = CommandReply::Kind::Error;
  const auto keys = number_of(words[2]);
  if (!keys) {
    const bool is_negative = words[2].starts_with('-') && number_of(ByteView(words[2]).substr(1));
    return known_step(kError, is_negative ? "ERR Number of keys can't be negative"
                                          : "ERR value is not an integer or out of range");
  }
  if (*keys > words.size() - 3) {
    return known_step(kError, "ERR Number of keys can't be greater than number of args");
  }
  if (*keys > 1) return invalid(cross_slot_line("a script"));
  if (*keys == 0) return invalid("NOTSUPPORTED written=no: a script in a transaction needs a key");
  const auto source = script_of(words, scripts);
  if (!source) return known_step(kError, source.error().message);
  RedisStep step;
  add_to_step(step, words[3], {word.writes() ? "EVAL" : "EVAL_RO", Bytes(*source)},
              std::span(words).subspan(4));
  return step;
}

}  // namespace

std::string redis_name(const values::Row& row) {
  constexpr std::string_view kRedisGroups[] = {"string", "generic", "hash", "set", "scripting"};
  return std::string(std::ranges::count(kRedisGroups, row.group) > 0 ? "" : kOwnPrefix)
      .append(row.name);
}

Result<ByteView> script_of(const std::vector<Bytes>& words, ScriptCache& scripts) {
  if (!capitals(words[0]).starts_with("EVALSHA")) {
    if (const auto added = scripts.add(words[1]); !added) return added.error();
    return ByteView(words[1]);
  }
  const Bytes* source = scripts.find(words[1]);
  if (source == nullptr) return invalid("NOSCRIPT No matching script. Please use EVAL.");
  return ByteView(*source);
}

Result<RedisStep> step_of(const RedisWord& word, const std::vector<Bytes>& words,
                          ScriptCache& scripts) {
  if (word.is_script) return script_step(word, words, scripts);
  if (word.kind == RedisKind::Publishes) {
    pubsub::Message message{words[1], words[2], {}, word.name == "SPUBLISH"};
    const Status fits = pubsub::check_size(message);
    if (!fits) return invalid("TOOLARGE written=no: " + fits.error().message);
    return RedisStep{.reply = RedisStep::Reply::Known, .message = std::move(message)};
  }
  if (word.name == "UNWATCH") return known_step(CommandReply::Kind::Status, "OK");
  if (word.name == "PING" || word.name == "ECHO") {
    return words.size() == 1 ? known_step(CommandReply::Kind::Status, "PONG")
                             : known_step(CommandReply::Kind::String, words[1]);
  }
  const auto* per_key = std::ranges::find(kPerKeyCommands, word.name, &PerKeyCommand::name);
  if (per_key != std::end(kPerKeyCommands)) return per_key_step(*per_key, word.key_step, words);
  const values::Row* row =
      values::find_row(word.name.substr(word.name.starts_with(kOwnPrefix) ? kOwnPrefix.size() : 0));
  if (row == nullptr || redis_name(*row) != word.name) {
    return invalid("NOTSUPPORTED " + std::string(word.name) +
                   " written=no: it cannot be part of a transaction; send it before MULTI");
  }
  RedisStep step;
  // Tokens and ids exceed 2^53, and clients in JavaScript would round them.
  if (row->name == "LOCK" || row->name == "IDS") step.reply = RedisStep::Reply::Decimal;
  add_to_step(step, words[1], {Bytes(row->name)}, std::span(words).subspan(2));
  return step;
}

CommandReply reply_of(const RedisStep& step, std::span<CommandReply> replies) {
  using Kind = CommandReply::Kind;
  using Reply = RedisStep::Reply;
  std::int64_t sum = 0;
  for (CommandReply& one : replies) {
    if (step.reply == Reply::Sum) sum += one.integer;
    if (one.kind != Kind::Error) continue;
    if (step.reply != Reply::Values || !one.text.starts_with("WRONGTYPE")) return std::move(one);
    one = {};
  }
  switch (step.reply) {
    case Reply::Same: return std::move(replies.front());
    case Reply::Decimal: return {Kind::String, 0, std::to_string(replies.front().integer)};
    case Reply::Sum: return {Kind::Integer, sum};
    case Reply::Values:
      return {.kind = Kind::Array,
              .items = {std::move_iterator(replies.begin()), std::move_iterator(replies.end())}};
    case Reply::Ok: return {Kind::Status, 0, "OK"};
    case Reply::Known: break;
  }
  return step.known;
}

}  // namespace parley::api
