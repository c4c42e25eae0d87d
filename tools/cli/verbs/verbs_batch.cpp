// `parley batch`.
#include <fmt/format.h>

#include <algorithm>
#include <charconv>

#include "api/json/value_json.h"
#include "api/rows/batch_rows.h"
#include "base/batch.h"
#include "base/text.h"
#include "tools/cli/print/output.h"
#include "tools/cli/transfer/text_file.h"
#include "tools/cli/verbs/verbs.h"
#include "tools/cli/verbs/verbs_data.h"

namespace parley::cli {
namespace {

Result<Bytes> read_batch_file(const CommandLine& line) {
  if (line.scan.file == "-" && line.input_taken) {
    return invalid("a file of - is standard input, which holds the shell's lines");
  }
  const auto file = TextFile::open(line.scan.file);
  auto text = file ? (*file)->read(api::kMaxImportBytes) : file.error();
  if (!text || text->size() < api::kMaxImportBytes) return text;
  return Error{ErrorCode::TooLarge,
               fmt::format("a batch has at most {}; parley import takes more, but not atomically",
                           bytes_text(kMaxBatchBytes))};
}

// Turns "write 2: " into "line 3: " if an empty line comes before that write.
std::string with_line_number(const std::string& message, std::string_view text) {
  constexpr std::string_view kLead = "write ";
  if (!message.starts_with(kLead)) return message;
  std::size_t left = 0;
  const char* end = message.data() + message.size();
  const char* rest = std::from_chars(message.data() + kLead.size(), end, left).ptr;
  for (std::size_t number = 1; left > 0 && !text.empty(); ++number) {
    const std::string_view one = text.substr(0, text.find('\n'));
    if (!trimmed(one).empty() && --left == 0) {
      return fmt::format("line {}{}", number, std::string_view(rest, end));
    }
    text.remove_prefix(std::min(one.size() + 1, text.size()));
  }
  return message;
}

ExitCode print_batch_failure(const CommandLine& line, const client::BatchResult& result,
                             Error error, std::string_view text) {
  const bool is_unknown = result.outcome == client::Outcome::Unknown;
  error.message = with_line_number(error.message, text);
  if (!is_unknown && !error.message.starts_with("not written")) {
    error.message.insert(0, "not written: ");
  }
  const ExitCode code = fail_read(line, error, result.connected, api::batch_json(result));
  if (is_unknown) {
    print_note(fmt::format("{}, repeat this command within 10 minutes with --op-id {}",
                           result.will_finish
                               ? "the cluster will write all of the batch; to wait for that"
                               : "all of the batch is written or none; to have it written once",
                           to_text(result.op)));
    return kUnknown;
  }
  if (!line.serial.op.is_nil() && code != kUsage) {
    print_note("this says nothing about an earlier attempt with the same --op-id");
  }
  return code;
}

}  // namespace

ExitCode write_batch(client::Client& client, const CommandLine& line,
                     const std::function<void(const client::BatchWrite&)>& may_be_written) {
  const auto text = read_batch_file(line);
  if (!text) return print_batch_failure(line, {}, text.error(), "");
  const auto writes = api::read_batch_rows(*text, line.keyspace);
  if (!writes) return print_batch_failure(line, {}, writes.error(), *text);
  const client::BatchResult result = client.batch(*writes, write_options(line));
  if (result.outcome != client::Outcome::NotWritten) std::ranges::for_each(*writes, may_be_written);
  if (result.error) return print_batch_failure(line, result, *result.error, *text);
  if (line.verbose) print_note("op-id " + to_text(result.op) + " level " + result.level);
  line.output == OutputForm::Json ? print_json(api::batch_json(result)) : print_line("ok");
  return kOk;
}

ExitCode atomic_batch(client::Client& client, const CommandLine& line) {
  return write_batch(client, line, [](const client::BatchWrite&) {});
}

}  // namespace parley::cli
