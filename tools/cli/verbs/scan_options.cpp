#include "tools/cli/verbs/scan_options.h"

#include <CLI/CLI.hpp>

#include <charconv>

#include "base/text.h"
#include "tools/cli/transfer/file_name.h"

namespace parley::cli {
namespace {

void declare_filter(CLI::App& verb, CommandLine& line) {
  verb.add_option("--prefix", line.scan.prefix, "Take only keys that begin with this text")
      ->type_name("TEXT");
  verb.add_option("--match", line.scan.pattern,
                  "Take only keys that match: * is any text, ? one byte, and [a-c] one of these")
      ->type_name("PATTERN");
}

void declare_shared(CLI::App& verb, std::string& level, CommandLine& line) {
  verb.add_option(
          "-c,--consistency", level,
          "Wait for this many replicas: all, quorum, one, any or a number [the keyspace's default]")
      ->type_name("LEVEL");
  verb.add_option("-k,--keyspace", line.keyspace, "Use this keyspace [default]")
      ->type_name("KEYSPACE");
}

CLI::Option* declare_data_dir(CLI::App& verb, const char* doc, CommandLine& line) {
  return verb.add_option("--data-dir", line.scan.data_dir, doc)
      ->check([](const std::string& path) {
        return std::string(path.empty() ? "the path is empty" : "");
      })
      ->type_name("DIRECTORY");
}

std::optional<std::string> understand_export(const TypedScan& typed, ScanWords& scan) {
  const std::string form = lower_case(trimmed(typed.form));
  const auto format = form.empty() ? format_by_name(scan.file) : api::row_format_of(form);
  if (!format && form.empty()) {
    return "an export cannot be what the name " + scan.file +
           " says: end it with .jsonl, .csv or .tsv, and add .gz to compress it";
  }
  if (!format) return "--form must be jsonl, csv or tsv, not '" + typed.form + "'";
  scan.export_options.format = *format;
  if (scan.export_options.spreadsheet && format == api::RowFormat::JsonLines) {
    return "--spreadsheet needs CSV or TSV: end the name with .csv, or say --form csv";
  }
  return std::nullopt;
}

}  // namespace

void declare_batch(CLI::App& app, std::string& level, CommandLine& line) {
  CLI::App* batch = app.add_subcommand("batch", "Write up to 100 keys, all or none");
  batch->add_option("FILE", line.scan.file, "The writes as JSON Lines, or - for standard input")
      ->required()
      ->type_name("FILE");
  declare_shared(*batch, level, line);
  batch->footer(R"(There is no isolation: readers may see a part of a batch for a while.
A level below quorum is raised. Each line is one write:
  {"key":"order:7","value":"paid"}
  {"key":"cart:7","delete":true}
  {"keyspace":"sessions","key":"ann","touch":true,"ttl":"1h"})");
}

void declare_scan_verbs(CLI::App& app, TypedScan& typed, std::string& level, CommandLine& line) {
  CLI::App* scan = app.add_subcommand("scan", "List keys, in the order of their tokens");
  scan->add_option("--limit", typed.limit, "Set the maximum number of keys [all]")->type_name("N");
  scan->add_option("--from", typed.from, "Continue at the token that an earlier scan printed")
      ->type_name("TOKEN");
  CLI::App* count = app.add_subcommand("count", "Count keys");
  CLI::App* out = app.add_subcommand("export", "Write keys and values to a file");
  out->add_option("FILE", line.scan.file,
                  "Its ending chooses the format: .jsonl, .csv, .tsv, also with .gz; - prints")
      ->required()
      ->type_name("FILE");
  CLI::App* in = app.add_subcommand("import", "Write what a file holds, JSON Lines or CSV");
  in->add_option("FILE", line.scan.file, "- is standard input")->required()->type_name("FILE");
  in->add_option("--columns", typed.columns,
                 "The columns or JSON fields with the keys and the values [key,value]")
      ->type_name("KEY,VALUE");
  in->add_option("--separator", typed.separator,
                 "What separates cells: comma, semicolon, tab, pipe or a character [auto]")
      ->type_name("SEPARATOR");
  in->add_option("--quoting", typed.quoting,
                 "How cells hold separators: standard, backslash or none [auto]")
      ->type_name("STYLE");
  in->add_flag("--replace", line.replace, "Also write keys that have another value");
  out->add_option("--form", typed.form, "Write this format [by the file name]")
      ->type_name("jsonl|csv|tsv");
  out->add_flag("--with-expiry", line.scan.export_options.with_expiry,
                "Add the column expires_at to CSV, which otherwise leaves expiring keys out");
  out->add_flag("--with-types", line.scan.export_options.with_types,
                "Add the column value_type to CSV, which otherwise holds only strings");
  out->add_flag("--spreadsheet", line.scan.export_options.spreadsheet,
                "Mark cells such as =1+1 and 007 so that a spreadsheet keeps them text");
  for (CLI::App* verb : {scan, count, out}) declare_filter(*verb, line);
  for (CLI::App* verb : {scan, count, out, in}) declare_shared(*verb, level, line);
  declare_data_dir(*out, "Read this directory of a stopped node, and ask no cluster", line);
  CLI::App* compact = app.add_subcommand("compact", "Shrink the file of a stopped node");
  declare_data_dir(*compact, "The node's data directory", line)->required();
  in->footer(
      "A key that has another value keeps it, and is named, unless you say --replace.\n"
      "So an import can be repeated, or go on after it was interrupted.");
}

bool is_scan_verb(const std::string& verb) {
  return verb == "scan" || verb == "count" || verb == "export" || verb == "import";
}

std::optional<std::string> understand_scan(const TypedScan& typed, CommandLine& line) {
  if (typed.limit.value_or(1) < 1) return "--limit must be 1 or more";
  line.scan.limit = static_cast<std::uint64_t>(typed.limit.value_or(0));
  const std::string_view from = trimmed(typed.from);
  const auto [end, failure] =
      std::from_chars(from.data(), from.data() + from.size(), line.scan.from);
  if (!from.empty() && (failure != std::errc{} || end != from.data() + from.size())) {
    return "--from is not what a scan has printed: '" + typed.from + "'";
  }
  if (line.verb == "export") return understand_export(typed, line.scan);
  const Status read = line.scan.import_options.read(typed.columns, typed.separator, typed.quoting);
  if (!read) return read.error().message;
  if (line.verb == "import" && line.scan.file == "-" && line.input_taken) {
    return "a file of - is standard input, which holds the shell's lines";
  }
  return std::nullopt;
}

}  // namespace parley::cli
