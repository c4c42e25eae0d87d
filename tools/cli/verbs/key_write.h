// A put or a delete without a condition. Unless it has a context or is blind, it reads the key
// first.
#pragma once

#include <functional>
#include <optional>

#include "tools/cli/print/output.h"

namespace parley::cli {

struct KeyWrite {
  Bytes key;
  std::optional<Bytes> value;  // nullopt: the key is deleted
  ValueType type = ValueType::String;
  std::optional<Bytes> context;
  std::optional<Expiry> expiry;
  bool memory_durability = false;
  bool replace = false, blind = false;
};

// Takes the context of --context. An empty one was still given, and says that nothing was seen.
UsageError read_context(const std::optional<std::string>& text, KeyWrite& write);
// The line's level has to be that of the write (settle_write_level).
client::ReadResult read_before_write(client::Client& client, const CommandLine& line,
                                     const Bytes& key);

// Asks and prints. `written` stays as it is when nothing was sent.
// `left`: of the line's deadline, which an earlier question has begun to use.
ExitCode write_key(client::Client& client, const CommandLine& line, const KeyWrite& write,
                   client::WriteResult& written, std::optional<Duration> left = std::nullopt);

// Calls `send` with the context that a shell has kept for the key, and keeps the new one. So a
// write replaces exactly what the shell has seen, unless it has a context, replaces or is blind.
ExitCode with_kept_context(const CommandLine& line, KeyWrite write,
                           const std::function<ExitCode(KeyWrite&, client::WriteResult&)>& send);

// Reads the key, and keeps its context for the later lines of a shell.
client::ReadResult read_and_keep_context(client::Client& client, const CommandLine& line,
                                         const Bytes& key);

// Where no level is given: the keyspace's default for writes. The exit code when it is not known.
std::optional<ExitCode> settle_write_level(const Result<client::KeyspaceInfo>& keyspace,
                                           CommandLine& line);

}  // namespace parley::cli
