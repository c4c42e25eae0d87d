// RedisStep: a command of Redis as commands of values/table.h, and the way from their replies back
// to its own. Pure.
#pragma once

#include <span>
#include <string>
#include <vector>

#include "api/pubsub/message.h"
#include "api/redis/redis_words.h"
#include "api/redis/script_cache.h"
#include "values/table.h"

namespace parley::api {

// "HSET", or "PARLEY.LOCK" for a row that Redis does not have.
std::string redis_name(const values::Row& row);

struct RedisStep {
  enum class Reply : std::uint8_t {
    Same,     // as that of its only command
    Decimal,  // the same, but a number is a string
    Sum,
    Values,  // an array, with nil for a key of another type
    Ok,
    Known,  // there is no command
  };

  std::vector<Bytes> keys = {};  // one for each command
  std::vector<Command> commands = {};
  Reply reply = Reply::Same;
  CommandReply known = {};
  std::optional<pubsub::Message> message = {};  // of PUBLISH
};

// The number of the words has been checked. An error's message is a whole line for the client.
Result<RedisStep> step_of(const RedisWord& word, const std::vector<Bytes>& words,
                          ScriptCache& scripts);
// Takes the replies of the step's commands.
CommandReply reply_of(const RedisStep& step, std::span<CommandReply> replies);

// Of EVAL, EVALSHA and their _RO forms; errors as above. Valid until the words or scripts change.
Result<ByteView> script_of(const std::vector<Bytes>& words, ScriptCache& scripts);

}  // namespace parley::api
