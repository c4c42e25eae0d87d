// `parley batch`.
#include <fmt/format.h>

#include <algorithm>
#include <charconv>

#include "api/json/json_items.h"
#include "api/json/value_json.h"
#include "api/rows/batch_rows.h"
#include "api/rows/formats.h"
#include "base/batch.h"
#include "tools/cli/line/shared_options.h"
#include "tools/cli/transfer/text_file.h"
#include "tools/cli/verbs/key_output.h"

namespace parley::cli {
namespace {

struct BatchArgs {
  std::string file, encoding;
  api::ImportOptions options;
  OpIdOption op;
  ExpiryOption expiry;

  UsageError check(CommandLine& line) {
    if (auto wrong = expiry.check()) return wrong;
    if (auto wrong = op.check()) return wrong;
    if (const Status read = options.read({.encoding = encoding}); !read)
      return read.error().message;
    return check_level(line);
  }
};

Result<Bytes> read_batch_file(const CommandLine& line, const BatchArgs& args) {
  if (args.file == "-" && line.input_taken) {
    return invalid("a file of - is standard input, which holds the shell's lines");
  }
  const auto file = TextFile::open(args.file, args.options);
  auto text = file ? (*file)->read(api::kMaxImportBytes) : file.error();
  if (!text || text->size() < api::kMaxImportBytes) return text;
  return Error{ErrorCode::TooLarge,
               fmt::format("a batch has at most {}; parley import takes more, but not atomically",
                           bytes_text(kMaxBatchBytes))};
}

// Turns "write 2: " into "line 3: " if that write begins there.
std::string with_line_number(const std::string& message, std::string_view text) {
  constexpr std::string_view kLead = "write ";
  if (!message.starts_with(kLead)) return message;
  std::size_t left = 0;
  const char* end = message.data() + message.size();
  const char* rest = std::from_chars(message.data() + kLead.size(), end, left).ptr;
  api::JsonItems items;
  items.add(text);
  items.end();
  while (const auto item = items.next()) {
    if (--left == 0) return fmt::format("line {}{}", item->line, std::string_view(rest, end));
  }
  return message;
}

ExitCode print_batch_failure(const CommandLine& line, const BatchArgs& args,
                             const client::BatchResult& result, Error error,
                             std::string_view text) {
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
  if (!args.op.value.is_nil() && code != kUsage) {
    print_note("this says nothing about an earlier attempt with the same --op-id");
  }
  return code;
}

ExitCode write_batch(client::Client& client, const CommandLine& line, const BatchArgs& args) {
  const auto text = read_batch_file(line, args);
  if (!text) return print_batch_failure(line, args, {}, text.error(), "");
  const auto writes = api::read_batch_rows(*text, line.keyspace);
  if (!writes) return print_batch_failure(line, args, {}, writes.error(), *text);
  const client::BatchResult result =
      client.batch(*writes, write_options(line, args.expiry.value, args.op));
  for (const client::BatchWrite& write : *writes) {
    if (result.outcome != client::Outcome::NotWritten && !write.is_touch) {
      line.contexts->forget(write.keyspace, write.key);
    }
  }
  if (result.error) return print_batch_failure(line, args, result, *result.error, *text);
  if (line.verbose) print_note("op-id " + to_text(result.op) + " level " + result.level);
  return print_answer_line(line, api::batch_json(result), "ok");
}

}  // namespace

void declare_batch(Verb& verb) {
  auto& args = verb.define("Write up to 5,000 keys, all or none", write_batch);
  verb.argument("FILE", args.file, "The writes as JSON Lines, or - for standard input").type =
      "FILE";
  verb.option("--encoding", "NAME", args.encoding, kEncodingHelp);
  add_level_and_keyspace(verb);
  args.op.declare_id(verb);
  args.expiry.declare_ttl(verb, "Give this TTL to values that have no expiry [the keyspace's TTL]");
  verb.footer = R"(There is no isolation: readers may see a part of a batch for a while.
A level below quorum is raised. Each line is one write:
  {"key":"order:7","value":"paid"}
  {"key":"cart:7","delete":true}
  {"keyspace":"sessions","key":"ann","touch":true,"ttl":"1h"})";
}

}  // namespace parley::cli
