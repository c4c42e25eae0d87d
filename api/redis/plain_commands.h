// The commands that a transaction on several keys may have, and the one write that those of a key
// come to. No leader is asked, so none of them writes a value that depends on the old one. Pure.
#pragma once

#include <span>

#include "api/kv/request.h"
#include "replication/time/times.h"

namespace parley::api {

// The command is one of values/table.h, with its name in capitals.
bool is_plain_command(const Command& command);
// Whether the result depends on what the key holds.
bool needs_read(std::span<const Command> commands, const kv::Plan& plan);

struct PlainResult {
  std::vector<CommandReply> replies;
  std::optional<kv::BatchWrite> write;  // without keyspace and key
  std::size_t reply_bytes = 0, work = 0;
  std::string refusal;  // an error line that ends the whole transaction
};

PlainResult run_plain_commands(std::span<const Command> commands,
                               const std::vector<replication::ReadValue>& found,
                               Expiry default_expiry, const replication::Time& time);

}  // namespace parley::api
