// get, put, del and batch for those who go on with what was answered.
#pragma once

#include <functional>
#include <optional>

#include "api/client.h"
#include "tools/cli/line/command_line.h"
#include "tools/cli/print/exit_code.h"

namespace parley::cli {

client::ReadOptions read_options(const CommandLine& line);
client::WriteOptions write_options(const CommandLine& line);

// Hashes and sets are printed as JSON.
void print_values(const CommandLine& line, const std::vector<client::Value>& values);
// `read`: the trace of the read before the write.
ExitCode print_write(const CommandLine& line, const client::WriteResult& result,
                     const std::vector<client::TraceRow>& read = {});
// These three go to standard error.
void print_receipt(const client::WriteResult& result);
void print_versions(const std::vector<client::Value>& values);  // as --if-version takes them
void note_serial_key(const client::InspectResult& result);

client::ReadResult read_key(client::Client& client, const CommandLine& line);
ExitCode print_read(const CommandLine& line, const client::ReadResult& result);

// Asks and prints; a delete where the verb is "del". `written` stays as it is when nothing was
// sent.
// `left`: of the line's deadline, which an earlier question has begun to use.
ExitCode write_key(client::Client& client, const CommandLine& line, client::WriteResult& written,
                   std::optional<Duration> left = std::nullopt);

ExitCode write_batch(client::Client& client, const CommandLine& line,
                     const std::function<void(const client::BatchWrite&)>& may_be_written);

// Where no level is given: the keyspace's default for writes. The exit code when it is not known.
std::optional<ExitCode> settle_write_level(const Result<client::KeyspaceInfo>& keyspace,
                                           CommandLine& line);

}  // namespace parley::cli
