#include "tools/cli/verbs/key_write.h"

#include <fmt/format.h>

#include <chrono>
#include <cstdio>

#include "api/client/read_before_write.h"
#include "api/json/context_text.h"
#include "base/at_least_rules.h"
#include "base/plain_op.h"
#include "base/random.h"
#include "runtime/asio/asio_loop.h"
#include "tools/cli/verbs/key_output.h"

namespace parley::cli {
namespace {

// A write with less left than this would most likely end as "may have been written".
constexpr Duration kWriteTimeLeast = 50ms;

client::WriteResult refused_write(const CommandLine& line, Error error) {
  client::WriteResult result;
  result.error = std::move(error);
  result.level = line.level;
  return result;
}

// A write refused before it was sent still says of whom: no owner was asked.
void name_owners(client::Client& client, const CommandLine& line, const Bytes& key,
                 client::WriteResult& result) {
  if (!result.connected) return;
  const auto owners = client.endpoints(key, line.keyspace);
  if (!owners.ok()) return;
  for (const auto& owner : *owners) {
    result.replicas.push_back({owner.node, owner.address, "failed", {}, owner.dc});
  }
}

ExitCode conflict(client::Client& client, const CommandLine& line, const Bytes& key,
                  const client::ReadResult& seen) {
  client::WriteResult result = refused_write(line, {ErrorCode::SiblingCap, ""});
  result.level = seen.level;
  result.required = seen.required;
  name_owners(client, line, key, result);
  const std::string message = fmt::format(
      "not written: the key has {} concurrent values; resolve them with --context of a get, or say "
      "--replace or --blind",
      seen.values.size());
  print_note("parley: " + message);
  if (line.output == OutputForm::Json) {
    Json json = {{"error", {{"code", "conflict"}, {"message", message}}}};
    const Json receipt = put_json(result);
    for (const auto& [name, value] : receipt.items()) json[name] = value;
    print_json(json);
  }
  return kConflict;
}

// What a put without a context replaces. Says in `code` when the command ends here instead.
std::optional<Bytes> read_first(client::Client& client, const CommandLine& line,
                                const KeyWrite& write, std::optional<ExitCode>& code,
                                client::ReadResult& seen) {
  seen = read_before_write(client, line, write.key);
  if (seen.error) {
    const bool may_be_blind = write.value && may_put_blind(line.at_least, !line.or_level.empty());
    if (client::goes_on_without_read(may_be_blind, line.level, *seen.error)) {
      seen.is_degraded = seen.is_partial = demands_state(line.at_least);
      return std::nullopt;
    }
    client::WriteResult result = refused_write(line, client::read_before_write_failed(*seen.error));
    result.level = seen.level.empty() ? line.level : seen.level;
    result.required = seen.required;
    result.connected = seen.connected;
    name_owners(client, line, write.key, result);
    code = fail_read(line, *result.error, seen.connected, put_json(result));
    return std::nullopt;
  }
  if (seen.values.size() > 1 && !write.replace) {
    code = conflict(client, line, write.key, seen);
    return std::nullopt;
  }
  return seen.context;
}

ExitCode write_now(client::Client& client, const CommandLine& line, const KeyWrite& write,
                   client::WriteOptions options, client::WriteResult& written,
                   const client::ReadResult& read = {}) {
  if (!options.context) options.context.emplace();  // or the library would read before a delete
  written = write.value ? client.put(write.key, *write.value, std::move(options))
                        : client.del(write.key, std::move(options));
  client::take_mark(written, read.is_degraded, read.is_partial);
  return print_write(line, written, read.trace);
}

// What a put is to replace matters only where siblings are kept. Not known: as if they were.
bool last_writer_wins(const Result<client::KeyspaceInfo>& keyspace) {
  return keyspace.ok() && keyspace->conflict_rule == "lww";
}

// The read before a write is made at the write's level, also when that is the keyspace's default.
ExitCode write_after_read(client::Client& client, CommandLine line, const KeyWrite& write,
                          client::WriteOptions options, client::WriteResult& written) {
  const auto begun = std::chrono::steady_clock::now();
  const Duration all = line.timeout;
  const auto left = [&] {
    const auto taken = std::chrono::steady_clock::now() - begun;
    return all - std::chrono::duration_cast<Duration>(taken);
  };
  const auto keyspace = client.keyspace(line.keyspace);
  if (const auto unknown = settle_write_level(keyspace, line)) return *unknown;
  options.level = line.level;
  options.timeout = left();
  if (*options.timeout < kWriteTimeLeast && *options.timeout < all / 2) {
    Error error =
        keyspace.ok() ? Error{ErrorCode::Unavailable, "no time was left"} : keyspace.error();
    error.message = "not written, after asking for the keyspace: " + error.message;
    const bool connected = error.code != ErrorCode::Unreachable;
    if (error.code == ErrorCode::NoAnswer) error.code = ErrorCode::Unavailable;
    return fail_read(line, error, connected, put_json(refused_write(line, error)));
  }
  if (last_writer_wins(keyspace))
    return write_now(client, line, write, std::move(options), written);
  line.timeout = *options.timeout;
  std::optional<ExitCode> ended;
  client::ReadResult seen;
  options.context = read_first(client, line, write, ended, seen);
  if (ended) {
    print_traces(line, seen.trace, {});
    return *ended;
  }
  options.timeout = left();
  if (*options.timeout < kWriteTimeLeast && *options.timeout < all / 2) {
    client::WriteResult late = refused_write(
        line, {ErrorCode::Unavailable, "not written: the read before it left no time"});
    return print_write(line, late, seen.trace);
  }
  if (write.value) {
    options.op = make_plain_op(*write.value, Random(runtime::os_entropy32()).id<OpId>());
    options.is_op_drawn = true;
  }
  return write_now(client, line, write, std::move(options), written, seen);
}

void tell_shell_user(const CommandLine& line, const char* text) {
  if (line.shell_output == OutputForm::Table) print_note(text);
}

}  // namespace

UsageError read_context(const std::optional<std::string>& text, KeyWrite& write) {
  if (!text) return std::nullopt;
  const auto context = api::context_from_text(*text);
  if (!context) return "--context is malformed: it is not what a read printed";
  write.context = *context;
  return std::nullopt;
}

client::ReadResult read_before_write(client::Client& client, const CommandLine& line,
                                     const Bytes& key) {
  client::ReadOptions options = read_options(line);
  options.is_before_write = true;
  if (options.at_least.empty()) options.or_level.clear();
  return client.get(key, std::move(options));
}

std::optional<ExitCode> settle_write_level(const Result<client::KeyspaceInfo>& keyspace,
                                           CommandLine& line) {
  if (!line.level.empty()) return std::nullopt;
  if (keyspace.ok()) {
    line.level = keyspace->write_level;
    return std::nullopt;
  }
  Error error = keyspace.error();
  const bool connected = error.code != ErrorCode::Unreachable;
  error.message = "not written, as the keyspace's levels are not known: " + error.message;
  return fail_read(line, error, connected, put_json(refused_write(line, error)));
}

ExitCode write_key(client::Client& client, const CommandLine& line, const KeyWrite& write,
                   client::WriteResult& written, std::optional<Duration> left) {
  client::WriteOptions options = write_options(line, write.expiry);
  options.context = write.context;
  options.memory_durability = write.memory_durability;
  options.type = write.type;
  options.timeout = left;
  if (left && *left < kWriteTimeLeast && *left < line.timeout / 2) {
    return print_write(line, refused_write(line, {ErrorCode::Unavailable,
                                                  "not written: the read before it left no time"}));
  }
  if (!write.context && !write.blind) {
    return write_after_read(client, line, write, std::move(options), written);
  }
  return write_now(client, line, write, std::move(options), written);
}

ExitCode with_kept_context(const CommandLine& line, KeyWrite write,
                           const std::function<ExitCode(KeyWrite&, client::WriteResult&)>& send) {
  ContextMemory& contexts = *line.contexts;
  const Bytes* kept = contexts.find(line.keyspace, write.key);
  if (kept != nullptr && !write.context && !write.replace && !write.blind) {
    write.context = *kept;
    tell_shell_user(line, "with the context kept: what this shell last saw of the key is replaced");
  }
  const bool uses_kept = kept != nullptr && write.context == *kept;
  client::WriteResult written;
  const ExitCode code = send(write, written);
  // A context after a blind write covers next to nothing: better to look again.
  if (write.blind && written.outcome != client::Outcome::NotWritten) {
    contexts.forget(line.keyspace, write.key);
  } else if (uses_kept && written.error && written.error->code == ErrorCode::BadContext) {
    contexts.forget(line.keyspace, write.key);
    tell_shell_user(line,
                    "the keyspace was emptied since: the context is forgotten, so repeat the line");
  } else if (!written.context.empty()) {
    contexts.keep(line.keyspace, write.key, written.context);
  }
  return code;
}

client::ReadResult read_and_keep_context(client::Client& client, const CommandLine& line,
                                         const Bytes& key) {
  client::ReadResult read = client.get(key, read_options(line));
  if (!read.error) line.contexts->keep(line.keyspace, key, read.context);
  return read;
}

}  // namespace parley::cli
