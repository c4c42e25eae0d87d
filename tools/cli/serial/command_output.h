// What the verbs share that run commands on a key: apply, counter, crdt-set, incr, id, and a put or
// del with a condition.
#pragma once

#include <vector>

#include "tools/cli/line/shared_options.h"
#include "tools/cli/print/output.h"

namespace parley::cli {

struct CommandArgs : KeyArgs {
  OpIdOption op;
  std::vector<Command> commands;
  const char* reply_name = nullptr;  // in JSON, for the only reply, in place of "replies"

  // Also tells the line whether they write.
  void set_commands(std::vector<Command> given, CommandLine& line);
};

ExitCode run_commands(client::Client& client, const CommandLine& line, const CommandArgs& args);

// `advice`: what to do after an unknown outcome, if not the usual.
ExitCode print_failure(const CommandLine& line, const client::ApplyResult& result, Error error,
                       const OpIdOption& op, const char* advice = nullptr,
                       std::size_t commands = 1);
// The trace and the receipt, where they are wanted.
void print_details(const CommandLine& line, const client::ApplyResult& result);
// The result, with `value` under `name` in place of its replies.
Json json_with_reply(const client::ApplyResult& result, const char* name, Json value);

// Returns `code`. If the key may have been written, a shell forgets its context: with it, the next
// put would stand beside what was just written.
ExitCode forget_context(const CommandLine& line, const Bytes& key, ExitCode code);

}  // namespace parley::cli
