// How `parley` prints: data on standard output, prose on standard error.
#pragma once

#include <string>
#include <vector>

#include "api/client.h"
#include "api/json/cluster_json.h"
#include "api/json/result_json.h"
#include "base/amount_text.h"
#include "tools/cli/line/command_line.h"
#include "tools/cli/print/exit_code.h"
#include "tools/cli/print/table.h"

namespace parley::cli {

using api::error_json;
using api::get_json;
using api::Json;
using api::level_json;
using api::put_json;

// Of a write that is ok: some replica does not have it yet, and not just because it was not waited
// for.
bool is_worth_telling(const client::WriteResult& result);

std::string age_text(std::int64_t millis);  // "12 s ago", "never"
// "1d2h30s", which --ttl takes. From a second on it is rounded to seconds.
std::string ttl_text(std::int64_t millis);
std::string comma_list(const std::vector<std::string>& names);  // "a, b", or "-"

void print_line(const std::string& text);
// Prose, on standard error.
void print_note(const std::string& text);
// Prose: of each what it waits for.
void name_waiting(const std::vector<client::WaitingRow>& waiting);
// Prose: the nodes that are missing from an answer of all nodes. JSON names them itself.
void name_silent(const CommandLine& line, const std::vector<std::string>& no_answer);
void print_json(const Json& json);
// Either the JSON, or the line or the table. Both return kOk.
ExitCode print_answer_line(const CommandLine& line, const Json& json, const std::string& text);
ExitCode print_answer(const CommandLine& line, const Json& json, const Rows& rows,
                      std::size_t fixed = 1);

// Prints the error in the form asked for (prose on stderr always) and gives the exit code.
ExitCode fail(const CommandLine& line, const Error& error, bool connected = true,
              Json receipt = Json::object());
// The same of a question: it changes nothing, so whatever kept the answer away, nothing was
// written.
ExitCode fail_read(const CommandLine& line, const Error& error, bool connected = true,
                   Json receipt = Json::object());
// The same, before any node was told to change something.
ExitCode failed(const CommandLine& line, const Error& error);
// The same of an order, which may have been carried out if its answer is missing.
ExitCode failed_order(const CommandLine& line, Error error, const std::string& prefix = "");

}  // namespace parley::cli
