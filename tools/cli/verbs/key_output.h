// What the verbs about one key share: the options of their requests, and how answers are printed.
#pragma once

#include <optional>
#include <vector>

#include "tools/cli/line/shared_options.h"
#include "tools/cli/print/output.h"

namespace parley::cli {

client::ReadOptions read_options(const CommandLine& line);
client::WriteOptions write_options(const CommandLine& line,
                                   const std::optional<Expiry>& expiry = {},
                                   const OpIdOption& op = {});

ExitCode print_read(const CommandLine& line, const client::ReadResult& result);
// Hashes and sets are printed as JSON.
void print_values(const CommandLine& line, const std::vector<client::Value>& values);
// `read`: the trace of the read before the write.
ExitCode print_write(const CommandLine& line, const client::WriteResult& result,
                     const std::vector<client::TraceRow>& read = {});
Json write_json(const client::WriteResult& result, const std::vector<client::TraceRow>& read);

// These five go to standard error.
void print_traces(const CommandLine& line, const std::vector<client::TraceRow>& read,
                  const std::vector<client::TraceRow>& write);
void print_mark(bool is_degraded, bool is_partial);  // of a line with --at-least
void print_receipt(const client::WriteResult& result);
void print_versions(const std::vector<client::Value>& values);  // as --if-version takes them
void note_serial_key(const client::InspectResult& result);

}  // namespace parley::cli
